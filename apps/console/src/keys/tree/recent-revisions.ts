/** Tells changes of the last minute, as far as somebody looked, from older ones. */
const RECENT_MS = 60_000;

export class RecentRevisions {
  /** Those of the last minute, and one before. */
  #seen: { readonly revision: number; readonly ms: number }[] = [];

  /** `revision` was the newest one at this time. */
  record(revision: number, ms: number): void {
    if (this.#seen.at(-1)?.revision !== revision) this.#seen.push({ revision, ms });
    while ((this.#seen[1]?.ms ?? ms) < ms - RECENT_MS) this.#seen.shift();
  }

  isNew(revision: number): boolean {
    const first = this.#seen[0];
    return first !== undefined && revision > first.revision;
  }
}
