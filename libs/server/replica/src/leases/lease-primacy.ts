import type { Clock, Term } from '@conclave/base';
import type { Leases } from '@conclave/lease';

/**
 * Makes this member's lessor the primary while the member leads.
 *
 * A new leader may still have to apply entries of earlier terms, such as renewals that clear a
 * checkpoint. It therefore recomputes all deadlines when it applies the first entry of its own
 * term. No lease can be renewed before that, because a renewal waits for a linearizable read, which
 * waits for the same entry. No lease expires or is checkpointed before that either.
 */
export class LeasePrimacy {
  readonly #leases: Leases;
  readonly #extendMs: number;
  readonly #checkpointMs: number;
  #refreshedTerm: Term = 0;

  /**
   * `extendMs` is added to deadlines to allow for the election. A `checkpointMs` of 0 disables
   * checkpoints.
   */
  constructor(leases: Leases, extendMs: number, checkpointMs = 0) {
    this.#leases = leases;
    this.#extendMs = extendMs;
    this.#checkpointMs = checkpointMs;
  }

  lead(nowMs: number): void {
    this.#leases.promote(nowMs, this.#extendMs, this.#checkpointMs);
  }

  /** Call this after applying an entry of the term that this member leads. */
  appliedOwn(term: Term, clock: Clock): void {
    if (term === this.#refreshedTerm) return;
    this.#refreshedTerm = term;
    this.lead(clock.monotonicMs());
  }

  follow(): void {
    this.#leases.demote();
  }
}
