/** The reads that serve watchers: past events, and the previous values of events. */
import {
  type ByteString,
  type EngineRow,
  type Revision,
  toByteString,
  fatalCauseOf,
  announcePart,
} from '@conclave/base';
import { encodeDeleted, recordKey } from '../encoding/record.js';
import {
  FIRST_PAGE_ROWS,
  nextPageRows,
  rowIsTombstone,
  rowMain,
  rowSub,
  versionRow,
  versionRowsFrom,
} from '../encoding/rows.js';
import { RangeSet } from '../ranges/key-range.js';
import { failureText } from '../records/record-store.js';
import { type StoreState, historyFloor } from '../state.js';
import type { HistoryEvent, HistoryQuery, HistoryResult, KeyRange, Version } from '../types.js';
import type { ActiveRead } from './active-reads.js';

// Reads past events in a set of key ranges for unsynced watchers. The result contains complete
// revisions in order, or a part of one large revision.
//
// Records are copied, because an event may wait for a slow client while a view would retain a whole
// read buffer or cache segment.

/** Above this size, a read ends at the last complete revision, even if `limit` allows more. */
const BYTES_MAX = 4 * 1024 * 1024;

type MutableEvent = { -readonly [K in keyof HistoryEvent]: HistoryEvent[K] };

export class HistoryRead implements ActiveRead {
  floor: Revision = 0;
  readonly #state: StoreState;
  readonly #query: HistoryQuery;
  readonly #ranges: RangeSet;
  readonly #done: (result: HistoryResult) => void;
  #events: MutableEvent[] = [];
  #bytes = 0;
  #examined = 0;
  #nextSub = 0;
  #scan: RevisionScan | null = null;
  #oldest: Revision = -1;

  constructor(state: StoreState, query: HistoryQuery, done: (result: HistoryResult) => void) {
    this.#state = state;
    this.#query = query;
    this.#ranges = new RangeSet(query.ranges);
    this.#done = done;
  }

