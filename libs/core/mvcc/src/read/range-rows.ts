/**
 * The rows of one range at one revision, as a cursor.
 *
 * `measure` walks the key index once to compute the size of the response, without reading a value.
 * It retains only the first rows. `take` finds the others with a second walk, so the memory of a
 * range in key order does not depend on its size. Any other order needs `sort` in between.
 */
import { type ByteString, EMPTY_BYTES, type Revision, assert, sortSliced } from '@conclave/base';
import { SortTarget } from '@conclave/wire';
import { recordValue } from '../encoding/record.js';
import { bytesFieldSize } from '../encoding/varint.js';
import { type StoreState, sliceLeaves } from '../state.js';
import {
  type KeyOnlyFormat,
  type RangePlan,
  type RangeRow,
  RangeSelection,
  keyOnly,
  keyOnlySize,
  rowOrder,
} from './range-plan.js';

/** The estimated memory of a `RangeRow` during a sort, without its key. */
const ROW_BYTES = 128;
/** Comparing this many bytes of two values costs as much as comparing two revisions. */
const COMPARE_BYTES = 32;
/** The rows that a second walk finds at a time. */
const REFILL_ROWS = 256;

/** Runs the steps of a sort. Callbacks never run if the read has ended in the meantime. */
export interface SortSteps {
  yieldTo(task: () => void): void;
  fetch(rows: readonly RangeRow[], done: (records: readonly Uint8Array[]) => void): void;
}

export class RangeRows {
  readonly plan: RangePlan;
  /** The number of rows that have not been taken. Before `sort`, the number to sort. */
  length = 0;
  /** The size of the rows in the response, and that of the largest. */
  bytes = 0;
  largestBytes = 0;
  hasMore = false;
  readonly #state: StoreState;
  readonly #revision: Revision;
  /** Fixed at the start, because it affects the size of the response. */
  readonly #format: KeyOnlyFormat;
  readonly #selection: RangeSelection;
  #measureFrom: ByteString | null;
  /** The rows from `#at` on are next, followed by those that a walk finds from `#refillFrom`. */
  #rows: RangeRow[] = [];
  #at = 0;
  #refillFrom: ByteString | null = null;
  #keyBytes = 0;
  #recordBytes = 0;
  #isSorted = false;

  /** The caller must protect `revision` from compaction. */
  constructor(state: StoreState, plan: RangePlan, revision: Revision) {
    this.plan = plan;
    this.#state = state;
    this.#revision = revision;
    this.#format = { bodies: state.bodies, etcd37Responses: state.etcd37Responses };
    this.#selection = new RangeSelection(plan, revision);
    this.#measureFrom = plan.range?.key ?? null;
  }

  /** The number of live keys in the range. */
  get count(): number {
    return this.#selection.count;
  }

  /** The memory that the rows need from `sort` until they are taken. */
  get sortedBytes(): number {
    return this.plan.natural ? 0 : this.length * ROW_BYTES + this.#keyBytes;
  }

  /** The memory that `sort` needs in addition. */
  get sortingBytes(): number {
    return this.plan.target === SortTarget.VALUE && !this.#isSorted ? this.#recordBytes : 0;
  }

