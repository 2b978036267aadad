/**
 * Reads past events in a set of key ranges for unsynced watchers. The result contains complete
 * revisions in order, or a part of one large revision.
 *
 * Records are copied, because an event may wait for a slow client while a view would retain a whole
 * read buffer or cache segment.
 */
import { type ByteString, type EngineRow, type Revision, toByteString } from '@conclave/base';
import { RangeSet } from '../ranges/key-range.js';
import type { ActiveRead } from './active-reads.js';
import { encodeDeleted, recordKey } from '../encoding/record.js';
import { RevisionScan } from './revision-scan.js';
import { rowIsTombstone, rowMain, rowSub } from '../encoding/rows.js';
import { type StoreState, historyFloor } from '../state.js';
import type { HistoryEvent, HistoryQuery, HistoryResult, Version } from '../types.js';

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
    const { revision, compactRevision, reads } = this.#state;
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
    if (lo > revision) {
      this.#done({ ok: true, events: this.#events, next: lo });
      return;
    }
    const hi = Math.min(revision + 1, Math.max(lo, 0) + Math.max(limit, 1));
    reads.add(this);
    this.#scan = new RevisionScan(
      this.#state,
      lo,
      sub,
      hi,
      (rows) => this.#add(rows),
      () => this.#previous(0, hi),
    );
    if (this.#query.isUrgent === true) this.#scan.makeUrgent();
    this.#scan.step();
  }

  #add(rows: readonly EngineRow[]): void {
    const { rowsMax = Number.POSITIVE_INFINITY } = this.#query;
    for (const row of rows) {
      const isFull = this.#examined++ >= rowsMax || this.#bytes > BYTES_MAX;
      if (isFull && this.#endBefore(rowMain(row.key), rowSub(row.key))) return;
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
