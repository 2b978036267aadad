/** The two ways to read a backup: as the bytes of an etcd snapshot, and as raw rows. */
import { type DiskFailure, EMPTY_BYTES, type EngineRow, assert } from '@conclave/base';
import { PAGE_BYTES } from '@conclave/bbolt';
import { type Backup, LeafSource } from './backup.js';
import { LEAF_BYTES } from './backup-format.js';
import type { Throttle } from '../types.js';
import { RowScan, encodeRows, sizeOfRow } from '../rows/row-stream.js';

const ABORTED = 'the backup was aborted';

export type ReadDone = (failure: string | null, bytes: Uint8Array | null) => void;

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
    const rows = this.#pending.splice(0);
    this.#bytes = 0;
    if (rows.length === 0) return this.#finish(null, null);
    const chunk = encodeRows(rows);
    this.rows += rows.length;
    const done = this.#waiting;
    this.#throttle(chunk.length, () => {
      if (this.#waiting === done) this.#finish(null, chunk);
    });
  }

  #finish(failure: string | null, chunk: Uint8Array | null): void {
    const done = this.#waiting;
    this.#waiting = null;
    done?.(failure, chunk);
  }
}

/** Reads the bytes of a prepared backup in chunks, starting at `offset`. */
export class BackupReader {
  readonly backup: Backup;
  readonly #chunkBytes: number;
  readonly #throttle: Throttle;
  #offset: number;
  #source: LeafSource | null = null;
  /** The unread part of the current leaf, or of a run of other pages. */
  #pages: Uint8Array = EMPTY_BYTES;
  #waiting: ReadDone | null = null;
  /** Whether the throttle has yet to resume this reader. */
  #pausing = false;
  over = false;
  /** Ticks since the last call to `read`. */
  idleTicks = 0;

  constructor(backup: Backup, offset: number, chunkBytes: number, throttle: Throttle) {
    assert(offset >= 0 && offset <= backup.bytesRead, 'the offset has already been read');
    this.#throttle = throttle;
    this.backup = backup;
    this.#offset = offset;
    this.#chunkBytes = chunkBytes;
    backup.enter();
  }

  get bytes(): number {
    return this.backup.bytes;
  }

  get sha256(): Uint8Array {
    return this.backup.sha256;
  }

  get offset(): number {
    return this.#offset;
  }

  /**
   * Returns the next chunk, which is immutable, or null at the end. Only one read may be pending.
   */
  read(done: ReadDone): void {
    assert(this.#waiting === null, 'one read at a time');
    this.idleTicks = 0;
    if (this.over || this.backup.closed) return done(ABORTED, null);
    if (this.#offset === this.backup.bytes) return done(null, null);
    this.#waiting = done;
    this.#pump();
  }

  /** Must be called exactly once. A pending read does not complete. */
  close(): void {
    assert(!this.over, 'a reader is closed once');
    this.over = true;
    this.#waiting = null;
    if (this.#source === null) this.backup.leave();
    else this.#source.close(() => this.backup.leave());
  }

  /** Closes the reader and fails a pending read. */
  abort(): void {
    const waiting = this.#waiting;
    this.close();
    waiting?.(ABORTED, null);
  }

  #pump(): void {
    while (this.#waiting !== null) {
      if (this.#pages.length > 0) {
        const chunk = this.#pages.subarray(0, this.#chunkBytes);
        this.#pages = this.#pages.subarray(chunk.length);
        return this.#deliver(chunk);
      }
      if (this.#pausing) return;
      const fixed = this.backup.fixed(this.#offset, LEAF_BYTES);
      if (fixed !== null) {
        this.#pages = fixed;
        this.#pause(fixed.length);
        continue;
      }
      this.#source ??= this.#open();
      const leaf = this.#source.next();
      if (leaf === 'wait') return;
      const error = leaf === 'end' ? this.backup.finish() : this.backup.recordLeaf(leaf);
      if (error !== null) return this.#fail(error);
      if (leaf === 'end') continue;
      // A resumed reader starts at a mark, and skips the bytes before its offset.
      const begun = this.#offset - leaf.page * PAGE_BYTES;
      this.#pages = leaf.data.subarray(Math.min(begun, leaf.data.length));
      this.#pause(leaf.data.length);
    }
  }

  #deliver(bytes: Uint8Array): void {
    const done = this.#waiting as ReadDone;
    this.backup.hashBytes(this.#offset, bytes);
    this.#offset += bytes.length;
    this.#waiting = null;
    done(null, bytes);
  }

  #fail(text: string): void {
    const done = this.#waiting;
    this.#waiting = null;
    done?.(text, null);
  }

  #pause(bytes: number): void {
    let isSynchronous = true;
    this.#pausing = true;
    this.#throttle(bytes, () => {
      this.#pausing = false;
      if (!isSynchronous && !this.over) this.#pump();
    });
    isSynchronous = false;
  }

  #open(): LeafSource {
    const { snapshot, sections } = this.backup;
    const from = this.backup.markAt(this.#offset);
    return new LeafSource(snapshot, sections, from, (failure) => this.#onRows(failure));
  }

  #onRows(failure: DiskFailure | null): void {
    if (this.over) return;
    if (failure === null) this.#pump();
    else this.#fail(`${failure.code}: ${failure.message}`);
  }
}
