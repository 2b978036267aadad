/**
 * Reads batches of rows from one RocksDB iterator that stays open between batches. Opening and
 * closing an iterator takes two extra thread-pool calls, which costs as much as several hundred
 * rows.
 *
 * RocksDB fetches by row count, not by size, so memory must hold `capacity` rows. The stream reads
 * the next `capacity` rows while the caller processes a batch.
 *
 * Invariants: one `next` runs at a time. `decode` is called once per returned row, in order. After
 * an error, every `next` rejects with it.
 */
import { type EngineRow, assert, equalBytes } from '@conclave/base';
import type { RocksFound, RocksIterator, RocksSession } from './binding.js';

/** Returns the value of a stored row. Throws if the row is corrupt. */
export type OpenRow = (key: Uint8Array, row: Buffer) => Uint8Array;

/** Bytes decoded per event-loop iteration, which takes a few milliseconds. */
const TURN_BYTES = 1024 * 1024;

interface Waiting {
  readonly rows: EngineRow[];
  readonly limit: number;
  resolve(rows: readonly EngineRow[]): void;
  reject(error: unknown): void;
}

export class RowCursor {
  readonly capacity: number;
  readonly #hi: Uint8Array | null;
  readonly #open: OpenRow;
  readonly #found: RocksIterator;
  #lastKey: Uint8Array | null = null;
  #turnBytes = 0;
  #waiting: Waiting | null = null;
  #ended = false;
  #fault: unknown = null;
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
    open: OpenRow,
  ) {
    this.capacity = capacity;
    this.#hi = hi;
    this.#open = open;
    const range = hi === null ? { gte: lo } : { gte: lo, lt: hi };
    // A capacity above the limit lets the binding finish without a second thread-pool call.
    const how = once ? { limit: capacity, capacity: capacity + 1 } : { capacity };
    this.#found = session.iterator(range, how);
    // `for await` would create promises for each row, which is a third of a scan's cost.
    this.#found.on('data', (found) => this.#row(found));
    this.#found.on('error', (error) => (this.#fault ??= error));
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
    if (last === null || this.#waiting !== null || this.#fault !== null) return false;
    if (lo.length !== last.length + 1 || lo[last.length] !== 0) return false;
    if (!equalBytes(lo.subarray(0, last.length), last)) return false;
    return hi === null || this.#hi === null ? hi === this.#hi : equalBytes(hi, this.#hi);
  }

  /** Returns the next `limit` rows, or fewer at the end. */
  next(limit: number): Promise<readonly EngineRow[]> {
    assert(this.#waiting === null, 'one piece at a time');
    if (this.#fault !== null) return Promise.reject(this.#fault as Error);
    if (this.#ended || limit === 0) return Promise.resolve([]);
    return new Promise((resolve, reject) => {
      this.#waiting = { rows: [], limit, resolve, reject };
      this.#turnBytes = 0;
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
    if (waiting === null || this.#fault !== null) return;
    const own = new Uint8Array(key.buffer, key.byteOffset, key.byteLength);
    try {
      waiting.rows.push({ key: own, value: this.#open(own, value) });
    } catch (error) {
      this.#fault = error;
      this.#found.destroy();
      return;
    }
    this.#lastKey = own;
    this.#turnBytes += value.length;
    if (waiting.rows.length === waiting.limit) {
      this.#found.pause();
      this.#waiting = null;
      waiting.resolve(waiting.rows);
      if (this.#onClosed.length > 0) this.#found.destroy();
    } else if (this.#turnBytes >= TURN_BYTES) {
      this.#found.pause();
      this.#turnBytes = 0;
      setImmediate(() => this.#found.resume());
    }
  }

  #closed(): void {
    this.#ended = true;
    const waiting = this.#waiting;
    this.#waiting = null;
    if (this.#fault !== null) waiting?.reject(this.#fault);
    else waiting?.resolve(waiting.rows);
    for (const closed of this.#onClosed) closed();
  }
}
