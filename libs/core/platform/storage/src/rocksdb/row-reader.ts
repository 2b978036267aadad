/** Reads stored rows and verifies their checksums. Values are not decompressed. */
import { type StoredValue, assert, equalBytes, toHex } from '@conclave/base';
import {
  type RocksFound,
  type RocksIterator,
  type RocksSession,
  multiGet,
  setReadAhead,
} from './binding.js';
import { decodeRow } from './row-format.js';

export class RowReader {
  readonly #session: RocksSession;
  readonly #directory: string;

  constructor(session: RocksSession, directory: string) {
    this.#session = session;
    this.#directory = directory;
  }

  /** Returns the values in the order of `keys`, with null for missing rows. */
  async get(keys: readonly Uint8Array[]): Promise<(StoredValue | null)[]> {
    if (keys.length === 0) return [];
    const rows = await multiGet(this.#session, keys);
    return rows.map((row, i) =>
      row === null ? null : this.#decode(keys[i] as Uint8Array, new Uint8Array(row)),
    );
  }

  /** Returns up to `limit` rows of `[lo, hi)`. */
  async scan(lo: Uint8Array, hi: Uint8Array | null, limit: number): Promise<readonly StoredRow[]> {
    const cursor = this.cursor(lo, hi, limit, true);
    const rows = await cursor.next(limit);
    if (!cursor.ended) await new Promise<void>((closed) => cursor.close(closed));
    return rows;
  }

  /** See the constructor of `RowCursor`. */
  cursor(lo: Uint8Array, hi: Uint8Array | null, capacity: number, once: boolean): RowCursor {
    return new RowCursor(this.#session, lo, hi, capacity, once, (key, row) =>
      this.#decode(key, row),
    );
  }

  #decode(key: Uint8Array, row: Uint8Array): StoredValue {
    const value = decodeRow(key, row);
    if (value !== null) return value;
    const name = toHex(key.subarray(0, 64));
    const error = new Error(`row ${name} of ${this.#directory} is corrupt: checksum mismatch`);
    throw Object.assign(error, { code: 'ECORRUPT' });
  }
}

export interface StoredRow {
  readonly key: Uint8Array;
  readonly value: StoredValue;
}

/** Returns the value of a stored row. Throws if the row is corrupt. */
export type DecodeRow = (key: Uint8Array, row: Uint8Array) => StoredValue;

/** Bytes decoded per event-loop iteration, which takes a few milliseconds. */
const SLICE_BYTES = 1024 * 1024;

interface Waiting {
  readonly rows: StoredRow[];
  readonly limit: number;
  resolve(rows: readonly StoredRow[]): void;
  reject(error: unknown): void;
}

/**
 * Reads batches of rows from one RocksDB iterator that stays open between batches. Opening and
 * closing an iterator takes two extra thread-pool calls, which costs as much as several hundred
 * rows.
 *
 * RocksDB fetches by row count, not by size, so memory must hold twice `capacity` rows. The stream reads
 * the next `capacity` rows while the caller processes a batch.
 *
 * Invariants: one `next` runs at a time. `decode` is called once per returned row, in order. After
 * an error, every `next` rejects with it.
 */
export class RowCursor {
  readonly capacity: number;
  readonly #hi: Uint8Array | null;
  readonly #decode: DecodeRow;
  readonly #found: RocksIterator;
  #lastKey: Uint8Array | null = null;
  #sliceBytes = 0;
  #waiting: Waiting | null = null;
  #ended = false;
  #error: unknown = null;
  /** Non-empty once `close` has been called. */
  readonly #onClosed: (() => void)[] = [];

  /**
   * Iterates over [lo, hi), where a null `hi` is unbounded. If `once` is set, there is a single
   * `next` of `capacity` rows, and no read-ahead.
   */
  constructor(
    session: RocksSession,
    lo: Uint8Array,
    hi: Uint8Array | null,
    capacity: number,
    once: boolean,
    decode: DecodeRow,
  ) {
    this.capacity = capacity;
    this.#hi = hi;
    this.#decode = decode;
    const range = hi === null ? { gte: lo } : { gte: lo, lt: hi };
    // A capacity above the limit lets the binding finish without a second thread-pool call.
    const how = once ? { limit: capacity, capacity: capacity + 1 } : { capacity };
    this.#found = session.iterator(range, how);
    setReadAhead(this.#found, capacity);
    // `for await` would create promises for each row, which is a third of a scan's cost.
    this.#found.on('data', (found) => this.#row(found));
    this.#found.on('error', (error) => (this.#error ??= error));
    this.#found.on('close', () => this.#closed());
    this.#found.pause();
  }

  /** True if there are no more rows. */
  get ended(): boolean {
    return this.#ended;
  }

  get busy(): boolean {
    return this.#waiting !== null;
  }

  /** Reports whether [lo, hi) is exactly this cursor's remaining range. */
  continues(lo: Uint8Array, hi: Uint8Array | null): boolean {
    const last = this.#lastKey;
    if (last === null || this.#waiting !== null || this.#error !== null) return false;
    if (lo.length !== last.length + 1 || lo[last.length] !== 0) return false;
    if (!equalBytes(lo.subarray(0, last.length), last)) return false;
    return hi === null || this.#hi === null ? hi === this.#hi : equalBytes(hi, this.#hi);
  }

  /** Returns the next `limit` rows, or fewer at the end. */
  next(limit: number): Promise<readonly StoredRow[]> {
    assert(this.#waiting === null, 'one read at a time');
    if (this.#error !== null) return Promise.reject(this.#error as Error);
    if (this.#ended || limit === 0) return Promise.resolve([]);
    return new Promise((resolve, reject) => {
      this.#waiting = { rows: [], limit, resolve, reject };
      this.#sliceBytes = 0;
      this.#found.resume();
    });
  }

  /** Closes the iterator after any read in flight. `closed` is called once RocksDB has freed it. */
  close(closed: () => void): void {
    if (this.#ended) return closed();
    this.#onClosed.push(closed);
    if (this.#waiting === null) this.#found.destroy();
  }

  #row({ key, value }: RocksFound): void {
    const waiting = this.#waiting;
    if (waiting === null || this.#error !== null) return;
    const own = new Uint8Array(key.buffer, key.byteOffset, key.byteLength);
    try {
      waiting.rows.push({ key: own, value: this.#decode(own, value) });
    } catch (error) {
      this.#error = error;
      this.#found.destroy();
      return;
    }
    this.#lastKey = own;
    this.#sliceBytes += value.length;
    if (waiting.rows.length === waiting.limit) {
      this.#found.pause();
      this.#waiting = null;
      waiting.resolve(waiting.rows);
      if (this.#onClosed.length > 0) this.#found.destroy();
    } else if (this.#sliceBytes >= SLICE_BYTES) {
      this.#found.pause();
      this.#sliceBytes = 0;
      setImmediate(() => this.#found.resume());
    }
  }

  #closed(): void {
    this.#ended = true;
    const waiting = this.#waiting;
    this.#waiting = null;
    if (this.#error !== null) waiting?.reject(this.#error);
    else waiting?.resolve(waiting.rows);
    for (const closed of this.#onClosed) closed();
  }
}