  /** Measures one slice, retaining at most `retainMax` rows in total. Returns true when done. */
  measure(retainMax: number): boolean {
    if (this.#measureFrom === null) return true;
    const { index, options } = this.#state;
    const selection = this.#selection;
    const { plan } = this;
    const max = options.rangeSliceRows;
    this.#measureFrom = selection.advance(index, this.#measureFrom, max, sliceLeaves(options));
    const isDone = this.#measureFrom === null;
    // The selection discards all but the last rows of such a range, which saves the second walk.
    if (!isDone && selection.keepsLastRows && plan.limit <= max) return false;
    const rows = selection.take();
    for (const row of rows) {
      if (plan.natural && this.length === this.#limit) {
        this.hasMore = true;
        break;
      }
      this.#add(row);
      if (this.#refillFrom !== null) continue;
      if (this.#rows.length < retainMax) this.#rows.push(row);
      else this.#refillFrom = row.key;
    }
    return isDone;
  }

  /** Sorts the measured rows, applies the limit and corrects the sizes. */
  sort(steps: SortSteps, done: () => void): void {
    if (this.#rows.length < this.length) {
      this.#rows.push(...this.#walk(this.length - this.#rows.length));
      return steps.yieldTo(() => this.sort(steps, done));
    }
    const isByValue = this.plan.target === SortTarget.VALUE;
    const sorted = (rows: RangeRow[]): void => {
      this.hasMore = rows.length > this.#limit;
      if (this.hasMore) rows.length = this.#limit;
      this.#rows = rows;
      this.length = this.bytes = this.largestBytes = this.#keyBytes = 0;
      this.#isSorted = true;
      this.#measureSorted(steps, done);
    };
    const order = rowOrder(this.plan);
    if (!isByValue) return sortSliced(this.#rows, order, steps, sorted);
    const cost = (row: RangeRow): number => 1 + row.size / COMPARE_BYTES;
    this.#fetchValues(0, steps, () => sortSliced(this.#rows, order, steps, sorted, cost));
  }

  /** Returns the next row, or null if this slice should end because a walk found none. */
  take(): RangeRow | null {
    if (this.#at === this.#rows.length) {
      this.#rows = this.#walk(Math.min(this.length, REFILL_ROWS));
      this.#at = 0;
      if (this.#rows.length === 0) return null;
    }
    this.length--;
    return this.#rows[this.#at++] as RangeRow;
  }

  /** The size of a row in the response. */
  sizeOf(row: RangeRow): number {
    if (!this.plan.request.keysOnly) return bytesFieldSize(row.size);
    return bytesFieldSize(keyOnlySize(this.#format, this.plan, row));
  }

  /** Returns the record of a `keys_only` row. */
  keyOnly(row: RangeRow): Uint8Array {
    return keyOnly(this.#format, this.plan, row);
  }

  get #limit(): number {
    return this.plan.limit === 0 ? Number.POSITIVE_INFINITY : this.plan.limit;
  }

  #add(row: RangeRow): void {
    const bytes = this.sizeOf(row);
    this.length++;
    this.bytes += bytes;
    this.largestBytes = Math.max(this.largestBytes, bytes);
    this.#keyBytes += row.key.length;
    this.#recordBytes += row.size;
  }

  /** Finds up to `wanted` of the rows that were not retained. */
  #walk(wanted: number): RangeRow[] {
    assert(this.#refillFrom !== null, 'range: the second walk finds every measured row');
    const { index, options } = this.#state;
    const plan = { ...this.plan, limit: 0, collectMax: Number.POSITIVE_INFINITY };
    const selection = new RangeSelection(plan, this.#revision);
    const max = Math.min(Math.max(wanted, REFILL_ROWS), options.rangeSliceRows);
    this.#refillFrom = selection.advance(index, this.#refillFrom, max);
    const rows = selection.take();
    if (rows.length > wanted) {
      this.#refillFrom = (rows[wanted] as RangeRow).key;
      rows.length = wanted;
    }
    return rows;
  }

  #fetchValues(from: number, steps: SortSteps, done: () => void): void {
    const { options, records } = this.#state;
    const rows = this.#rows.slice(from, from + Math.min(options.rangeSliceRows, records.sliceRows));
    steps.fetch(rows, (found) => {
      rows.forEach((row, i) => (row.value = recordValue(found[i] ?? EMPTY_BYTES)));
      const next = from + rows.length;
      if (next === this.#rows.length) done();
      else steps.yieldTo(() => this.#fetchValues(next, steps, done));
    });
  }

  /** Also releases the values, which are read again at the reader's speed. */
  #measureSorted(steps: SortSteps, done: () => void): void {
    const end = Math.min(this.#rows.length, this.length + 8 * this.#state.options.rangeSliceRows);
    while (this.length < end) {
      const row = this.#rows[this.length] as RangeRow;
      row.value = null;
      this.#add(row);
    }
    if (end === this.#rows.length) done();
    else steps.yieldTo(() => this.#measureSorted(steps, done));
  }
}
