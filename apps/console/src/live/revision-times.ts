/** Estimates the times of past revisions from the samples that members record. */
import type { Moment } from '@conclave/wire';

export class RevisionTimes {
  readonly #moments: readonly Moment[];
  readonly #newest: number;

  /** `moments` are in ascending order. `newest` is the store's revision when they were read. */
  constructor(moments: readonly Moment[], newest: number) {
    this.#moments = moments;
    this.#newest = newest;
  }

  /**
   * Returns the Unix time in milliseconds, 0 if it is unknown, or null for a revision after
   * `newest`.
   */
  at(revision: number): number | null {
    if (revision > this.#newest) return null;
    const after = this.#moments.findIndex((moment) => moment.revision >= revision);
    const next = this.#moments[after];
    if (next === undefined) return this.#moments.at(-1)?.timeMs ?? 0;
    if (next.revision === revision) return next.timeMs;
    const last = this.#moments[after - 1];
    if (last === undefined) return 0;
    // Interpolate linearly between the two samples.
    const fraction = (revision - last.revision) / (next.revision - last.revision);
    return last.timeMs + fraction * (next.timeMs - last.timeMs);
  }
}
