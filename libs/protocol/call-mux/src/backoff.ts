/** Exponential backoff with jitter, so that clients do not all reconnect at the same time. */
import type { Random } from '@conclave/base';

export class Backoff {
  readonly #firstMs: number;
  readonly #maxMs: number;
  readonly #random: Pick<Random, 'fraction'>;
  #failures = 0;

  constructor(firstMs: number, maxMs: number, random: Pick<Random, 'fraction'>) {
    this.#firstMs = firstMs;
    this.#maxMs = maxMs;
    this.#random = random;
  }

  /** Returns a delay in ms between half of the current step and all of it, at least `firstMs`. */
  next(): number {
    const stepMs = Math.min(this.#maxMs, this.#firstMs * 2 ** Math.min(this.#failures++, 16));
    return Math.max(this.#firstMs, stepMs / 2 + (stepMs / 2) * this.#random.fraction());
  }

  reset(): void {
    this.#failures = 0;
  }
}
