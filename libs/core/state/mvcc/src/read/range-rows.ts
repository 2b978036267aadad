/**
 * The rows of one range at one revision, as a cursor.
 *
 * `measure` walks the key index once to compute the size of the response, without reading a value.
 * It retains only the first rows. `take` finds the others with a second walk, so the memory of a
 * range in key order does not depend on its size. Any other order needs `sort` in between, which
 * holds about twice the limit of rows, or all of them if there is no limit.
 */
import { type ByteString, type Revision, assert, sortSliced, announcePart } from '@conclave/base';
import { SortTarget } from '@conclave/wire';
import { bytesFieldSize, recordValue } from '../encoding/record.js';
import { RowsField } from '../encoding/response.js';
import { type StoreState, sliceLeaves } from '../state.js';
import {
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
/** The bytes of values that a sort reads at a time. */
const FETCH_BYTES = 256 * 1024;
/** The rows that a second walk finds at a time. */
const REFILL_ROWS = 256;

/** Runs the steps of a sort. Callbacks never run if the read has ended in the meantime. */
export interface SortSteps {
  yieldTo(task: () => void): void;
  fetch(rows: readonly RangeRow[], done: (records: readonly Uint8Array[]) => void): void;
}

export class RangeRows {
  readonly plan: RangePlan;
  /** The field of the response that holds the rows. */
  readonly field: RowsField;
  /** The number of rows that have not been taken. Before `sort`, the number to sort. */
  length = 0;
  /** The size of the rows in the response, and that of the largest. */
  bytes = 0;
  largestBytes = 0;
  hasMore = false;
  readonly #state: StoreState;
  readonly #revision: Revision;
  readonly #sub: number;
  readonly #selection: RangeSelection;
  #measureFrom: ByteString | null;
  /** The rows from `#at` on are next, followed by those that a walk finds from `#refillFrom`. */
  #rows: RangeRow[] = [];
  #at = 0;
  #refillFrom: ByteString | null = null;
  #keyBytes = 0;
  #recordBytes = 0;
  #largestRecordBytes = 0;
  #isSorted = false;

  /** Sees the changes in `revision` before `sub`. The caller must protect them from compaction. */
  constructor(
    state: StoreState,
    plan: RangePlan,
    revision: Revision,
    sub = Infinity,
    field: RowsField = RowsField.kvs,
  ) {
    this.plan = plan;
    this.field = field;
    this.#sub = sub;
    this.#state = state;
    this.#revision = revision;
    this.#selection = new RangeSelection(plan, revision, sub);
    this.#measureFrom = plan.range?.key ?? null;
  }

  /** The number of live keys in the range. */
  get count(): number {
    return this.#selection.count;
  }

  /** The memory of the rows that are retained or refilled, until they are taken. */
  get walkedBytes(): number {
    return this.#rowBytes(Math.max(this.#rows.length, REFILL_ROWS));
  }

  /** Drops the rows that `measure` has retained. A second walk finds them again. */
  forget(): void {
    this.#refillFrom = this.#rows[0]?.key ?? this.#refillFrom;
    this.#rows = [];
  }

  /** The memory that the rows need from `sort` until they are taken. */
  get sortedBytes(): number {
    return this.plan.natural ? 0 : this.#rowBytes(this.#limit);
  }

  /** The memory that `sort` needs in addition. */
  get sortingBytes(): number {
    if (this.plan.natural || this.#isSorted) return 0;
    const rows = 2 * this.#limit;
    const bytes = this.#rowBytes(rows) - this.sortedBytes;
    if (this.plan.target !== SortTarget.VALUE || this.length === 0) return bytes;
    return bytes + Math.min(this.#recordBytes, rows * this.#largestRecordBytes + FETCH_BYTES);
  }

  #rowBytes(rowsMax: number): number {
    const bytes = this.length * ROW_BYTES + this.#keyBytes;
    return this.length <= rowsMax ? bytes : Math.ceil((bytes * rowsMax) / this.length);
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
    announcePart(rows.length * ROW_BYTES);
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
  sort(steps: SortSteps, done: () => void, held: RangeRow[] = []): void {
    const isByValue = this.plan.target === SortTarget.VALUE;
    const added: RangeRow[] = [];
    let bytes = 0;
    while (this.length > 0 && added.length < this.#state.options.rangeSliceRows) {
      const row = bytes < FETCH_BYTES ? this.take() : null;
      if (row === null) break;
      added.push(row);
      if (isByValue) bytes += row.size;
    }
    const sorted = (rows: RangeRow[]): void => {
      this.hasMore ||= rows.length > this.#limit;
      rows.length = Math.min(rows.length, this.#limit);
      if (this.length > 0) return steps.yieldTo(() => this.sort(steps, done, rows));
      this.#rows = rows;
      this.#at = this.bytes = this.largestBytes = this.#keyBytes = 0;
      this.#isSorted = true;
      this.#measureSorted(steps, done);
    };
    steps.fetch(isByValue ? added : [], (records) => {
      records.forEach((record, i) => ((added[i] as RangeRow).value = recordValue(record)));
      held.push(...added);
      if (this.length > 0 && held.length < 2 * this.#limit) {
        return steps.yieldTo(() => this.sort(steps, done, held));
      }
      const cost = (row: RangeRow): number => 1 + (isByValue ? row.size / COMPARE_BYTES : 0);
      sortSliced(held, rowOrder(this.plan), steps, sorted, cost);
    });
  }

  /** Returns the next row, or null if this slice should end because a walk found none. */
  take(): RangeRow | null {
    if (this.#at === this.#rows.length) {
      this.#rows = this.#walk(Math.min(this.length, REFILL_ROWS));
      this.#at = 0;
      if (this.#rows.length === 0) return null;
    }
    const row = this.#rows[this.#at++] as RangeRow;
    // A transaction may have thousands of ranges, so a finished one releases its rows.
    if (--this.length === 0) this.#rows = [];
    return row;
  }

  /** The size of a row in the response. */
  sizeOf(row: RangeRow): number {
    if (!this.plan.request.keysOnly) return bytesFieldSize(row.size);
    return bytesFieldSize(keyOnlySize(row));
  }

  /** Returns the record of a `keys_only` row. */
  keyOnly(row: RangeRow): Uint8Array {
    return keyOnly(this.#state.bodies, row);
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
    this.#largestRecordBytes = Math.max(this.#largestRecordBytes, row.size);
  }

  /** Finds up to `wanted` of the rows that were not retained. */
  #walk(wanted: number): RangeRow[] {
    assert(this.#refillFrom !== null, 'range: the second walk finds every measured row');
    const { index, options } = this.#state;
    const plan = { ...this.plan, limit: 0, collectMax: Number.POSITIVE_INFINITY };
    const selection = new RangeSelection(plan, this.#revision, this.#sub);
    const max = Math.min(Math.max(wanted, REFILL_ROWS), options.rangeSliceRows);
    this.#refillFrom = selection.advance(index, this.#refillFrom, max);
    const rows = selection.take();
    if (rows.length > wanted) {
      this.#refillFrom = (rows[wanted] as RangeRow).key;
      rows.length = wanted;
    }
    return rows;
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
