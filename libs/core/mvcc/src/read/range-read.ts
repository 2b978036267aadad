/**
 * Serves a Range in slices of at most `rangeSliceRows` rows per event-loop iteration, or fewer if
 * the rows are large. A large response is built in chunks (chunked-body.ts).
 *
 * In key order, records are fetched during the walk. With a sort, all rows are collected first. The
 * revision is fixed at the start, and physical compaction above it waits for the read
 * (active-reads.ts).
 */
import { EMPTY_BYTES, type Revision, sortSliced } from '@conclave/base';
import { SortTarget } from '@conclave/wire';
import { type RangePlan, type RangeRow, RangeSelection, keyOnly, rowOrder } from './range-plan.js';
import type { ActiveRead } from './active-reads.js';
import { recordValue } from '../encoding/record.js';
import { ChunkedBody } from '../encoding/chunked-body.js';
import { rangeBody } from '../encoding/response.js';
import type { StoreState } from '../state.js';
import type { MvccErrorCode, RangeResult } from '../types.js';

/** Responses of this size or more are chunked, if the caller accepts that. */
const CHUNKED_BYTES_MIN = 64 * 1024;

/** The rows of one response that may enter the record cache. The rest go to the range cache. */
const CACHED_ROWS = 10_000;

/** A slice can cover this many times more keys if they are only counted. */
const COUNT_FACTOR = 16;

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
    const revision = this.#fixed ?? readRevision(state, this.#plan.request.revision);
    if (typeof revision === 'string') {
      this.#done({ ok: false, code: revision });
      return;
    }
    this.floor = revision;
    this.#revision = state.revision;
    this.#selection = new RangeSelection(this.#plan, revision);
    if (this.#fixed === null) state.reads.add(this);
    if (this.#plan.range === null) this.#finish(false);
    else if (this.#plan.point) this.#point();
    else this.#walk(this.#plan.range.key);
  }

  #point(): void {
    const range = this.#plan.range;
    const history = range === null ? undefined : this.#state.index.get(range.key);
    if (history !== undefined) this.#selection.visit(history);
    this.#walked(null);
  }

  #walk(from: string): void {
    const { index, options } = this.#state;
    const selection = this.#selection;
    const end = this.#plan.range?.end ?? null;
    const isCheap = !selection.collecting && this.#plan.glob === null;
    const max = isCheap ? options.rangeSliceRows * COUNT_FACTOR : this.#sliceRows;
    const next = index.walk(from, end, max, (history) => {
      selection.visit(history);
      return true;
    });
    this.#walked(next);
  }

  /** Continues after one slice of the walk. `next` is the key at which the walk resumes. */
  #walked(next: string | null): void {
    if (this.#plan.natural) {
      this.#emit(this.#selection.take(), () => {
        if (next === null) this.#finish(this.#selection.collected > this.#limit);
        else this.#later(() => this.#walk(next));
      });
    } else if (next !== null) this.#later(() => this.#walk(next));
    else if (this.#plan.target === SortTarget.VALUE) this.#values(this.#selection.rows, 0);
    else this.#sort(this.#selection.rows);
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
      const more = sorted.length > this.#limit;
      if (more) sorted.length = this.#limit;
      this.#emitFrom(sorted, 0, more);
    });
  }

  #emitFrom(rows: RangeRow[], from: number, more: boolean): void {
    const slice = rows.slice(from, from + this.#sliceRows);
    this.#emit(slice, () => {
      const next = from + slice.length;
      if (next >= rows.length) this.#finish(more);
      else this.#later(() => this.#emitFrom(rows, next, more));
    });
  }

  /** Adds rows to the response, up to the limit. */
  #emit(rows: RangeRow[], then: () => void): void {
    const remaining = this.#limit - this.#emitted;
    if (rows.length > remaining) rows.length = remaining;
    this.#emitted += rows.length;
    if (this.#plan.request.keysOnly) {
      for (const row of rows) this.#add(keyOnly(this.#state, this.#plan, row));
      then();
      return;
    }
    if (rows[0]?.record != null) {
      for (const row of rows) this.#add(row.record as Uint8Array);
      then();
      return;
    }
    const add = (records: readonly Uint8Array[]): void => {
      for (let i = 0; i < records.length; i++) this.#add(records[i] as Uint8Array);
      then();
    };
    this.#state.records.fetch(rows, add, this.#emitted >= CACHED_ROWS);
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

  #finish(more: boolean): void {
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
