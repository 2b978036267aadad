/** Exponential backoff. Callers that could retry at the same time add jitter with `withJitter`. */

/** Returns `firstMs`, doubled for each of the `retries` made so far, and at most `maxMs`. */
export function backoffMs(retries: number, firstMs: number, maxMs: number): number {
  return Math.min(maxMs, firstMs * 2 ** Math.min(retries, 30));
}

/** Returns a delay between half of `ms` and all of it. `fraction` is random, in [0, 1). */
export function withJitter(ms: number, fraction: number): number {
  return ms / 2 + (ms / 2) * fraction;
}

/** Counts consecutive failures, and doubles the delay after each. */
export class Backoff {
  failures = 0;
  /** The monotonic time at which the delay that `start` began ends. */
  notBeforeMs = Number.NEGATIVE_INFINITY;
  readonly #firstMs: number;
  readonly #maxMs: number;

  constructor(firstMs: number, maxMs: number) {
    this.#firstMs = firstMs;
    this.#maxMs = maxMs;
  }

  /** Counts a failure, and returns the delay before the next attempt. */
  next(): number {
    return backoffMs(this.failures++, this.#firstMs, this.#maxMs);
  }

  /** Counts a failure, and delays the next attempt. */
  start(nowMs: number): void {
    this.notBeforeMs = nowMs + this.next();
  }

  isActive(nowMs: number): boolean {
    return nowMs < this.notBeforeMs;
  }

  reset(): void {
    this.failures = 0;
    this.notBeforeMs = Number.NEGATIVE_INFINITY;
  }
}
