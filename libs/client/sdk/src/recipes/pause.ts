/** Waits that can be cancelled by signals and timeouts. */
import { timerMs } from '@conclave/base';
import { type Abortable, offAbort, onAbort } from '../calls/abort.js';

/** Options for calls that wait for other clients. */
export interface WaitOptions {
  /** Cancels the wait. The promise rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Total time limit in milliseconds, after which the call rejects with code `timeout`. By default, the
   * call waits indefinitely once it has joined the queue. A lock, and a campaign with `wait: false`, fail
   * if they cannot join within the client's `timeoutMs` (at least 5,000).
   */
  readonly timeoutMs?: number | undefined;
}

/** Aborts when any of several signals does. Call `end` to remove its listeners from them. */
export class LinkedAbortController implements Abortable {
  readonly #control = new AbortController();
  readonly #signals: readonly AbortSignal[];
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(...signals: readonly (AbortSignal | undefined)[]) {
    this.#signals = signals.filter((signal) => signal !== undefined);
    for (const signal of this.#signals) {
      if (this.signal.aborted) return;
      if (signal.aborted) this.abort(signal.reason);
      else onAbort(signal, this);
    }
  }

  get signal(): AbortSignal {
    return this.#control.signal;
  }

  aborted(reason: unknown): void {
    this.abort(reason);
  }

  abort(reason: unknown): void {
    this.end();
    this.#control.abort(reason);
  }

  /** Aborts after `ms` with the error that `reason` returns. `Infinity` sets no timer. */
  abortAfter(ms: number, reason: () => Error): this {
    if (ms !== Infinity) this.#timer = setTimeout(() => this.abort(reason()), timerMs(ms));
    return this;
  }

  clearTimer(): void {
    clearTimeout(this.#timer);
  }

  end(): void {
    this.clearTimer();
    for (const signal of this.#signals) offAbort(signal, this);
  }
}

/** Resolves when `work`, which must not reject, has finished, or after `ms`. */
export async function waitAtMost(ms: number, work: Promise<void>): Promise<void> {
  const finished = new AbortController();
  await Promise.race([work, pause(ms, finished.signal)]);
  finished.abort();
}

/** Resolves after `ms`, or rejects with the signal's reason. */
export function pause(ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted === true) return reject(signal.reason as Error);
    const waiting = {
      aborted(reason: unknown) {
        clearTimeout(timer);
        reject(reason as Error);
      },
    };
    const timer = setTimeout(() => {
      if (signal !== undefined) offAbort(signal, waiting);
      resolve();
    }, timerMs(ms));
    if (signal !== undefined) onAbort(signal, waiting);
  });
}
