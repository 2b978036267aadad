import { performance } from 'node:perf_hooks';
import type { EngineSize } from '@conclave/base';
import type { RocksDatabase } from './binding.js';

/** Measurements expire, because RocksDB also compacts in the background. */
const AGE_MS_MAX = 500;

/** Overhead per stored row: RocksDB's sequence number and type, and our checksum. */
const ADDED_BYTES = 8 + 4;

const FLUSH_TABLE_SHARE = 1 / 8;
const FLUSH_BLOB_SHARE = 1 / 512;

const PROPERTIES = [
  // First, so that a flush that ends in between is counted twice instead of not at all.
  'cur-size-all-mem-tables',
  'total-sst-files-size',
  'live-sst-files-size',
  'total-blob-file-size',
  'live-blob-file-size',
  'live-blob-file-garbage-size',
];

/**
 * Tracks the size that the state would have without compression: its files, the rows written since
 * the last flush, and the bytes that compression saves.
 *
 * `inUse` excludes obsolete files and the garbage in blob files. Deleted and replaced rows count
 * until RocksDB compacts them, so it is an upper bound. RocksDB's own estimate of live data omits
 * whole tables.
 */
export class TableSizes {
  /** See `CompressionSavings`. */
  savedBytes = 0;
  readonly #database: RocksDatabase;
  #files = { total: 0, inUse: 0 };
  #blobs = { bytes: 0, garbageBytes: 0 };
  #measuredMs = Number.NEGATIVE_INFINITY;
  /** Totals since the database was opened. The difference is not in any table yet. */
  readonly #written = { rows: 0, bytes: 0 };
  readonly #flushed = { rows: 0, bytes: 0 };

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
    this.#flushed.rows = Math.max(this.#flushed.rows, covered.rows);
    this.#flushed.bytes = Math.max(this.#flushed.bytes, covered.bytes);
  }

  get #freshBytes(): number {
    return this.#written.bytes - this.#flushed.bytes;
  }

  /** Counts the stored rows and their bytes, without `savedBytes`. See `Engine.measure`. */
  async held(): Promise<EngineSize> {
    const [rows, bytes] = [this.#written.rows - this.#flushed.rows, this.#freshBytes];
    // Compactions move large rows of format 1 from tables to blob files, so these are read last.
    const [text] = await Promise.all([
      this.#database.getProperty('rocksdb.aggregated-table-properties'),
      this.measure(),
    ]);
    const number = (name: string): number => {
      const found = new RegExp(`(?:^|; )${name}=(\\d+);`).exec(text ?? '');
      if (found === null) throw new Error(`RocksDB did not report the property ${name}`);
      return Number(found[1]);
    };
    const stored = number('# entries') - number('# deletions');
    const inTables = number('raw key size') + number('raw value size') - ADDED_BYTES * stored;
    const inBlobs = this.#blobs.bytes - this.#blobs.garbageBytes;
    return { rows: rows + stored, bytes: bytes + inTables + inBlobs };
  }

  async measure(): Promise<void> {
    this.#measuredMs = performance.now();
    const written = this.#written.bytes;
    const values = await Promise.all(
      PROPERTIES.map((name) => this.#database.getProperty(`rocksdb.${name}`)),
    );
    const [memtables = 0, allTables = 0, tables = 0, allBlobs = 0, bytes = 0, garbageBytes = 0] =
      values.map((value) => Number(value ?? 0));
    this.#files = { total: allTables + allBlobs, inUse: tables + bytes - garbageBytes };
    this.#blobs = { bytes, garbageBytes };
    // RocksDB also flushes on its own when a memtable is full.
    this.#flushed.bytes = Math.max(this.#flushed.bytes, written - memtables);
  }

  get blobs(): { readonly bytes: number; readonly garbageBytes: number } {
    return this.#blobs;
  }

  /** RocksDB may rewrite its tables after every fourth flush, and each flush adds a blob file. */
  get flushBytesMin(): number {
    const blobBytes = this.#blobs.bytes - this.#blobs.garbageBytes;
    const tableBytes = this.#files.inUse - blobBytes;
    return Math.max(tableBytes * FLUSH_TABLE_SHARE, blobBytes * FLUSH_BLOB_SHARE);
  }

  get isOld(): boolean {
    return performance.now() - this.#measuredMs > AGE_MS_MAX;
  }

  /** Cheap enough to call for each request. */
  get bytes(): { readonly total: number; readonly inUse: number } {
    const other = this.#freshBytes + this.savedBytes;
    return { total: this.#files.total + other, inUse: this.#files.inUse + other };
  }
}
