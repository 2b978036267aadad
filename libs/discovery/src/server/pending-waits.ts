/** Tracks long polls and event streams, to bound their number and to end them on shutdown. */
import { timerMs } from '@conclave/base';

import type { RegistryStore } from '../registry/registry-store.js';

export interface WaitRequest {
  readonly token: string;
  /** 0 disables the timeout. */
  readonly timeoutMs: number;
  /** Reads the store, and returns true if the response is complete. Never called concurrently. */
  readonly check: () => Promise<boolean>;
  /** Ends the response after a timeout, on shutdown, or if `check` fails. */
  readonly abort: () => void;
}

export class PendingWaits {
  readonly #store: RegistryStore;
  readonly #max: number;
  readonly #ends = new Set<() => void>();

  constructor(store: RegistryStore, max: number) {
    this.#store = store;
    this.#max = max;
  }

  get count(): number {
    return this.#ends.size;
  }

  get isFull(): boolean {
    return this.#ends.size >= this.#max;
  }

  /**
   * Calls `check` immediately and after each change, until it returns true. Returns a function to
   * call if the client disconnects.
   */
  begin(request: WaitRequest): () => void {
    let isSettled = false;
    let isChecking = false;
    let needsRecheck = false;
    const settle = (): void => {
      isSettled = true;
      stop();
      clearTimeout(timer);
      this.#ends.delete(abort);
    };
    const abort = (): void => {
      if (isSettled) return;
      settle();
      request.abort();
    };
    const check = (): void => {
      if (isSettled) return;
      if (isChecking) {
        needsRecheck = true;
        return;
      }
      isChecking = true;
      needsRecheck = false;
      request.check().then(
        (isDone) => {
          isChecking = false;
          if (isSettled) return;
          if (isDone) settle();
          else if (needsRecheck) check();
        },
        () => abort(),
      );
    };
    // Subscribe before the first check, so that no change is missed.
    const stop = this.#store.watch(request.token, check);
    const timer = request.timeoutMs > 0 ? setTimeout(abort, timerMs(request.timeoutMs)) : undefined;
    this.#ends.add(abort);
    check();
    return () => {
      if (!isSettled) settle();
    };
  }

  close(): void {
    for (const end of [...this.#ends]) end();
  }
}
