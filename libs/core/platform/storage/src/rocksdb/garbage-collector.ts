/**
 * Frees the space of deleted rows with manual compactions, one at a time. RocksDB triggers its own
 * by table count and size, so an idle database would never free it. Its own blob collection is off,
 * because it rewrites the oldest quarter of all values in every compaction, even without garbage.
 */
import { announceAllocation } from '@conclave/base';
import { FORCE_BLOB_COLLECTION, FORCE_LOWEST, type RocksDatabase } from './binding.js';
import { countFilesToRewrite, listBlobFiles } from './blob-files.js';
import type { TableSizes } from './table-sizes.js';

/** The measured memory for a compaction of all tables. */
const COMPACTION_BYTES = 32 * 2 ** 20;

/** Collection starts above the first share of garbage in the blob files, and aims at the second. */
const GARBAGE_SHARE_START = 0.25;
const GARBAGE_SHARE_TARGET = 0.2;
/** Less garbage is left for `reclaim`. */
const GARBAGE_BYTES_MIN = 8 * 1024 * 1024;
/** A collection also rewrites every table, which is not worth it for less garbage than this. */
const GARBAGE_PER_TABLE_BYTE_MIN = 0.25;

export class GarbageCollector {
  readonly #database: RocksDatabase;
  readonly #sizes: TableSizes;
  readonly #compact: RocksDatabase['compactRange'];
  #collecting: Promise<void> | null = null;
  #reclaiming = false;
  #stopped = false;

  constructor(
    database: RocksDatabase,
    sizes: TableSizes,
    compact: RocksDatabase['compactRange'] = (options) => database.compactRange(options),
  ) {
    this.#compact = compact;
    this.#database = database;
    this.#sizes = sizes;
  }

  /** Compacts all tables, and then collects blob files: all with garbage if `isComplete` is set. */
  async reclaim(isComplete: boolean): Promise<void> {
    announceAllocation(COMPACTION_BYTES);
    this.#reclaiming = true;
    try {
      await this.#collecting;
      if (this.#stopped) return;
      // Tables that are all on level 0 may be moved to the lowest level without being merged.
      const isFlat = (await this.#countTables([1, 2, 3, 4, 5, 6])) === 0;
      if (this.#stopped) return;
      await this.#compact(isFlat ? FORCE_LOWEST : {});
      await this.#collect(isComplete);
    } finally {
      this.#reclaiming = false;
    }
  }

  /** Collects blob files if RocksDB's own compactions have left much garbage in them. */
  async collectIfNeeded(): Promise<void> {
    const { bytes, garbageBytes } = this.#sizes.blobs;
    if (garbageBytes < Math.max(GARBAGE_BYTES_MIN, GARBAGE_SHARE_START * bytes)) return;
    if (this.#reclaiming || this.#collecting !== null) return;
    this.#collecting = this.#collect(false);
    await this.#collecting;
    this.#collecting = null;
  }

  /** Starts no further work. Call this before closing the database. */
  stop(): void {
    this.#stopped = true;
  }

  async #collect(isComplete: boolean): Promise<void> {
    if (this.#stopped) return;
    const [files, newTables, tableBytes] = await Promise.all([
      listBlobFiles(this.#database),
      this.#countTables([0]),
      this.#database.getProperty('rocksdb.live-sst-files-size'),
    ]);
    const count = countFilesToRewrite(files, isComplete ? 0 : GARBAGE_SHARE_TARGET);
    const garbageBytes = files.reduce((sum, file) => sum + file.garbageBytes, 0);
    const isWorthwhile = garbageBytes >= GARBAGE_PER_TABLE_BYTE_MIN * Number(tableBytes);
    if (count > 0 && (isComplete || isWorthwhile) && !this.#stopped) {
      await this.#compact({
        // Merging level 0 already rewrites the lowest level. A second pass would collect more files.
        ...(isComplete || newTables === 0 ? FORCE_LOWEST : {}),
        ...FORCE_BLOB_COLLECTION,
        // RocksDB multiplies this by the number of files and rounds down.
        blobGarbageCollectionAgeCutoff: Math.min(1, (count + 0.5) / files.length),
      });
    }
    if (!this.#stopped) await this.#sizes.measure();
  }

  async #countTables(levels: readonly number[]): Promise<number> {
    const counts = await Promise.all(
      levels.map((level) => this.#database.getProperty(`rocksdb.num-files-at-level${level}`)),
    );
    return counts.reduce((sum, count) => sum + Number(count), 0);
  }
}
