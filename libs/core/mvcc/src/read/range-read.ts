/**
 * Serves a Range in slices of at most `rangeSliceRows` rows per event-loop iteration, or fewer if
 * the rows are large. A large response is built in chunks (chunked-body.ts).
 *
 * In key order, records are fetched during the walk. With a sort, all rows are collected first. The
 * revision is fixed at the start, and physical compaction above it waits for the read
 * (active-reads.ts).
 */
import { type ByteString, EMPTY_BYTES, type Revision, sortSliced } from '@conclave/base';
import { SortTarget } from '@conclave/wire';
import { type RangePlan, type RangeRow, RangeSelection, keyOnly, rowOrder } from './range-plan.js';
import type { ActiveRead } from './active-reads.js';
import { recordValue } from '../encoding/record.js';
import { ChunkedBody } from '../encoding/chunked-body.js';
import { rangeBody } from '../encoding/response.js';
import { type StoreState, sliceLeaves } from '../state.js';
import type { MvccErrorCode, RangeResult } from '../types.js';

/** Responses of this size or more are chunked, if the caller accepts that. */
const CHUNKED_BYTES_MIN = 64 * 1024;

/** The engine reads further slices while one is being copied into the response. */
const SLICES_IN_FLIGHT = 4;

interface Slice {
  /** Null until they have been read. */
  records: readonly Uint8Array[] | null;
  readonly isLast: boolean;
}

/** Resolves a requested revision, where 0 or less means the current one, or returns an error. */
export function readRevision(state: StoreState, requested: Revision): Revision | MvccErrorCode {
  if (requested > state.revision) return 'future-revision';
  const revision = requested <= 0 ? state.revision : requested;
  return revision < state.compactRevision ? 'compacted' : revision;
}

/** Serves a single key that is missing or in memory. Returns false if a `RangeRead` is needed. */
export function rangeFromMemory(
  state: StoreState,
  plan: RangePlan,
  done: (result: RangeResult) => void,
): boolean {
  const { request } = plan;
  if (plan.filtered || plan.glob !== null) return false;
  if (request.keysOnly || plan.range === null) return false;
  const revision = readRevision(state, request.revision);
  if (typeof revision === 'string') {
    done({ ok: false, code: revision });
    return true;
  }
  const history = state.index.get(plan.range.key);
  const at = history === undefined ? -1 : history.aliveAt(revision);
  if (history === undefined || at < 0) {
    done({ ok: true, revision: state.revision, body: EMPTY_BYTES, count: 0 });
    return true;
  }
  const kvs: Uint8Array[] = [];
  if (!request.countOnly) {
    const record = state.records.peek(history.mainAt(at), history.subAt(at));
    if (record === null) return false;
    kvs.push(record);
  }
  const body = rangeBody(state.bodies, 0, kvs, false, 1);
  if (revision === state.revision && !request.countOnly) state.responseCache.set(request.key, body);
  done({ ok: true, revision: state.revision, body, count: 1 });
  return true;
}

export class RangeRead implements ActiveRead {
  floor: Revision = 0;
  /** Whether the caller accepts a chunked response. Set it before the read starts. */
  acceptsChunks = false;
  readonly #state: StoreState;
  readonly #plan: RangePlan;
  readonly #headerRevision: Revision;
  readonly #fixed: Revision | null;
  readonly #done: (result: RangeResult) => void;
  #epoch = 0;
  #revision: Revision = 0;
  #selection: RangeSelection;
  /** The response's records. They move to `#chunked` when they reach `CHUNKED_BYTES_MIN`. */
  #kvs: Uint8Array[] = [];
  #bytes = 0;
  #chunked: ChunkedBody | null = null;
  /** The number of rows added to the response. */
  #emitted = 0;
  #hasMore = false;
  /** The slices that are not yet in the response, in order. */
  #slices: Slice[] = [];
  /** Produces the next slice once fewer are in flight. */
  #nextSlice: (() => void) | null = null;

  /**
   * `fixed` overrides the request's revision, and the caller must protect it from compaction.
   * `headerRevision` is passed to `rangeBody`.
   */
  constructor(
    state: StoreState,
    plan: RangePlan,
    done: (result: RangeResult) => void,
    fixed: Revision | null = null,
    headerRevision: Revision = 0,
  ) {
    this.#state = state;
    this.#plan = plan;
    this.#done = done;
    this.#fixed = fixed;
    this.#headerRevision = headerRevision;
    this.#selection = new RangeSelection(plan, 0);
  }

