/**
 * Scans stored versions in revision order, one page per event-loop iteration. It reads from the
 * engine up to `engineMain`, and from the overlay after that.
 *
 * The caller must be registered in `reads`, so that compaction does not remove the rows. A batch
 * that finishes during the scan moves the boundary, so each page checks it again.
 */
import type { EngineRow, Revision } from '@conclave/base';
import { failureText } from '../records/record-store.js';
import { rowMain, rowSub, versionRow, versionRowsFrom } from '../encoding/rows.js';
import type { StoreState } from '../state.js';
import { FIRST_PAGE_ROWS, nextPageRows } from './page-size.js';

/** Target page size. A single value may be larger. */
const PAGE_BYTES = 1024 * 1024;
/** Larger pages were measured to be no faster, and overshoot when large rows follow small ones. */
const PAGE_ROWS_MAX = 128;
/** Each page waits for several event-loop iterations, which are long on an overloaded member. */
const URGENT_PAGE_FACTOR = 4;

export class RevisionScan {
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
    const { records, failed } = this.#state;
    const hi = Math.min(this.#hi, records.overlay.engineMain + 1);
    const limit = this.#rowsMax;
    const from = versionRow(this.#next, this.#sub, false);
    records.engine.scan(from, versionRowsFrom(hi), limit, (failure, rows) => {
      if (this.#epoch !== records.epoch) return;
      if (failure !== null) {
        failed(failureText('scan', failure));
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
