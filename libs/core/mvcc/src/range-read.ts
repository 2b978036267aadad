/**
 * A Range answered in slices: at most `rangeSliceRows` rows a turn, fewer if they are large, all at one
 * revision. A body of many bytes stays in pieces (long-body.ts).
 *
 * In key order rows are fetched as the walk finds them; with a sort, all are collected first. The
 * revision is fixed at the beginning; later writes are newer, and physical compaction above
 * it waits for the read (see reads.ts).
 */
import { EMPTY_BYTES, type Revision, sortSliced } from '@conclave/base';
import { SortTarget } from '@conclave/wire';
import { type RangePlan, type Row, Selection, keyOnly, rowOrder } from './range-plan.js';
import type { Read } from './reads.js';
import { recordValue } from './record.js';
import { LongBody } from './long-body.js';
import { rangeBody } from './response.js';
import type { State } from './state.js';
import type { MvccErrorCode, RangeResult } from './types.js';

/** From here on a body is left in pieces, for who takes one so. */
const LONG_BYTES = 64 * 1024;

/** Rows of one answer that go into the cache of records; the rest is kept apart. */
const CACHED_ROWS = 10_000;

/** Keys only counted cost less than keys fetched. */
const COUNT_FACTOR = 16;

/** The revision a range reads at, or why it cannot; `begin` is the current one. */
export function readRevision(state: State, asked: Revision): Revision | MvccErrorCode {
  if (asked > state.revision) return 'future-revision';
  const revision = asked <= 0 ? state.revision : asked;
  return revision < state.compactRevision ? 'compacted' : revision;
}

/** A single key whose record is in memory, or that is not there. False: not so easy. */
export function rangeNow(
  state: State,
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
    done({
      ok: true,
      revision: state.revision,
      body: rangeBody(state.bodies, 0, [], false, 0),
      count: 0,
    });
    return true;
  }
  const kvs: Uint8Array[] = [];
  if (!request.countOnly) {
    const record = state.records.peek(history.mainAt(at), history.subAt(at));
    if (record === null) return false;
    kvs.push(record);
  }
  const body = rangeBody(state.bodies, 0, kvs, false, 1);
  if (revision === state.revision && !request.countOnly) state.answers.keep(request.key, body);
  done({ ok: true, revision: state.revision, body, count: 1 });
  return true;
}

export class RangeRead implements Read {
  floor: Revision = 0;
  /** Set before the beginning: whoever asks takes a body in pieces. */
  takesLong = false;
  readonly #state: State;
  readonly #plan: RangePlan;
  readonly #headerRevision: Revision;
  readonly #fixed: Revision | null;
  readonly #done: (result: RangeResult) => void;
  #epoch = 0;
  #revision: Revision = 0;
  #selection: Selection;
  /** The rows of the answer, as long as they are few bytes; then they go into `#long`. */
  #kvs: Uint8Array[] = [];
  #bytes = 0;
  #long: LongBody | null = null;
  /** Of both. */
  #emitted = 0;

  /**
   * `fixed`: read at this revision, which the caller holds, whatever the request says.
   * `headerRevision`: as for `rangeBody`.
   */
  constructor(
    state: State,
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
    this.#selection = new Selection(plan, 0);
  }

  restart(): void {
    const state = this.#state;
    this.#epoch = state.records.epoch;
    this.#kvs = [];
    this.#bytes = 0;
    this.#long = null;
    this.#emitted = 0;
    const revision = this.#fixed ?? readRevision(state, this.#plan.request.revision);
    if (typeof revision === 'string') {
      this.#done({ ok: false, code: revision });
      return;
    }
    this.floor = revision;
    this.#revision = state.revision;
    this.#selection = new Selection(this.#plan, revision);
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

  /** The walk ended for now; `next` is where it goes on. */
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

  /** Of one turn; those without their values are all alike. */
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

  /** Reads the values of all rows, to sort by them. */
  #values(rows: Row[], from: number): void {
    const slice = rows.slice(from, from + this.#sliceRows);
    this.#state.records.fetch(slice, (records) => {
      for (let i = 0; i < slice.length; i++) {
        const row = slice[i] as Row;
        row.record = records[i] as Uint8Array;
        row.value = recordValue(row.record);
      }
      const next = from + slice.length;
      if (next >= rows.length) this.#sort(rows);
      else this.#later(() => this.#values(rows, next));
    });
  }

  #sort(rows: Row[]): void {
    const epoch = this.#epoch;
    sortSliced(rows, rowOrder(this.#plan), this.#state.scheduler, (sorted) => {
      if (epoch !== this.#state.records.epoch) return;
      const more = sorted.length > this.#limit;
      if (more) sorted.length = this.#limit;
      this.#emitFrom(sorted, 0, more);
    });
  }

  #emitFrom(rows: Row[], from: number, more: boolean): void {
    const slice = rows.slice(from, from + this.#sliceRows);
    this.#emit(slice, () => {
      const next = from + slice.length;
      if (next >= rows.length) this.#finish(more);
      else this.#later(() => this.#emitFrom(rows, next, more));
    });
  }

  /** Adds rows to the answer, up to the limit. */
  #emit(rows: Row[], then: () => void): void {
    const room = this.#limit - this.#emitted;
    if (rows.length > room) rows.length = room;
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
    if (this.#long !== null) return this.#long.add(record);
    this.#kvs.push(record);
    this.#bytes += record.length;
    if (!this.takesLong || this.#bytes < LONG_BYTES) return;
    this.#long = new LongBody();
    for (const one of this.#kvs) this.#long.add(one);
    this.#kvs = [];
  }

  #later(task: () => void): void {
    const epoch = this.#epoch;
    this.#state.scheduler.yieldTo(() => {
      if (epoch === this.#state.records.epoch) task();
    });
  }

  #finish(more: boolean): void {
    this.#state.reads.remove(this);
    const count = this.#selection.count;
    const revision = this.#revision;
    const long = this.#long?.finish(more, count);
    if (long !== undefined) {
      return this.#done({ ok: true, revision, body: EMPTY_BYTES, count, long });
    }
    const body = rangeBody(this.#state.bodies, this.#headerRevision, this.#kvs, more, count);
    this.#done({ ok: true, revision, body, count });
  }
}
