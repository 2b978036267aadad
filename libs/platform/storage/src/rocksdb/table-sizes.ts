import { performance } from 'node:perf_hooks';
import type { EngineSize } from '@conclave/base';
import type { RocksDatabase } from './binding.js';

/** Measurements expire, because RocksDB also compacts in the background. */
const AGE_MS_MAX = 500;

/** Overhead per stored row: RocksDB's sequence number and type, and our checksum. */
const ADDED_BYTES = 8 + 4;

/**
 * Tracks the size of the state: its tables plus the rows written since the last flush.
 *
 * `inUse` is the size of the live tables. Deleted and replaced rows count until RocksDB compacts
 * them, so it is an upper bound. RocksDB's own estimate of live data omits whole tables.
 */
export class TableSizes {
  readonly #database: RocksDatabase;
  #tables = { total: 0, inUse: 0 };
  #measuredMs = Number.NEGATIVE_INFINITY;
  /** Totals since the database was opened. The difference is not in any table yet. */
  readonly #written = { rows: 0, bytes: 0 };
  #flushed = { rows: 0, bytes: 0 };

  constructor(database: RocksDatabase) {
    this.#database = database;
  }

  wrote(rows: number, bytes: number): void {
    this.#written.rows += rows;
    this.#written.bytes += bytes;
  }

  /** Waits for `flush`, and then counts all earlier writes as flushed. */
  async flushed(flush: Promise<void>): Promise<void> {
    const covered = { ...this.#written };
    await flush;
    // Flushes can overlap and finish in any order.
    if (covered.rows > this.#flushed.rows) this.#flushed = covered;
  }

  get #freshBytes(): number {
    return this.#written.bytes - this.#flushed.bytes;
  }

  /** Counts the rows in tables and the unflushed rows. See `Engine.measure`. */
  async held(): Promise<EngineSize> {
    const [rows, bytes] = [this.#written.rows - this.#flushed.rows, this.#freshBytes];
    const text = await this.#database.getProperty('rocksdb.aggregated-table-properties');
    const number = (name: string): number => {
      const found = new RegExp(`(?:^|; )${name}=(\\d+);`).exec(text ?? '');
      if (found === null) throw new Error(`RocksDB did not report the property ${name}`);
      return Number(found[1]);
    };
    const stored = number('# entries') - number('# deletions');
    const inTables = number('raw key size') + number('raw value size') - ADDED_BYTES * stored;
    return { rows: rows + stored, bytes: bytes + inTables };
  }

  async measure(): Promise<void> {
    this.#measuredMs = performance.now();
    const [total, inUse] = await Promise.all([
      this.#database.getProperty('rocksdb.total-sst-files-size'),
      this.#database.getProperty('rocksdb.live-sst-files-size'),
    ]);
    this.#tables = { total: Number(total ?? 0), inUse: Number(inUse ?? 0) };
  }

  get isOld(): boolean {
    return performance.now() - this.#measuredMs > AGE_MS_MAX;
  }

  /** Cheap enough to call for each request. */
  get bytes(): { readonly total: number; readonly inUse: number } {
    const { total, inUse } = this.#tables;
    return { total: total + this.#freshBytes, inUse: inUse + this.#freshBytes };
  }
}
