/** Stops the work for a client that has left. An `AbortController` would be a large part of a get. */
import { ApiError } from './api-error.js';

/** No client receives this error. Its code means that a write may still be applied. */
export const CANCELED = new ApiError('unavailable', 'the client has disconnected');

export class Cancellation {
  isCanceled = false;
  /** A request has few calls at a time. */
  readonly #listeners: (() => void)[] = [];

  cancel(): void {
    this.isCanceled = true;
    for (let stop = this.#listeners.shift(); stop; stop = this.#listeners.shift()) stop();
  }

  throwIfCanceled(): void {
    if (this.isCanceled) throw CANCELED;
  }

  on(stop: () => void): void {
    this.#listeners.push(stop);
  }

  off(stop: () => void): void {
    const listeners = this.#listeners;
    const at = listeners.indexOf(stop);
    if (at >= 0) listeners.splice(at, 1);
  }
}
