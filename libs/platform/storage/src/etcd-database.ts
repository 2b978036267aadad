/**
 * An etcd's database on the disk, opened to be read: a snapshot, or `member/snap/db` of a member that
 * does not run. Refusals name the file. Its pages are judged where they are read; the SHA-256 that a
 * snapshot ends with by `compareSum`.
 */
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { promisify } from 'node:util';
import { type EngineRow, toByteString } from '@conclave/base';
import {
  BoltFile,
  type BoltResult,
  META_MAGIC,
  PAGE_HEAD_BYTES,
  SNAPSHOT_BLOCK_BYTES,
  SNAPSHOT_SHA_BYTES,
  decodeKeyRevision,
  decodeNumber,
  pageSizes,
} from '@conclave/bbolt';

const read = promisify(fs.read);
const READ_BYTES = 1024 * 1024;
/** At a time: a member that compares a backup serves clients in between. */
const HASH_BYTES = 128 * 1024;

export type Progress = (bytes: number, of: number) => void;

export class EtcdDatabase {
  readonly path: string;
  readonly #fd: number;
  readonly #bolt: BoltFile;
  readonly #size: number;
  #read = 0;

  private constructor(file: string, fd: number, size: number) {
    this.path = file;
    this.#fd = fd;
    this.#size = size;
    this.#bolt = this.#must(BoltFile.open({ length: size, read: (at, n) => this.#readAt(at, n) }));
  }

  /** Whether a file is one by its first bytes: it may be damaged all the same. */
  static is(file: string): boolean {
    const bytes = Buffer.alloc(4);
    const fd = fs.openSync(file, 'r');
    try {
      // The second page has the number, too, if the first is damaged; pages are of several sizes.
      return [0, ...pageSizes()].some((page) => {
        fs.readSync(fd, bytes, 0, bytes.length, page + PAGE_HEAD_BYTES);
        return bytes.readUInt32LE() === META_MAGIC;
      });
    } finally {
      fs.closeSync(fd);
    }
  }

  /** Throws an Error for the operator. `lock`: of a file that an etcd may have in use; throws as well. */
  static open(file: string, lock: (file: string, fd: number) => void): EtcdDatabase {
    const fd = fs.openSync(file, 'r');
    try {
      lock(file, fd);
      return new EtcdDatabase(file, fd, fs.fstatSync(fd).size);
    } catch (error) {
      fs.closeSync(fd);
      throw error;
    }
  }

  /** Of the pages in use: what etcd calls its size. */
  get bytes(): number {
    return this.#bolt.length;
  }

  /** Sorted. */
  get buckets(): readonly string[] {
    return [...this.#bolt.buckets.keys()];
  }

  /** Whether it is as a Conclave wrote it: see `isAsWritten` of `BoltFile`. */
  get isAsWritten(): boolean {
    return this.#bolt.isAsWritten;
  }

  /** Whether a SHA-256 follows the pages: it does in a snapshot. */
  get hasSum(): boolean {
    return this.#size % SNAPSHOT_BLOCK_BYTES === SNAPSHOT_SHA_BYTES;
  }

  close(): void {
    fs.closeSync(this.#fd);
  }

  /** Compares the SHA-256 behind the pages with theirs, and answers it. */
  async compareSum(onProgress: Progress): Promise<Buffer> {
    if (!this.hasSum) {
      throw this.refusal(
        'the SHA-256 checksum is missing: the file is truncated or is a copy of member/snap/db; ' +
          'for a copy, pass --skip-hash-check',
      );
    }
    const length = this.#size - SNAPSHOT_SHA_BYTES;
    const sha = createHash('sha256');
    for (let at = 0; at < length; at += READ_BYTES) {
      const piece = await this.#readLater(at, Math.min(READ_BYTES, length - at));
      for (let lo = 0; lo < piece.length; lo += HASH_BYTES) {
        sha.update(piece.subarray(lo, lo + HASH_BYTES));
        await turn();
      }
      onProgress(at, length);
    }
    const digest = sha.digest();
    if (!digest.equals(this.#readAt(length, SNAPSHOT_SHA_BYTES))) {
      throw this.refusal('SHA-256 checksum mismatch: the file is corrupt');
    }
    return digest;
  }

  /** The rows of a bucket in order, some at a time; none of one that is not there. */
  async *rows(
    bucket: string,
    onProgress: Progress = () => undefined,
  ): AsyncGenerator<readonly EngineRow[]> {
    const cursor = this.#bolt.rows(bucket);
    this.#read = 0;
    for (;;) {
      const rows = this.#must(cursor.next());
      if (rows.length === 0) return;
      yield rows;
      onProgress(Math.min(this.#read, this.bytes), this.bytes);
      await turn();
    }
  }

  /** The value of one row of a small bucket; null: it is not there. */
  async value(bucket: string, key: string): Promise<Uint8Array | null> {
    for await (const rows of this.rows(bucket)) {
      const row = rows.find((one) => toByteString(one.key) === key);
      if (row !== undefined) return row.value;
    }
    return null;
  }

  /** A number in `meta` or `auth`; 0: it is not there. */
  async number(bucket: string, key: string): Promise<number> {
    const value = await this.value(bucket, key);
    const number = value === null ? 0 : decodeNumber(value);
    if (number === null) throw this.refusal(`${key} is not a valid number`);
    return number;
  }

  /** A compacted revision in `meta`; -1: there was no compaction. */
  async compacted(key: string): Promise<number> {
    const value = await this.value('meta', key);
    if (value === null) return -1;
    const revision = decodeKeyRevision(value);
    if (revision === null) throw this.refusal(`${key} is not a valid revision`);
    return revision.main;
  }

  refusal(text: string): Error {
    return new Error(`cannot use ${this.path}: ${text}`);
  }

  #must<T>(result: BoltResult<T>): T {
    if (!result.ok) throw this.refusal(result.text);
    return result.value;
  }

  /** `#readAt` on a thread: a member that compares serves meanwhile. */
  async #readLater(at: number, length: number): Promise<Buffer> {
    const bytes = Buffer.allocUnsafe(length);
    for (let filled = 0; filled < length;) {
      const { bytesRead } = await read(this.#fd, bytes, filled, length - filled, at + filled);
      if (bytesRead === 0) throw this.refusal('the file was truncated while it was being read');
      filled += bytesRead;
    }
    return bytes;
  }

  /** A buffer of its own each time: rows are views into it. */
  #readAt(at: number, length: number): Buffer {
    const bytes = Buffer.allocUnsafeSlow(length);
    for (let filled = 0; filled < length;) {
      const n = fs.readSync(this.#fd, bytes, filled, length - filled, at + filled);
      if (n === 0) throw this.refusal('the file was truncated while it was being read');
      filled += n;
    }
    this.#read += length;
    return bytes;
  }
}

/** Others get their turn. */
function turn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
