/** Limits the time that one event-loop iteration spends on starting the requests of one queue. */

/** Long enough for efficient batches. A write takes about eight iterations, so it must not be much longer. */
const BUDGET_MS = 20;

export class TimeBudget {
  #spentMs = 0;

  get isSpent(): boolean {
    return this.#spentMs >= BUDGET_MS;
  }

  /**
   * Returns true if `renew` should be called in the next iteration. Until then, the time of several
   * iterations adds up, so that a low load needs no additional wake-ups.
   */
  spend(ms: number): boolean {
    this.#spentMs += ms;
    return this.#spentMs >= BUDGET_MS / 4;
  }

  renew(): void {
    this.#spentMs = 0;
  }
}
