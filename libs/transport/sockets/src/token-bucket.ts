/**
 * Rates a peer may not exceed. Time is handed in, so the rules can be tested without a clock.
 */

/** A bucket of `burst` tokens, refilled with `perSecond`. */
export class TokenBucket {
  readonly #burst: number;
  readonly #perSecond: number;
  #tokens: number;
  #lastMs: number;

  constructor(burst: number, perSecond: number, nowMs: number) {
    this.#burst = burst;
    this.#perSecond = perSecond;
    this.#tokens = burst;
    this.#lastMs = nowMs;
  }

  /** False once the bucket is empty. */
  take(nowMs: number): boolean {
    const gained = ((nowMs - this.#lastMs) / 1000) * this.#perSecond;
    this.#tokens = Math.min(this.#burst, this.#tokens + gained);
    this.#lastMs = nowMs;
    if (this.#tokens < 1) return false;
    this.#tokens--;
    return true;
  }
}

/** Log lines about rejected clients: an attack must not fill the log. */
export const LOG_BURST = 100;
export const LOGS_PER_SECOND = 5;
