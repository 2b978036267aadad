import {
  type ByteString,
  type Random,
  type Revision,
  type Scheduler,
  assert,
  fromByteString,
} from '@conclave/base';
import {
  type HistoryEvent,
  type KeyRange,
  type MvccEvent,
  type MvccStore,
  RevisionGaps,
  type Version,
} from '@conclave/mvcc';
import { KeyValue } from '@conclave/wire';

/**
 * A simple in-memory fake of the `Store` methods that watches use. With `random`, it responds
 * either synchronously or later, and truncates some reads.
 */
export interface FakeWrite {
  readonly key: ByteString;
  /** Null for a delete. */
  readonly value: string | null;
}

export type WatchedStore = Pick<
  MvccStore,
  | 'revision'
  | 'compactRevision'
  | 'gaps'
  | 'history'
  | 'unchangedUntil'
  | 'record'
  | 'historyFloor'
  | 'retainHistory'
>;

export class FakeStore implements WatchedStore {
  revision: Revision = 1;
  compactRevision: Revision = -1;
  readonly gaps = RevisionGaps.NONE;
  /** All events, in order. */
  readonly events: MvccEvent[] = [];
  /** The recorded calls of `history`. */
  readonly queries: { readonly lo: Revision; readonly ranges: readonly KeyRange[] }[] = [];
  recordReads = 0;
  /** If set, record reads complete only on `releaseRecords`. */
  holdRecords = false;
  #retained = Infinity;
  readonly #held: (() => void)[] = [];
  readonly #scheduler: Scheduler;
  readonly #random: Random | null;
  readonly #latest = new Map<ByteString, Version>();
  readonly #records = new Map<string, Uint8Array>();
  readonly #revisions = new Map<Revision, readonly MvccEvent[]>();

  constructor(scheduler: Scheduler, random: Random | null = null) {
    this.#scheduler = scheduler;
    this.#random = random;
  }

  /** Casts the fake to `Store`. Methods that watches do not use are missing. */
  asStore(): MvccStore {
    return this as unknown as MvccStore;
  }

  /** Applies one transaction and returns its events. */
  write(...writes: readonly FakeWrite[]): readonly MvccEvent[] {
    const main = ++this.revision;
    const events = writes.map((write, sub) => this.#event(write, main, sub));
    this.events.push(...events);
    this.#revisions.set(main, events);
    return events;
  }

  compact(revision: Revision): void {
    assert(
      revision > this.compactRevision && revision <= this.revision,
      'the compact revision increases',
    );
    this.compactRevision = revision;
  }

  get historyFloor(): Revision {
    return Math.min(this.compactRevision, this.#retained);
  }

  retainHistory(revision: Revision): void {
    this.#retained = Math.max(revision, this.historyFloor);
  }

  /** Copies the state of `source`, as a snapshot install would. */
  replaceBy(source: FakeStore): void {
    this.events.length = 0;
    this.events.push(...source.events);
    this.revision = source.revision;
    this.compactRevision = source.compactRevision;
    this.#retained = Infinity;
    this.#held.length = 0;
    this.#latest.clear();
    for (const [key, version] of source.#latest) this.#latest.set(key, version);
    for (const [name, record] of source.#records) this.#records.set(name, record);
    for (const [revision, events] of source.#revisions) this.#revisions.set(revision, events);
  }

  readonly history: MvccStore['history'] = (query, done) => {
    this.queries.push({ lo: query.lo, ranges: query.ranges });
    this.#respond(() => {
      if (query.lo < this.historyFloor) {
        done({ ok: false, code: 'compacted', compactRevision: this.compactRevision });
        return;
      }
      const short = this.#random?.chance(0.2) === true;
      const limit = short ? 1 : query.limit;
      const events: HistoryEvent[] = [];
      let next = query.lo;
      let revisions = 0;
      for (; next <= this.revision && revisions < limit; next++) {
        revisions++;
        for (const event of this.#at(next)) {
          const first = next === query.lo ? (query.sub ?? 0) : 0;
          if (event.sub < first) continue;
          const isFull = event.sub - first >= (query.rowsMax ?? Infinity);
          if (
            next === query.lo &&
            event.sub > first &&
            (isFull || this.#random?.chance(0.3) === true)
          ) {
            return done({ ok: true, events, next, nextSub: event.sub });
          }
          if (!query.ranges.some((range) => inRange(event.key, range))) continue;
          events.push({ ...event, prevKv: query.prevKv ? this.#previousOf(event) : null });
        }
      }
      done({ ok: true, events, next });
    });
  };

  unchangedUntil(range: KeyRange, from: Revision, keysMax: number): Revision {
    if ([...this.#latest.keys()].filter((key) => inRange(key, range)).length > keysMax) return from;
    const first = this.events.find(({ key, main }) => main >= from && inRange(key, range));
    return first?.main ?? Math.max(from, this.revision + 1);
  }

  readonly record: MvccStore['record'] = (version, key, done) => {
    this.recordReads++;
    const respond = (): void => done(this.#recordOf(version, key));
    if (this.holdRecords) this.#held.push(respond);
    else this.#respond(respond);
  };

  /** Completes the held record reads in reverse order, to test ordering. */
  releaseRecords(): void {
    for (const respond of this.#held.splice(0).reverse()) respond();
  }

  #respond(task: () => void): void {
    if (this.#random?.chance(0.3) === true) task();
    else this.#scheduler.yieldTo(task);
  }

  #at(revision: Revision): readonly MvccEvent[] {
    return this.#revisions.get(revision) ?? [];
  }

  #event({ key, value }: FakeWrite, main: Revision, sub: number): MvccEvent {
    const latest = this.#latest.get(key);
    const previous = latest === undefined || latest.tombstone ? null : latest;
    const put = value !== null;
    const create = !put ? 0 : previous === null ? main : previous.create;
    const version = put ? (previous?.version ?? 0) + 1 : 0;
    const kv = KeyValue.encode(
      KeyValue.create({
        key: fromByteString(key),
        modRevision: main,
        createRevision: create,
        version,
        value: fromByteString(value ?? ''),
      }),
    );
    this.#latest.set(key, {
      main,
      sub,
      create,
      version,
      lease: 0n,
      tombstone: !put,
      size: kv.length,
    });
    this.#records.set(`${main}/${key}`, kv);
    return { type: put ? 'put' : 'delete', key, main, sub, kv, create, previous };
  }

  #previousOf(event: MvccEvent): Uint8Array | null {
    return event.previous === null ? null : this.#recordOf(event.previous, event.key);
  }

  /** Returns null once a later version of the key is at or below the compact revision. */
  #recordOf(version: Version, key: ByteString): Uint8Array | null {
    const gone = this.events.some(
      (event) => event.key === key && event.main > version.main && event.main <= this.historyFloor,
    );
    return gone ? null : (this.#records.get(`${version.main}/${key}`) ?? null);
  }
}

export function inRange(key: ByteString, range: KeyRange): boolean {
  if (range.end === '') return key === range.key;
  return key >= range.key && (range.end === null || key < range.end);
}
