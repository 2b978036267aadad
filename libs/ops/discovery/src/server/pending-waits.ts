/**
 * Long polls and event streams: each is one entry here, so that their number has a bound and a service
 * that stops can end them all.
 */
import { timerMs } from '@conclave/base';

import type { RegistryStore } from '../registry/registry-store.js';

export interface WaitRequest {
  readonly token: string;
  /** Ends after this long; 0: never. */
  readonly timeoutMs: number;
  /** Looks at the store; true: the answer is given, the wait is over. Never called while it runs. */
  readonly check: () => Promise<boolean>;
  /** The time is over, the service stops, or `look` failed: end the answer. */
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
   * Looks at once, and again after each change, until the answer is given. Returns what stops it: the
   * client has gone.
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
    // First watched, then looked at: a change between the two is seen either way.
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
