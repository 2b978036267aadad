/**
 * Which ranges are watched, by how many, and what was sent to them: for the operator who looks for what
 * loads a member. Visits the open watchers in slices, each in a turn of its own. At most `RANGES_MAX`
 * ranges are told apart; watchers of further ones are summed up as `other`.
 */
import type { ByteString, Scheduler } from '@conclave/base';
import type { Stream } from './stream.js';
import type { Watcher } from './watcher.js';

const WATCHERS_A_SLICE = 4_096;
const RANGES_MAX = 10_000;

export interface RangeWatchers {
  readonly key: ByteString;
  /** Half-open; null: to the end of all keys; '': just `key`. */
  readonly end: ByteString | null;
  watchers: number;
  /** Of these, those that read history or wait for room. */
  lagging: number;
  /** Sent to the watchers open now, since each was created. */
  events: number;
  bytes: number;
}

export interface WatchersByRange {
  /** Most bytes first. */
  readonly ranges: readonly RangeWatchers[];
  readonly other: { readonly watchers: number };
}

export function surveyWatchers(
  streams: ReadonlySet<Stream>,
  scheduler: Scheduler,
  done: (found: WatchersByRange) => void,
): void {
  const found = new Found();
  // Streams that close meanwhile are left out, those that open come last.
  const open = streams.values();
  let watchers: Iterator<Watcher> | null = null;
  const slice = (): void => {
    for (let n = 0; n < WATCHERS_A_SLICE; n++) {
      const next: IteratorResult<Watcher> | undefined = watchers?.next();
      if (next !== undefined && next.done !== true) {
        found.add(next.value);
        continue;
      }
      const stream = open.next();
      if (stream.done === true) return done(found.told());
      watchers = stream.value.watchers[Symbol.iterator]();
    }
    scheduler.yieldTo(slice);
  };
  slice();
}

/** By key and then by end: these strings know their hash, which one made of both would not. */
class Found {
  readonly #ranges: RangeWatchers[] = [];
  readonly #byKey = new Map<ByteString, Map<ByteString | null, RangeWatchers>>();
  readonly #other = { watchers: 0 };

  add({ key, end, state, events, bytes }: Watcher): void {
    const range = this.#byKey.get(key)?.get(end) ?? this.#begin(key, end);
    if (range === null) {
      this.#other.watchers++;
      return;
    }
    range.watchers++;
    if (state === 'lagging') range.lagging++;
    range.events += events;
    range.bytes += bytes;
  }

  #begin(key: ByteString, end: ByteString | null): RangeWatchers | null {
    if (this.#ranges.length >= RANGES_MAX) return null;
    const range = { key, end, watchers: 0, lagging: 0, events: 0, bytes: 0 };
    this.#ranges.push(range);
    const ofKey = this.#byKey.get(key);
    if (ofKey === undefined) this.#byKey.set(key, new Map([[end, range]]));
    else ofKey.set(end, range);
    return range;
  }

  told(): WatchersByRange {
    return { ranges: this.#ranges.sort((a, b) => b.bytes - a.bytes), other: this.#other };
  }
}
