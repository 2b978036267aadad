/** Limits the time that one event-loop iteration spends on one kind of work. */
const BUDGET_MS_MIN = 20;
const BUDGET_MS_MAX = 50;

export class TimeBudget {
  #spentMs = 0;
  #budgetMs = BUDGET_MS_MIN;
  #lastMs = 0;

  get isSpent(): boolean {
    return this.#spentMs >= this.#budgetMs;
  }

  /**
   * Returns true if `renew` should be called in the next iteration. Until then, the time of several
   * iterations adds up, so that a low load needs no additional wake-ups.
   */
  spend(ms: number, nowMs: number): boolean {
    this.#spentMs += ms;
    this.#lastMs = nowMs;
    return this.#spentMs >= BUDGET_MS_MIN / 4;
  }

  /** The budget grows with the rest of the iteration, so that other work cannot starve this. */
  renew(nowMs: number): void {
    const otherMs = this.isSpent ? nowMs - this.#lastMs : 0;
    this.#budgetMs = Math.min(BUDGET_MS_MAX, Math.max(BUDGET_MS_MIN, otherMs));
    this.#spentMs = 0;
  }
}
