/**
 * Reports watcher counts and traffic by key range, so that an operator can see what loads a member.
 * It visits the watchers in slices. Up to `RANGES_MAX` ranges are reported, and the remaining
 * watchers are counted in `other`.
 */
import type { ByteString, Scheduler } from '@conclave/base';
import type { ServerWatchStream } from './server-watch-stream.js';
import type { Watcher } from './watcher.js';

const WATCHERS_PER_SLICE = 4_096;
const RANGES_MAX = 10_000;

export interface RangeWatchers {
  readonly key: ByteString;
  /** Exclusive. Null means unbounded, and '' selects only `key`. */
  readonly end: ByteString | null;
  watchers: number;
  /** The number of unsynced watchers. */
  lagging: number;
  /** Totals sent to the currently open watchers since they were created. */
  events: number;
  bytes: number;
}

export interface WatchersByRange {
  /** Sorted by bytes, descending. */
  readonly ranges: readonly RangeWatchers[];
  readonly other: { readonly watchers: number };
}

export function surveyWatchers(
  streams: ReadonlySet<ServerWatchStream>,
  scheduler: Scheduler,
  done: (found: WatchersByRange) => void,
): void {
  const found = new RangeTally();
  // The iterator skips streams that close during the survey and includes those that open.
  const open = streams.values();
  let watchers: Iterator<Watcher> | null = null;
  const slice = (): void => {
    for (let n = 0; n < WATCHERS_PER_SLICE; n++) {
      const next: IteratorResult<Watcher> | undefined = watchers?.next();
      if (next !== undefined && next.done !== true) {
        found.add(next.value);
        continue;
      }
      const stream = open.next();
      if (stream.done === true) return done(found.result());
      watchers = stream.value.watchers[Symbol.iterator]();
    }
    scheduler.yieldTo(slice);
  };
  slice();
}

/** Uses nested maps, because the existing strings have cached hashes and a combined key has not. */
class RangeTally {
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
    if (state === 'unsynced') range.lagging++;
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

  result(): WatchersByRange {
    return { ranges: this.#ranges.sort((a, b) => b.bytes - a.bytes), other: this.#other };
  }
}
