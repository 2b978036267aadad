import type { ConnectionState } from '../calls/connection-state.js';
import type { ClientError } from '../client-error.js';

/** Callbacks that report whether a watch or a followed value may be out of date. */
export interface StalenessOptions {
  /** Called once per outage, when changes can no longer be received. The loop keeps retrying. */
  readonly onStale?: ((error: ClientError) => void) | undefined;
  /** Called after `onStale`, when a server delivers changes again. Any that were missed follow. */
  readonly onResume?: (() => void) | undefined;
}

export const STALENESS_OPTIONS = ['onStale', 'onResume'];

/** Calls `onStale` and `onResume` alternately. A loop that uses several watches shares one instance. */
export class Staleness {
  readonly #options: StalenessOptions;
  #isStale = false;

  constructor(options: StalenessOptions) {
    this.#options = options;
  }

  /** Null means that changes are being received. */
  set(error: ClientError | null): void {
    if (this.#isStale === (error !== null)) return;
    this.#isStale = error !== null;
    const { onStale, onResume } = this.#options;
    queueMicrotask(() => (error === null ? onResume?.() : onStale?.(error)));
  }

  /** Reports an outage while a loop reads the current state between two watches. */
  async during<T>(state: ConnectionState, read: Promise<T>): Promise<T> {
    const listeners = state.listeners('disconnected');
    const listener = ({ error }: { error: ClientError }): void => this.set(error);
    if (state.outage !== null) this.set(state.outage);
    listeners.add(listener);
    try {
      return await read;
    } finally {
      listeners.delete(listener);
    }
  }
}
