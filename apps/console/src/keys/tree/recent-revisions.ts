/** Identifies revisions from the last minute, as far as the page has observed them. */
const RECENT_MS = 60_000;

export class RecentRevisions {
  /** The observations of the last minute, and the one before them. */
  #seen: { readonly revision: number; readonly ms: number }[] = [];

  /** Records that `revision` was the latest one at time `ms`. */
  record(revision: number, ms: number): void {
    if (this.#seen.at(-1)?.revision !== revision) this.#seen.push({ revision, ms });
    while ((this.#seen[1]?.ms ?? ms) < ms - RECENT_MS) this.#seen.shift();
  }

  isNew(revision: number): boolean {
    const first = this.#seen[0];
    return first !== undefined && revision > first.revision;
  }
}
