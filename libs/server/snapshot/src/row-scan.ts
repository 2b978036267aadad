import type { DiskFailure, EngineRow, EngineSnapshot } from '@conclave/base';
import { assert } from '@conclave/base';
import { SCAN_ROWS_FIRST, keyBehind, nextScanRows } from './row-stream.js';

/**
 * The rows of [lo, hi) of an engine snapshot, one after the other. They are read in slices of about
 * `sliceBytes`, one in flight: while the rows of one are used, the next are read.
 */
export class RowScan {
  readonly #snapshot: EngineSnapshot;
  readonly #hi: Uint8Array | null;
  readonly #sliceBytes: number;
  /** Called when rows came after `peek` answered `wait`. */
  readonly #onRows: (failure: DiskFailure | null) => void;
  #rows: readonly EngineRow[] = [];
  #at = 0;
  #from: Uint8Array;
  #sliceRows = SCAN_ROWS_FIRST;
  #scanning = false;
  /** `peek` answered `wait`, and the rows have not come since. */
  #waiting = false;
  /** The slice behind `#rows`, once it was read. */
  #ahead: readonly EngineRow[] | null = null;
  /** No rows behind those that were read. */
  #exhausted = false;
  /** Set by `close`: what to call once no scan is in flight. */
  #onIdle: (() => void) | null = null;

  constructor(
    snapshot: EngineSnapshot,
    lo: Uint8Array,
    hi: Uint8Array | null,
    sliceBytes: number,
    onRows: (failure: DiskFailure | null) => void,
  ) {
    this.#snapshot = snapshot;
    this.#from = lo;
    this.#hi = hi;
    this.#sliceBytes = sliceBytes;
    this.#onRows = onRows;
  }

  /** The next row, which stays the next until `skip`. */
  peek(): EngineRow | 'wait' | 'end' {
    for (;;) {
      const row = this.#rows[this.#at];
      if (row !== undefined) return row;
      if (this.#ahead !== null) {
        this.#take(this.#ahead);
        continue;
      }
      if (this.#exhausted) return 'end';
      this.#waiting = true;
      this.#scan();
      return 'wait';
    }
  }

  skip(): void {
    this.#at++;
  }

  /** No more rows. `idle` is called once no scan is in flight: then the snapshot may be released. */
  close(idle: () => void): void {
    assert(this.#onIdle === null, 'a scan is closed once');
    this.#onIdle = idle;
    if (!this.#scanning) idle();
  }

  #scan(): void {
    if (this.#scanning || this.#exhausted) return;
    this.#scanning = true;
    const limit = this.#sliceRows;
    this.#snapshot.scan(this.#from, this.#hi, limit, (failure, rows) => {
      this.#scanning = false;
      if (this.#onIdle !== null) return this.#onIdle();
      if (failure !== null) return this.#onRows(failure);
      this.#exhausted = rows.length < limit;
      const last = rows[rows.length - 1];
      if (last !== undefined) this.#from = keyBehind(last);
      this.#sliceRows = nextScanRows(rows, limit, this.#sliceBytes);
      this.#ahead = rows;
      if (!this.#waiting) return;
      this.#waiting = false;
      this.#onRows(null);
    });
  }

  #take(rows: readonly EngineRow[]): void {
    this.#rows = rows;
    this.#at = 0;
    this.#ahead = null;
    this.#scan();
  }
}
