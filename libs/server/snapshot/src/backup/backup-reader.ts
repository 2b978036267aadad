import { type DiskFailure, EMPTY_BYTES, assert } from '@conclave/base';
import { PAGE_BYTES } from '@conclave/bbolt';
import type { Backup } from './backup.js';
import { LEAF_BYTES } from './backup-format.js';
import { LeafSource } from './leaf-source.js';
import type { Throttle } from '../types.js';

const ABORTED = 'the backup was aborted';

/** Reads the bytes of a prepared backup in chunks, starting at `offset`. */
export class BackupReader {
  readonly #backup: Backup;
  readonly #chunkBytes: number;
  readonly #throttle: Throttle;
  #offset: number;
  #source: LeafSource | null = null;
  /** The unread part of the current leaf, or of a run of other pages. */
  #pages: Uint8Array = EMPTY_BYTES;
  #waiting: ((failure: string | null, bytes: Uint8Array | null) => void) | null = null;
  /** Whether the throttle has yet to resume this reader. */
  #pausing = false;
  #over = false;
  /** Ticks since the last call to `read`. */
  idleTicks = 0;

  constructor(backup: Backup, offset: number, chunkBytes: number, throttle: Throttle) {
    assert(offset >= 0 && offset <= backup.bytesRead, 'the offset has already been read');
    this.#throttle = throttle;
    this.#backup = backup;
    this.#offset = offset;
    this.#chunkBytes = chunkBytes;
    backup.enter();
  }

  get backup(): Backup {
    return this.#backup;
  }

  get bytes(): number {
    return this.#backup.bytes;
  }

  get sha256(): Uint8Array {
    return this.#backup.sha256;
  }

  get offset(): number {
    return this.#offset;
  }

  get over(): boolean {
    return this.#over;
  }

  /**
   * Returns the next chunk, which is immutable, or null at the end. Only one read may be pending.
   */
  read(done: (failure: string | null, bytes: Uint8Array | null) => void): void {
    assert(this.#waiting === null, 'one read at a time');
    this.idleTicks = 0;
    if (this.#over || this.#backup.closed) return done(ABORTED, null);
    if (this.#offset === this.#backup.bytes) return done(null, null);
    this.#waiting = done;
    this.#pump();
  }

  /** Must be called exactly once. A pending read does not complete. */
  close(): void {
    assert(!this.#over, 'a reader is closed once');
    this.#over = true;
    this.#waiting = null;
    if (this.#source === null) this.#backup.leave();
    else this.#source.close(() => this.#backup.leave());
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
      const fixed = this.#backup.fixed(this.#offset, LEAF_BYTES);
      if (fixed !== null) {
        this.#pages = fixed;
        this.#pause(fixed.length);
        continue;
      }
      this.#source ??= this.#open();
      const leaf = this.#source.next();
      if (leaf === 'wait') return;
      const error = leaf === 'end' ? this.#backup.finish() : this.#backup.recordLeaf(leaf);
      if (error !== null) return this.#fail(error);
      if (leaf === 'end') continue;
      // A resumed reader starts at a mark, and skips the bytes before its offset.
      const begun = this.#offset - leaf.page * PAGE_BYTES;
      this.#pages = leaf.data.subarray(Math.min(begun, leaf.data.length));
      this.#pause(leaf.data.length);
    }
  }

  #deliver(bytes: Uint8Array): void {
    const done = this.#waiting as (failure: string | null, bytes: Uint8Array | null) => void;
    this.#backup.hashBytes(this.#offset, bytes);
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
      if (!isSynchronous && !this.#over) this.#pump();
    });
    isSynchronous = false;
  }

  #open(): LeafSource {
    const { snapshot, sections } = this.#backup;
    const from = this.#backup.markAt(this.#offset);
    return new LeafSource(snapshot, sections, from, (failure) => this.#onRows(failure));
  }

  #onRows(failure: DiskFailure | null): void {
    if (this.#over) return;
    if (failure === null) this.#pump();
    else this.#fail(`${failure.code}: ${failure.message}`);
  }
}