  restart(): void {
    const { revision, compactRevision, gaps, reads } = this.#state;
    const { lo, sub = 0, limit } = this.#query;
    this.#oldest = historyFloor(this.#state);
    if (lo < this.#oldest) {
      this.#done({ ok: false, code: 'compacted', compactRevision });
      return;
    }
    this.#events = [];
    this.#bytes = 0;
    this.#examined = 0;
    this.#nextSub = 0;
    // The previous values of the first revision's events are read at `lo - 1`.
    this.floor = Math.max(lo - 1, this.#oldest);
    // A read stops before a gap, and the next one starts at its end.
    const from = lo <= revision && gaps.isSkipped(lo) ? (gaps.next(lo)?.end ?? lo) : lo;
    if (from > revision) {
      this.#done({ ok: true, events: this.#events, next: lo });
      return;
    }
    const last = Math.min(revision, gaps.next(from)?.after ?? revision);
    const hi = Math.min(last + 1, Math.max(from, 0) + Math.max(limit, 1));
    reads.add(this);
    this.#scan = new RevisionScan(
      this.#state,
      from,
      sub,
      hi,
      (rows) => this.#add(rows),
      () => this.#previous(0, hi),
    );
    this.#scan.pageBytesMax = this.#query.pageBytesMax ?? Infinity;
    if (this.#query.isUrgent === true) this.#scan.makeUrgent();
    this.#scan.step();
  }

  #add(rows: readonly EngineRow[]): void {
    const { rowsMax = Number.POSITIVE_INFINITY } = this.#query;
    for (const row of rows) {
      const isFull = this.#examined++ >= rowsMax || this.#bytes > BYTES_MAX;
      if (isFull && this.#endBefore(rowMain(row.key), rowSub(row.key))) return;
      announcePart(row.value.length);
      const key = toByteString(recordKey(row.value));
      if (!this.#ranges.has(key)) continue;
      const event = this.#event(row, key);
      if (event === null) continue;
      this.#events.push(event);
      this.#bytes += event.kv.length + (this.#query.prevKv ? (event.previous?.size ?? 0) : 0);
    }
  }

  /**
   * Leaves revision `main`, which may be incomplete, for the next read. If it is the first
   * revision, the read ends at `sub`, or continues and returns false if the query has no `rowsMax`.
   */
  #endBefore(main: Revision, sub: number): boolean {
    const isFirst = main === this.#query.lo;
    if (isFirst && this.#query.rowsMax === undefined) return false;
    if (isFirst) this.#nextSub = sub;
    else while (this.#events.at(-1)?.main === main) this.#events.pop();
    this.#scan?.stop();
    this.#previous(0, main);
    return true;
  }

  /** Returns null if compaction has dropped the version but not yet deleted its row. */
  #event(row: EngineRow, key: ByteString): MutableEvent | null {
    const history = this.#state.index.get(key);
    const main = rowMain(row.key);
    const sub = rowSub(row.key);
    const at = history === undefined ? -1 : history.exact(main, sub);
    if (history === undefined || at < 0) return null;
    const tombstone = rowIsTombstone(row.key);
    const create = history.createAt(at);
    const none = create === main || main <= this.#oldest;
    const before = none ? -1 : history.aliveAt(main - 1);
    return {
      type: tombstone ? 'delete' : 'put',
      key,
      main,
      sub,
      kv: tombstone ? encodeDeleted(row.value, main) : new Uint8Array(row.value),
      create,
      previous: before < 0 ? null : history.version(before),
      prevKv: null,
    };
  }

  /** Fetches the previous values, one slice per event-loop iteration, and then completes. */
  #previous(from: number, next: Revision): void {
    const { records, options, reads } = this.#state;
    const to = Math.min(this.#events.length, from + options.rangeSliceRows);
    if (!this.#query.prevKv || from === to) {
      reads.remove(this);
      const part = this.#nextSub > 0 ? { nextSub: this.#nextSub } : {};
      this.#done({ ok: true, events: this.#events, next, ...part });
      return;
    }
    const withPrevious = this.#events.slice(from, to).filter((event) => event.previous !== null);
    const revisions = withPrevious.map((event) => event.previous as Version);
    const epoch = records.epoch;
    records.fetch(revisions, (found) => {
      for (let i = 0; i < withPrevious.length; i++) {
        (withPrevious[i] as MutableEvent).prevKv = new Uint8Array(found[i] as Uint8Array);
      }
      if (this.#query.isUrgent === true) this.#previous(to, next);
      else records.yieldTo(epoch, () => this.#previous(to, next));
    });
  }
}

/** Counting examines the leaves at both ends of a range, so it pays only before a longer walk. */
const COUNT_ABOVE_KEYS = 256;

/** See `MvccStore.unchangedUntil`. */
export function unchangedUntil(
  state: StoreState,
  { key, end }: KeyRange,
  from: Revision,
  keysMax: number,
): Revision {
  if (from < historyFloor(state) || from > state.revision) return from;
  const { index, revision } = state;
  if (keysMax > COUNT_ABOVE_KEYS && index.count(key, end, revision, 2).count > keysMax) return from;
  let first = revision + 1;
  const rest = index.walk(key, end, keysMax, (history) => {
    const at = history.lowerBound(from, 0);
    if (at < history.length) first = Math.min(first, history.mainAt(at));
    return first > from;
  });
  return rest === null ? first : from;
}

// Scans stored versions in revision order, one page per event-loop iteration. It reads from the
// engine up to `engineMain`, and from the overlay after that.
//
// The caller must be registered in `reads`, so that compaction does not remove the rows. A batch
// that finishes during the scan moves the boundary, so each page checks it again.

/** Target page size. A single value may be larger. */
const PAGE_BYTES = 1024 * 1024;
/** Larger pages were measured to be no faster, and overshoot when large rows follow small ones. */
const PAGE_ROWS_MAX = 128;
/** Each page waits for several event-loop iterations, which are long on an overloaded member. */
const URGENT_PAGE_FACTOR = 4;

class RevisionScan {
  /** See `HistoryQuery`. */
  pageBytesMax = Infinity;
  readonly #state: StoreState;
  readonly #hi: Revision;
  readonly #page: (rows: readonly EngineRow[]) => void;
  readonly #end: () => void;
  readonly #epoch: number;
  /** The main and sub revision at which the next page starts. */
  #next: Revision;
  #sub: number;
  #rowsMax: number;
  #stopped = false;
  #isUrgent = false;

  /** Scans from (lo, sub) to the start of `hi`. Calls `page` for each page and then `end` once. */
  constructor(
    state: StoreState,
    lo: Revision,
    sub: number,
    hi: Revision,
    page: (rows: readonly EngineRow[]) => void,
    end: () => void,
  ) {
    this.#state = state;
    this.#next = Math.max(lo, 0);
    this.#sub = sub;
    this.#hi = hi;
    this.#page = page;
    this.#end = end;
    this.#epoch = state.records.epoch;
    this.#rowsMax = Math.min(FIRST_PAGE_ROWS, state.options.rangeSliceRows);
  }

  /** See `HistoryQuery.isUrgent`. Call it before the first `step`. */
  makeUrgent(): void {
    const { records, options } = this.#state;
    this.#isUrgent = true;
    this.#rowsMax = Math.min(records.sliceRows, PAGE_ROWS_MAX, options.rangeSliceRows);
  }

  /** Call from `page` to stop the scan. `end` is not called. */
  stop(): void {
    this.#stopped = true;
  }

  step(): void {
    if (this.#next >= this.#hi) this.#end();
    else if (this.#next <= this.#state.records.overlay.engineMain) this.#scan();
    else this.#copy();
  }

  #scan(): void {
    const { records, index, failed } = this.#state;
    const hi = Math.min(this.#hi, records.overlay.engineMain + 1);
    const fitting = Math.ceil(this.pageBytesMax / index.recordBytesMax(this.#next));
    const limit = Math.min(this.#rowsMax, fitting);
    const from = versionRow(this.#next, this.#sub, false);
    records.engine.scan(from, versionRowsFrom(hi), limit, (failure, rows) => {
      if (this.#epoch !== records.epoch) return;
      if (failure !== null) {
        failed(failureText('scan', failure), fatalCauseOf(failure));
        return;
      }
      const last = rows[rows.length - 1];
      if (rows.length < limit || last === undefined) {
        this.#next = hi;
        this.#sub = 0;
      } else {
        this.#next = rowMain(last.key);
        this.#sub = rowSub(last.key) + 1;
        const factor = this.#isUrgent ? URGENT_PAGE_FACTOR : 1;
        const rowsMax = Math.min(factor * PAGE_ROWS_MAX, this.#state.options.rangeSliceRows);
        this.#rowsMax = nextPageRows(rows, factor * PAGE_BYTES, rowsMax);
      }
      this.#page(rows);
      if (this.#isUrgent && !this.#stopped) this.step();
      else this.#later();
    });
  }

  /** Reads a page from the overlay. */
  #copy(): void {
    const { overlay } = this.#state.records;
    const rows: EngineRow[] = [];
    const rowsMax = this.#state.options.rangeSliceRows;
    while (this.#next < this.#hi && rows.length < rowsMax) {
      const found = overlay.rows(this.#next, this.#sub, rowsMax - rows.length);
      for (const row of found) rows.push(row);
      if (rows.length === rowsMax) this.#sub += found.length;
      else {
        this.#next++;
        this.#sub = 0;
      }
    }
    this.#page(rows);
    if (this.#stopped) return;
    if (this.#next >= this.#hi) this.#end();
    else this.#later();
  }

  #later(): void {
    if (!this.#stopped) this.#state.records.yieldTo(this.#epoch, () => this.step());
  }
}

/**
 * Reads the record of one version, for the `prev_kv` of a delayed event.
 *
 * A version is visible from its own revision until just before the key's next change. If all of
 * those revisions are compacted, the result is null, even if the row still exists.
 */
export class RecordRead implements ActiveRead {
  floor: Revision = 0;
  readonly #state: StoreState;
  readonly #version: Version;
  readonly #key: ByteString;
  readonly #done: (kv: Uint8Array | null) => void;

  constructor(
    state: StoreState,
    version: Version,
    key: ByteString,
    done: (kv: Uint8Array | null) => void,
  ) {
    this.#state = state;
    this.#version = version;
    this.#key = key;
    this.#done = done;
  }

  restart(): void {
    const { main, sub } = this.#version;
    // An older floor would let the reads of a busy watch delay every compaction indefinitely.
    this.floor = this.#lastVisibleAt();
    if (this.floor < historyFloor(this.#state)) {
      this.#done(null);
      return;
    }
    const now = this.#state.records.peek(main, sub);
    if (now !== null) {
      this.#done(now);
      return;
    }
    this.#state.reads.add(this);
    const found = (records: readonly Uint8Array[]): void => {
      this.#state.reads.remove(this);
      // The event may be queued for long, and a view would retain the engine's read buffer.
      this.#done(this.#state.recordBytes.copy(records[0] as Uint8Array));
    };
    // This version has just been replaced, so caching it would only evict current ones.
    this.#state.records.fetch([this.#version], found, false);
  }

  /** Returns -Infinity if the index has no such record. */
  #lastVisibleAt(): Revision {
    const history = this.#state.index.get(this.#key);
    const at = history?.exact(this.#version.main, this.#version.sub) ?? -1;
    if (history === undefined || at < 0 || history.tombstoneAt(at)) return -Infinity;
    return at + 1 < history.length ? history.mainAt(at + 1) - 1 : this.#state.revision;
  }
}
