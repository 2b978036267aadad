/**
 * Finds the events of a large revision for watchers of few keys. They come from the key index, so
 * such a watcher does not wait until the whole revision has been read from history.
 */
import type { KeyRange, LargeRevision, MvccEvent } from '@conclave/mvcc';

/** A range with more keys in the index is not narrow. */
const RANGE_KEYS_MAX = 64;
/** The limit on the keys that are looked up: for single keys, and again for ranges. */
const LOOKUPS_MAX = 8_192;

export class NarrowEvents {
  readonly #large: LargeRevision;
  readonly #isNarrow = new Map<string, boolean>();
  readonly #bySub = new Map<number, MvccEvent>();
  #keyLookups = 0;
  #rangeLookups = 0;

  constructor(large: LargeRevision) {
    this.#large = large;
  }

  /** Adds the events of a range. Returns false if that would take too long. */
  add(range: KeyRange): boolean {
    const name = `${range.key.length}:${range.key}${range.end ?? ''}`;
    const known = this.#isNarrow.get(name);
    if (known !== undefined) return known;
    const isOneKey = range.end === `${range.key}\0`;
    const lookups = isOneKey ? ++this.#keyLookups : (this.#rangeLookups += RANGE_KEYS_MAX);
    if (lookups > LOOKUPS_MAX) return false;
    const events = this.#large.events(range, RANGE_KEYS_MAX);
    for (const event of events ?? []) this.#bySub.set(event.sub, event);
    this.#isNarrow.set(name, events !== null);
    return events !== null;
  }

  /** Returns the events of all added ranges, in order. */
  events(): MvccEvent[] {
    return [...this.#bySub.values()].sort((a, b) => a.sub - b.sub);
  }
}