  restart(): void {
    const state = this.#state;
    this.#epoch = state.records.epoch;
    this.#kvs = [];
    this.#bytes = 0;
    this.#chunked = null;
    this.#emitted = 0;
    this.#hasMore = false;
    this.#slices = [];
    this.#nextSlice = null;
    const revision = this.#fixed ?? readRevision(state, this.#plan.request.revision);
    if (typeof revision === 'string') {
      this.#done({ ok: false, code: revision });
      return;
    }
    this.floor = revision;
    this.#revision = state.revision;
    this.#selection = new RangeSelection(this.#plan, revision);
    if (this.#fixed === null) state.reads.add(this);
    if (this.#plan.range === null) this.#finish();
    else this.#walk(this.#plan.range.key);
  }

  #walk(from: ByteString): void {
    const selection = this.#selection;
    const { index, options } = this.#state;
    const next = selection.advance(index, from, this.#sliceRows, sliceLeaves(options));
    if (this.#plan.natural) {
      this.#hasMore = selection.collected > this.#limit;
      this.#emit(selection.take(), next === null ? null : () => this.#walk(next));
    } else if (next !== null) this.#later(() => this.#walk(next));
    else if (this.#plan.target === SortTarget.VALUE) this.#values(selection.rows, 0);
    else this.#sort(selection.rows);
  }

  /** Rows per event-loop iteration. Value sizes do not matter if no values are read. */
  get #sliceRows(): number {
    const { options, records } = this.#state;
    if (this.#plan.request.keysOnly && this.#plan.target !== SortTarget.VALUE) {
      return options.rangeSliceRows;
    }
    return Math.min(options.rangeSliceRows, records.sliceRows);
  }

  get #limit(): number {
    return this.#plan.limit === 0 ? Number.POSITIVE_INFINITY : this.#plan.limit;
  }

  /** Fetches all values for a sort by value. */
  #values(rows: RangeRow[], from: number): void {
    const slice = rows.slice(from, from + this.#sliceRows);
    this.#state.records.fetch(slice, (records) => {
      for (let i = 0; i < slice.length; i++) {
        const row = slice[i] as RangeRow;
        row.record = records[i] as Uint8Array;
        row.value = recordValue(row.record);
      }
      const next = from + slice.length;
      if (next >= rows.length) this.#sort(rows);
      else this.#later(() => this.#values(rows, next));
    });
  }

  #sort(rows: RangeRow[]): void {
    const epoch = this.#epoch;
    sortSliced(rows, rowOrder(this.#plan), this.#state.scheduler, (sorted) => {
      if (epoch !== this.#state.records.epoch) return;
      this.#hasMore = sorted.length > this.#limit;
      if (this.#hasMore) sorted.length = this.#limit;
      this.#emitFrom(sorted, 0);
    });
  }

  #emitFrom(rows: RangeRow[], from: number): void {
    const slice = rows.slice(from, from + this.#sliceRows);
    const next = from + slice.length;
    this.#emit(slice, next >= rows.length ? null : () => this.#emitFrom(rows, next));
  }

  /**
   * Adds a slice of rows to the response, up to the limit. `next` produces the following slice, or
   * is null for the last one. It runs without waiting for this slice's records.
   */
  #emit(rows: RangeRow[], next: (() => void) | null): void {
    const remaining = this.#limit - this.#emitted;
    if (rows.length > remaining) rows.length = remaining;
    const isLarge = next !== null || this.#emitted > 0;
    this.#emitted += rows.length;
    const slice: Slice = { records: null, isLast: next === null };
    this.#slices.push(slice);
    this.#nextSlice = next;
    const arrived = (records: readonly Uint8Array[]): void => {
      slice.records = records;
      this.#drain();
    };
    const state = this.#state;
    if (this.#plan.request.keysOnly) arrived(rows.map((row) => keyOnly(state, this.#plan, row)));
    else if (rows[0]?.record != null) arrived(rows.map((row) => row.record as Uint8Array));
    else state.records.fetch(rows, arrived, isLarge);
    this.#readAhead();
  }

  /** Adds the slices that have arrived, in order. */
  #drain(): void {
    for (let slice = this.#slices[0]; slice?.records != null; slice = this.#slices[0]) {
      this.#slices.shift();
      for (const record of slice.records) this.#add(record);
      if (slice.isLast) return this.#finish();
    }
    this.#readAhead();
  }

  #readAhead(): void {
    const next = this.#nextSlice;
    if (next === null || this.#slices.length >= SLICES_IN_FLIGHT) return;
    this.#nextSlice = null;
    this.#later(next);
  }

  #add(record: Uint8Array): void {
    if (this.#chunked !== null) return this.#chunked.add(record);
    this.#kvs.push(record);
    this.#bytes += record.length;
    if (!this.acceptsChunks || this.#bytes < CHUNKED_BYTES_MIN) return;
    this.#chunked = new ChunkedBody();
    for (const one of this.#kvs) this.#chunked.add(one);
    this.#kvs = [];
  }

  #later(task: () => void): void {
    this.#state.records.yieldTo(this.#epoch, task);
  }

  #finish(): void {
    const more = this.#hasMore;
    this.#state.reads.remove(this);
    const count = this.#selection.count;
    const revision = this.#revision;
    const long = this.#chunked?.finish(more, count);
    if (long !== undefined) {
      return this.#done({ ok: true, revision, body: EMPTY_BYTES, count, long });
    }
    const body = rangeBody(this.#state.bodies, this.#headerRevision, this.#kvs, more, count);
    this.#done({ ok: true, revision, body, count });
  }
}
