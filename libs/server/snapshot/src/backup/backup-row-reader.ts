import { type DiskFailure, type EngineRow, assert } from '@conclave/base';
import type { Backup } from './backup.js';
import { RowScan } from '../rows/row-scan.js';
import { sizeOfRow, writeRow } from '../rows/row-stream.js';
import type { Throttle } from '../types.js';

const ABORTED = 'the backup was aborted';

type ReadDone = (failure: string | null, bytes: Uint8Array | null) => void;

/** Reads every row of a backup's engine snapshot as a row stream, in chunks of complete rows. */
export class BackupRowReader {
  readonly backup: Backup;
  /** The number of rows that were read. */
  rows = 0;
  over = false;
  /** Ticks since the last call to `read`. */
  idleTicks = 0;
  readonly #chunkBytes: number;
  readonly #throttle: Throttle;
  readonly #scan: RowScan;
  /** The rows of the next chunk, and their encoded size. */
  readonly #pending: EngineRow[] = [];
  #bytes = 0;
  #waiting: ReadDone | null = null;

  constructor(backup: Backup, chunkBytes: number, throttle: Throttle) {
    this.backup = backup;
    this.#chunkBytes = chunkBytes;
    this.#throttle = throttle;
    const onRows = (failure: DiskFailure | null): void =>
      failure === null ? this.#pump() : this.#finish(`${failure.code}: ${failure.message}`, null);
    this.#scan = new RowScan(backup.snapshot, Uint8Array.of(0), null, chunkBytes, onRows);
    backup.enter();
  }

  /** Returns the next chunk, or null at the end. Only one read may be pending. */
  read(done: ReadDone): void {
    assert(this.#waiting === null, 'one read at a time');
    this.idleTicks = 0;
    if (this.over) return done(ABORTED, null);
    this.#waiting = done;
    this.#pump();
  }

  /** Must be called exactly once. A pending read does not complete. */
  close(): void {
    this.over = true;
    this.#waiting = null;
    this.#scan.close(() => this.backup.leave());
  }

  /** Closes the reader and fails a pending read. */
  abort(): void {
    const waiting = this.#waiting;
    this.close();
    waiting?.(ABORTED, null);
  }

  /** Returns a chunk only when it is full or the last, so the scan waits only while a read does. */
  #pump(): void {
    while (this.#bytes < this.#chunkBytes) {
      const row = this.#scan.peek();
      if (row === 'wait') return;
      if (row === 'end') break;
      this.#scan.skip();
      this.#pending.push(row);
      this.#bytes += sizeOfRow(row);
    }
    const [rows, bytes] = [this.#pending.splice(0), this.#bytes];
    this.#bytes = 0;
    if (rows.length === 0) return this.#finish(null, null);
    const chunk = new Uint8Array(bytes);
    let at = 0;
    for (const row of rows) at = writeRow(row, chunk, at);
    this.rows += rows.length;
    const done = this.#waiting;
    this.#throttle(bytes, () => {
      if (this.#waiting === done) this.#finish(null, chunk);
    });
  }

  #finish(failure: string | null, chunk: Uint8Array | null): void {
    const done = this.#waiting;
    this.#waiting = null;
    done?.(failure, chunk);
  }
}
