/** When revisions came to be that are there already, by the moments that the members remember. */
import type { Moment } from '@conclave/wire';

export class RevisionTimes {
  readonly #moments: readonly Moment[];
  readonly #newest: number;

  /** `moments` ascend; `newest`: the revision of the store when it was asked. */
  constructor(moments: readonly Moment[], newest: number) {
    this.#moments = moments;
    this.#newest = newest;
  }

  /** Milliseconds since 1970; 0: nobody remembers; null: it is newer, so it comes to be now. */
  at(revision: number): number | null {
    if (revision > this.#newest) return null;
    const after = this.#moments.findIndex((moment) => moment.revision >= revision);
    const next = this.#moments[after];
    if (next === undefined) return this.#moments.at(-1)?.timeMs ?? 0;
    if (next.revision === revision) return next.timeMs;
    const last = this.#moments[after - 1];
    if (last === undefined) return 0;
    // In between, as if they had come evenly.
    const fraction = (revision - last.revision) / (next.revision - last.revision);
    return last.timeMs + fraction * (next.timeMs - last.timeMs);
  }
}
