/**
 * Limits the engine reads that all large responses have in flight, so that a small read or a
 * write's prefetch never queues behind them.
 */
import { Fifo } from '@conclave/base';

/** One less than the engine calls that the record store allows. */
const SLOTS = 3;

export class FetchSlots {
  #used = 0;
  readonly #waiting = new Fifo<() => void>();

  /** Runs `task` when a slot is free. The task must lead to exactly one `release`. */
  acquire(task: () => void): void {
    if (this.#used === SLOTS) return this.#waiting.push(task);
    this.#used++;
    task();
  }

  release(): void {
    const next = this.#waiting.shift();
    if (next === undefined) this.#used--;
    else next();
  }

  /** Forgets all tasks, because their reads never complete after the store is reset. */
  clear(): void {
    this.#used = 0;
    this.#waiting.clear();
  }
}
