import type { DiskFailure, EngineRow, EngineSnapshot } from '@conclave/base';
import { assert } from '@conclave/base';
import { SCAN_ROWS_FIRST, keyAfter, nextScanRows } from './row-stream.js';

/**
 * Iterates over the rows [lo, hi) of an engine snapshot. It reads slices of about `sliceBytes`, one
 * slice ahead of the consumer.
 */
export class RowScan {
  readonly #snapshot: Pick<EngineSnapshot, 'scan'>;
  readonly #hi: Uint8Array | null;
  readonly #sliceBytes: number;
  /** Called when rows arrive after `peek` returned `wait`. */
  readonly #onRows: (failure: DiskFailure | null) => void;
  #rows: readonly EngineRow[] = [];
  #at = 0;
  #from: Uint8Array;
  #sliceRows = SCAN_ROWS_FIRST;
  #scanning = false;
  /** Whether `peek` returned `wait` and no rows have arrived since. */
  #waiting = false;
  /** The slice after `#rows`, once it has been read. */
  #ahead: readonly EngineRow[] | null = null;
  /** Whether all rows have been read. */
  #exhausted = false;
  /** Set by `close`. Called once no scan is in flight. */
  #onIdle: (() => void) | null = null;

  constructor(
    snapshot: Pick<EngineSnapshot, 'scan'>,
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

  /** Returns the next row without consuming it. */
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

  /** Stops reading. `idle` is called once no scan is in flight and the snapshot may be released. */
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
      if (last !== undefined) this.#from = keyAfter(last);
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
