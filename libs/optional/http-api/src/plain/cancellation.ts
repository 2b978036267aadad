/** Stops the work for a client that has left. An `AbortController` would be a large part of a get. */
import { ApiError } from './api-error.js';

/** No client receives this error. Its code means that a write may still be applied. */
export const CANCELED = new ApiError('unavailable', 'the client has disconnected');

export class Cancellation {
  #isCanceled = false;
  readonly #listeners = new Set<() => void>();

  cancel(): void {
    this.#isCanceled = true;
    for (const listener of this.#listeners) listener();
  }

  throwIfCanceled(): void {
    if (this.#isCanceled) throw CANCELED;
  }

  /** Returns the result of `work`, and calls `stop` if `cancel` is called before then. */
  async during<T>(work: Promise<T>, stop: () => void): Promise<T> {
    this.#listeners.add(stop);
    try {
      return await work;
    } finally {
      this.#listeners.delete(stop);
    }
  }
}
