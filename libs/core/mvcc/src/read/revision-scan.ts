/**
 * Scans stored versions in revision order, one page per event-loop iteration. It reads from the
 * engine up to `engineMain`, and from the overlay after that.
 *
 * The caller must be registered in `reads`, so that compaction does not remove the rows. A batch
 * that finishes during the scan moves the boundary, so each page checks it again.
 */
import type { EngineRow, Revision } from '@conclave/base';
import { failureText } from '../records/record-store.js';
import { rowAfter, versionRowsFrom } from '../encoding/rows.js';
import type { StoreState } from '../state.js';
import { FIRST_PAGE_ROWS, nextPageRows } from './page-size.js';

/** Target page size. A single value may be larger. */
const PAGE_BYTES = 1024 * 1024;
/** Larger pages were measured to be no faster, and overshoot when large rows follow small ones. */
const PAGE_ROWS_MAX = 128;

export class RevisionScan {
  readonly #state: StoreState;
  readonly #hi: Revision;
  readonly #page: (rows: readonly EngineRow[]) => void;
  readonly #end: () => void;
  readonly #epoch: number;
  /** The revision at which the next page starts. `#from` is the exact row key, if there is one. */
  #next: Revision;
  #from: Uint8Array | null = null;
  #rowsMax: number;
  #stopped = false;

  /** Scans versions with lo <= main < hi. Calls `page` for each page and then `end` once. */
  constructor(
    state: StoreState,
    lo: Revision,
    hi: Revision,
    page: (rows: readonly EngineRow[]) => void,
    end: () => void,
  ) {
    this.#state = state;
    this.#next = Math.max(lo, 0);
    this.#hi = hi;
    this.#page = page;
    this.#end = end;
    this.#epoch = state.records.epoch;
    this.#rowsMax = Math.min(FIRST_PAGE_ROWS, state.options.rangeSliceRows);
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
    const from = this.#from ?? versionRowsFrom(this.#next);
    records.engine.scan(from, versionRowsFrom(hi), limit, (failure, rows) => {
      if (this.#epoch !== records.epoch) return;
      if (failure !== null) {
        failed(failureText('scan', failure));
        return;
      }
      const last = rows[rows.length - 1];
      if (rows.length < limit || last === undefined) {
        this.#next = hi;
        this.#from = null;
      } else {
        this.#from = rowAfter(last.key);
        const rowsMax = Math.min(PAGE_ROWS_MAX, this.#state.options.rangeSliceRows);
        this.#rowsMax = nextPageRows(rows, PAGE_BYTES, rowsMax);
      }
      this.#page(rows);
      this.#later();
    });
  }

  /** Reads a page of complete revisions from the overlay. */
  #copy(): void {
    const { overlay } = this.#state.records;
    const rows: EngineRow[] = [];
    while (this.#next < this.#hi && rows.length < this.#state.options.rangeSliceRows) {
      for (const row of overlay.rows(this.#next)) rows.push(row);
      this.#next++;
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
