/**
 * Reads an etcd database file: a snapshot, or the `member/snap/db` of a stopped member. Pages are
 * validated as they are read, and `verifyChecksum` checks a snapshot's trailing SHA-256.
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
import { setImmediate as yieldToEventLoop } from 'node:timers/promises';

const read = promisify(fs.read);
const READ_BYTES = 1024 * 1024;
/** Bytes hashed per event-loop iteration, so that a member keeps serving while it verifies. */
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

  /** Reports whether the file has bbolt's magic number. It may still be corrupt. */
  static is(file: string): boolean {
    const bytes = Buffer.alloc(4);
    const fd = fs.openSync(file, 'r');
    try {
      // Also try the second meta page, at each possible page size, in case the first is corrupt.
      return [0, ...pageSizes()].some((page) => {
        fs.readSync(fd, bytes, 0, bytes.length, page + PAGE_HEAD_BYTES);
        return bytes.readUInt32LE() === META_MAGIC;
      });
    } finally {
      fs.closeSync(fd);
    }
  }

  /** Throws an operator-facing error. `lock` may lock the file, and throws if etcd is using it. */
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

  /** The size of the pages in use, which etcd reports as its database size. */
  get bytes(): number {
    return this.#bolt.length;
  }

  /** Sorted. */
  get buckets(): readonly string[] {
    return [...this.#bolt.buckets.keys()];
  }

  /** See `BoltFile.isAsWritten`. */
  get isAsWritten(): boolean {
    return this.#bolt.isUnmodified;
  }

  /** True if a SHA-256 follows the pages, as in a snapshot. */
  get hasChecksum(): boolean {
    return this.#size % SNAPSHOT_BLOCK_BYTES === SNAPSHOT_SHA_BYTES;
  }

  close(): void {
    fs.closeSync(this.#fd);
  }

  /** Verifies the trailing SHA-256 and returns it. */
  async verifyChecksum(onProgress: Progress): Promise<Buffer> {
    if (!this.hasChecksum) {
      throw this.error(
        'the SHA-256 checksum is missing: the file is truncated or is a copy of member/snap/db; ' +
          'for a copy, pass --skip-hash-check',
      );
    }
    const length = this.#size - SNAPSHOT_SHA_BYTES;
    const sha = createHash('sha256');
    for (let at = 0; at < length; at += READ_BYTES) {
      const chunk = await this.#readLater(at, Math.min(READ_BYTES, length - at));
      for (let lo = 0; lo < chunk.length; lo += HASH_BYTES) {
        sha.update(chunk.subarray(lo, lo + HASH_BYTES));
        await yieldToEventLoop();
      }
      onProgress(at, length);
    }
    const digest = sha.digest();
    if (!digest.equals(this.#readAt(length, SNAPSHOT_SHA_BYTES))) {
      throw this.error('SHA-256 checksum mismatch: the file is corrupt');
    }
    return digest;
  }

  /** Yields a bucket's rows in key order, in batches. A missing bucket is empty. */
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
      await yieldToEventLoop();
    }
  }

  /** Returns a value by scanning a small bucket, or null if the key is missing. */
  async value(bucket: string, key: string): Promise<Uint8Array | null> {
    for await (const rows of this.rows(bucket)) {
      const row = rows.find((one) => toByteString(one.key) === key);
      if (row !== undefined) return row.value;
    }
    return null;
  }

  /** Returns a number from `meta` or `auth`, or 0 if the key is missing. */
  async number(bucket: string, key: string): Promise<number> {
    const value = await this.value(bucket, key);
    const number = value === null ? 0 : decodeNumber(value);
    if (number === null) throw this.error(`${key} is not a valid number`);
    return number;
  }

  /** Returns a compact revision from `meta`, or -1 if the key is missing. */
  async compacted(key: string): Promise<number> {
    const value = await this.value('meta', key);
    if (value === null) return -1;
    const revision = decodeKeyRevision(value);
    if (revision === null) throw this.error(`${key} is not a valid revision`);
    return revision.main;
  }

  error(text: string): Error {
    return new Error(`cannot use ${this.path}: ${text}`);
  }

  #must<T>(result: BoltResult<T>): T {
    if (!result.ok) throw this.error(result.text);
    return result.value;
  }

  async #readLater(at: number, length: number): Promise<Buffer> {
    const bytes = Buffer.allocUnsafe(length);
    for (let filled = 0; filled < length;) {
      const { bytesRead } = await read(this.#fd, bytes, filled, length - filled, at + filled);
      if (bytesRead === 0) throw this.error('the file was truncated while it was being read');
      filled += bytesRead;
    }
    return bytes;
  }

  /** Allocates a new buffer for each read, because rows are views into it. */
  #readAt(at: number, length: number): Buffer {
    const bytes = Buffer.allocUnsafeSlow(length);
    for (let filled = 0; filled < length;) {
      const n = fs.readSync(this.#fd, bytes, filled, length - filled, at + filled);
      if (n === 0) throw this.error('the file was truncated while it was being read');
      filled += n;
    }
    this.#read += length;
    return bytes;
  }
}
