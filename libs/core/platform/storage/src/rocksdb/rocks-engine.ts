/**
 * Implements `Engine` on RocksDB. The Raft log rebuilds everything after the last flush.
 *
 * The binding can neither sync nor disable RocksDB's write-ahead log, and a corrupt one opens
 * without an error. Every `*.log` file is therefore deleted before opening. The state is then that
 * of the last completed flush, explicit or automatic, without any incomplete batch.
 *
 * Large values are compressed, and each row has a checksum that is verified on every read. One
 * batch is in flight at a time.
 * At most `OPERATIONS_MAX` operations use threads, and the rest are queued, with
 * writes and flushes ahead of reads. The first failure is permanent.
 */
import {
  BoundedQueue,
  type DiskDone,
  type DiskFailure,
  type Engine,
  type EngineOp,
  type EngineRow,
  type EngineSnapshot,
  type EngineSize,
  EMPTY_BYTES,
  type StoredValue,
  announceAllocation,
  assert,
  assertLe,
  compareBytes,
} from '@conclave/base';
import { type CopyDetector, NO_COPY_DETECTOR } from '../files/copy-detector.js';
import { type PinnedDirectory, withDirectoryNames } from '../files/pinned-directory.js';
import { diskFailure, storageError } from '../storage-error.js';
import { BatchWriter, undoPartialBatch } from './batch-writer.js';
import { type RocksDatabase, multiGet } from './binding.js';
import { createCheckpoint } from './checkpoint.js';
import { Compression } from './compression.js';
import { CompressionSavings, skipSavingsKey } from './compression-savings.js';
import { FileKeeper } from './file-keeper.js';
import { GarbageCollector } from './garbage-collector.js';
import { LiveFiles } from './live-files.js';
import {
  type StateOptions,
  memtableBytes,
  openError,
  openStateDatabase,
  pinStateDirectory,
  rocksOptions,
} from './open-database.js';
import { type RowCursor, RowReader } from './row-reader.js';
import { writeCurrentFormat } from './state-format.js';
import { TableSizes } from './table-sizes.js';
import { type StateCheck, allRows, diagnose } from './verify-state.js';

const OPERATIONS_MAX = 5;
const WAITING_MAX = 65_536;
const ROWS_MAX = 1_000;
const READ_AHEAD_FACTOR = 5;

type GetDone = (failure: DiskFailure | null, values: readonly (Uint8Array | null)[]) => void;
type ScanDone = (failure: DiskFailure | null, rows: readonly EngineRow[]) => void;

interface HeldSnapshot {
  /** Its iterator, positioned where its last scan ended. */
  cursor: RowCursor | null;
  /** At least the bytes that compression saves in its rows. */
  readonly savedBytes: number;
}

export class RocksEngine implements Engine {
  readonly #database: RocksDatabase;
  readonly #pinned: PinnedDirectory;
  readonly #directory: string;
  readonly #reads = new BoundedQueue<() => void>(WAITING_MAX);
  readonly #urgent = new BoundedQueue<() => void>(16);
  #running = 0;
  #runningReads = 0;
  #writing = false;
  /**
   * RocksDB makes two copies of a value to write it, and three to read it. A batch above this size
   * therefore does not overlap with reads, such as that of the previous value.
   */
  #memtableBytes = Infinity;
  /** The number of such batches for which reads are waiting. */
  #exclusiveWrites = 0;
  /** Resumes such a batch, which waits for the running reads. */
  #readsDrained: (() => void) | null = null;
  readonly #reader: RowReader;
  readonly #writer: BatchWriter;
  readonly #compression: Compression;
  readonly #collector: GarbageCollector;
  readonly #keeper: FileKeeper;
  readonly #files: LiveFiles;
  #isCurrentFormat = false;
  readonly #held = new Set<HeldSnapshot>();
  #failure: DiskFailure | null = null;
  #diagnosis: Promise<DiskFailure> | null = null;
  #closing: DiskDone | null = null;
  readonly #sizes: TableSizes;
  /** Resumes `reclaim`, which waits until all snapshots are released. */
  #unheld: (() => void) | null = null;
  #reclaiming = false;

  private constructor(
    database: RocksDatabase,
    pinned: PinnedDirectory,
    compression: Compression,
    savings: CompressionSavings,
    copies: CopyDetector,
  ) {
    const directory = pinned.path;
    this.#database = database;
    this.#pinned = pinned;
    this.#directory = directory;
    this.#compression = compression;
    this.#sizes = new TableSizes(database);
    this.#reader = new RowReader(database, directory);
    this.#writer = new BatchWriter(database, compression, savings, this.#sizes);
    this.#keeper = new FileKeeper(database, directory, copies);
    this.#files = new LiveFiles(database, directory);
    this.#collector = new GarbageCollector(database, this.#sizes, (options) =>
      this.#keeper.compact(options),
    );
  }

  /**
   * Opens or creates the state in `directory`. `onRepair` is called if `CURRENT` or the
   * manifest was repaired. A directory of format 1 is migrated before the first write, so a command
   * that only reads leaves it usable by older builds. Throws `ConclaveError<StorageCode>`.
   */
  static async open(
    directory: string,
    onRepair: (what: string) => void = () => {},
    options: StateOptions = {},
  ): Promise<RocksEngine> {
    const pinned = await pinStateDirectory(directory);
    try {
      return await RocksEngine.#open(pinned, onRepair, options);
    } catch (thrown) {
      const error = thrown as Error;
      error.message = withDirectoryNames(error.message);
      pinned.release();
      throw error;
    }
  }

  static async #open(
    pinned: PinnedDirectory,
    onRepair: (what: string) => void,
    options: StateOptions,
  ): Promise<RocksEngine> {
    const directory = pinned.path;
    const { database, isCurrentFormat } = await openStateDatabase(directory, onRepair, options);
    try {
      const reader = new RowReader(database, directory);
      await undoPartialBatch(database, reader);
      const savings = await CompressionSavings.load(reader);
      const { copies = NO_COPY_DETECTOR } = options;
      const engine = new RocksEngine(database, pinned, new Compression(), savings, copies);
      engine.#isCurrentFormat = isCurrentFormat;
      engine.#memtableBytes = memtableBytes(options);
      await Promise.all([engine.#sizes.measure(), engine.#files.checkMetadata()]);
      return engine;
    } catch (error) {
      await database.close();
      throw await openError(error, directory, allRows());
    }
  }

  get(keys: readonly Uint8Array[], done: GetDone): void {
    this.#get(this.#reader, keys, done);
  }

  getStored(...[keys, done]: Parameters<Engine['getStored']>): void {
    assertLe(keys.length, ROWS_MAX, 'keys of a get');
    this.#read(
      'read rows',
      () => this.#reader.get(keys),
      [],
      done,
      (fresh) => multiGet(fresh, keys),
    );
  }

  join(...[parts, done]: Parameters<Engine['join']>): void {
    this.#read('decompress rows', () => this.#compression.join(parts), EMPTY_BYTES, done);
  }

  scan(lo: Uint8Array, hi: Uint8Array | null, limit: number, done: ScanDone): void {
    this.#scan(this.#reader, null, lo, hi, limit, done);
  }

  write(ops: readonly EngineOp[], done: DiskDone): void {
    assert(!this.#writing, 'one batch in flight');
    this.#writing = true;
    let isExclusive = false;
    const prepared = (bytes: number): Promise<void> | undefined => {
      isExclusive = bytes > this.#memtableBytes;
      return isExclusive ? this.#pauseReads() : undefined;
    };
    this.#run(
      this.#urgent,
      'write a batch',
      async () => {
        if (!this.#isCurrentFormat) await writeCurrentFormat(this.#directory);
        this.#isCurrentFormat = true;
        this.#keeper.beforeWrite();
        await this.#writer.write(ops, prepared);
      },
      (failure) => {
        this.#writing = false;
        if (isExclusive) this.#resumeReadsLater();
        done(failure);
      },
    );
  }

  async #pauseReads(): Promise<void> {
    this.#exclusiveWrites++;
    if (this.#runningReads > 0)
      await new Promise<void>((drained) => (this.#readsDrained = drained));
  }

  /** In the next event-loop iteration, the batch is garbage. */
  #resumeReadsLater(): void {
    setImmediate(() => {
      announceAllocation(3 * this.#memtableBytes);
      this.#exclusiveWrites--;
      // Even if the next batch is exclusive too, so that a series of them cannot starve reads.
      this.#next(true);
    });
  }

  snapshot(): EngineSnapshot {
    assert(this.#closing === null, 'engine is open');
    const session = this.#writer.snapshot();
    const reader = new RowReader(session, this.#directory);
    const held: HeldSnapshot = { cursor: null, savedBytes: this.#sizes.savedBytes };
    this.#held.add(held);
    let released = false;
    return {
      get: (keys, done) => {
        assert(!released, 'snapshot is not released');
        this.#get(reader, keys, done);
      },
      scan: (lo, hi, limit, done) => {
        assert(!released, 'snapshot is not released');
        this.#scan(reader, held, lo, hi, limit, done);
      },
      release: () => {
        assert(!released, 'snapshot is released once');
        released = true;
        this.#held.delete(held);
        held.cursor?.close(() => undefined);
        session.close().catch((error: unknown) => this.#fail(diskFailure(error, 'release')));
        if (this.#held.size === 0) this.#unheld?.();
      },
    };
  }

  flush(done: DiskDone): void {
    const flush = async (): Promise<void> => {
      await this.#pinned.check();
      await this.#flush();
      this.#collector
        .collectIfNeeded()
        .catch((error: unknown) => this.#diagnose(error, 'collect blob files'));
    };
    this.#run(this.#urgent, 'flush', flush, done);
  }

  /**
   * Flushes, and creates a complete state directory from hard links, while reads and writes
   * continue. The copy has all completed batches, and may have later ones. `directory` must not
   * exist, and must be on the same file system. A failure to create it does not fail the engine.
   */
  async checkpoint(directory: string): Promise<void> {
    const failure = await new Promise<DiskFailure | null>((done) => this.flush(done));
    if (failure !== null) throw storageError('disk', failure.message);
    await createCheckpoint(this.#directory, directory, rocksOptions({ memoryBytes: 0 }));
  }

  /** Fails the engine if one of its files is lost. `done` receives the paths that were written again. */
  checkFiles(
    mayRead: boolean,
    done: (failure: DiskFailure | null, restored: readonly string[]) => void,
  ): void {
    let restored: string[] = [];
    const check = async (): Promise<void> => {
      await this.#pinned.check();
      if (mayRead) restored = (await this.#files.checkMetadata()).map(withDirectoryNames);
      await this.#files.checkData();
    };
    this.#run(this.#urgent, 'check the files', check, (failure) => done(failure, restored));
  }

  reclaim(done: DiskDone, isComplete = false): void {
    assert(this.#closing === null, 'engine is open');
    assert(!this.#reclaiming, 'one reclaim at a time');
    this.#reclaiming = true;
    const reclaim = async (): Promise<void> => {
      // Rows that a snapshot can see cannot be removed.
      if (this.#held.size > 0) await new Promise<void>((unheld) => (this.#unheld = unheld));
      this.#unheld = null;
      if (this.#failure !== null || this.#closing !== null) return;
      await this.#flush();
      await this.#collector.reclaim(isComplete);
    };
    const end = (): void => {
      this.#reclaiming = false;
      done(this.#failure);
    };
    reclaim().then(
      () => process.nextTick(end),
      (error: unknown) =>
        this.#diagnose(error, 'reclaim disk space').then(() => process.nextTick(end)),
    );
  }

  get flushBytesMin(): number {
    return this.#sizes.flushBytesMin;
  }

  sizeBytes(): { readonly total: number; readonly inUse: number } {
    if (this.#sizes.isOld) {
      this.#measure().catch((error: unknown) => this.#fail(diskFailure(error, 'measure')));
    }
    return this.#sizes.bytes;
  }

  measure(done: (failure: DiskFailure | null, held: EngineSize) => void): void {
    let held: EngineSize = { rows: 0, bytes: 0 };
    const measure = async (): Promise<void> => {
      let saved = this.#sizes.savedBytes;
      for (const snapshot of this.#held) saved = Math.max(saved, snapshot.savedBytes);
      const { rows, bytes } = await this.#sizes.held();
      held = { rows, bytes: bytes + saved };
    };
    this.#run(this.#reads, 'estimate the data size', measure, (failure) => done(failure, held));
  }

  /** Waits for operations in flight. Unflushed writes are lost. */
  close(done: DiskDone): void {
    assert(this.#closing === null, 'engine is closed once');
    this.#closing = done;
    this.#collector.stop();
    this.#unheld?.();
    this.#next();
  }

  #get(reader: RowReader, keys: readonly Uint8Array[], done: GetDone): void {
    assertLe(keys.length, ROWS_MAX, 'keys of a get');
    const get = async (): Promise<(Uint8Array | null)[]> => {
      const stored = await reader.get(keys);
      await this.#compression.decompress(stored);
      return stored as (Uint8Array | null)[];
    };
    this.#read('read rows', get, [], done, (fresh) => multiGet(fresh, keys));
  }

  /** Queues a read. After a failure, its result is `none`. See `diagnose` for `repeat`. */
  #read<T>(
    doing: string,
    read: () => Promise<T>,
    none: T,
    done: (failure: DiskFailure | null, result: T) => void,
    repeat?: StateCheck,
  ): void {
    let result = none;
    const work = async (): Promise<void> => void (result = await read());
    this.#run(
      this.#reads,
      doing,
      work,
      (failure) => done(failure, failure ? none : result),
      repeat,
    );
  }

  /** `held` is null for a read of the live database. */
  #scan(
    reader: RowReader,
    held: HeldSnapshot | null,
    start: Uint8Array,
    hi: Uint8Array | null,
    limit: number,
    done: ScanDone,
  ): void {
    assertLe(limit, ROWS_MAX, 'rows of a scan');
    const lo = skipSavingsKey(start);
    const scan = async (): Promise<EngineRow[]> => {
      if (limit === 0 || (hi !== null && compareBytes(lo, hi) >= 0)) return [];
      const stored = await (held !== null && held.cursor?.busy !== true
        ? this.#cursorAt(reader, held, lo, hi, limit).next(limit)
        : reader.scan(lo, hi, limit));
      const values: StoredValue[] = stored.map((row) => row.value);
      await this.#compression.decompress(values);
      return stored.map(({ key }, i) => ({ key, value: values[i] as Uint8Array }));
    };
    // The failure may come from the rows that a cursor reads ahead.
    this.#read('scan rows', scan, [], done, (fresh) =>
      new RowReader(fresh, this.#directory).scan(lo, hi, READ_AHEAD_FACTOR * limit),
    );
  }

  /** Returns a cursor at `lo`. Sequential scans of a snapshot reuse the same one. */
  #cursorAt(
    reader: RowReader,
    held: HeldSnapshot,
    lo: Uint8Array,
    hi: Uint8Array | null,
    limit: number,
  ): RowCursor {
    const open = held.cursor;
    // The limit reflects the caller's memory budget, so the read-ahead must stay close to it.
    const suits = open !== null && open.capacity <= 2 * limit && limit <= 1.5 * open.capacity;
    if (suits && open.continues(lo, hi)) return open;
    open?.close(() => undefined);
    return (held.cursor = reader.cursor(lo, hi, limit, false));
  }

  #run(
    queue: BoundedQueue<() => void>,
    doing: string,
    work: () => Promise<void>,
    done: DiskDone,
    repeat?: StateCheck,
  ): void {
    assert(this.#closing === null, 'engine is open');
    const task = (): void => {
      const end = (failure: DiskFailure | null): void => {
        // Leave the promise chain, so that an exception in `done` is not swallowed.
        process.nextTick(() => {
          this.#running--;
          if (queue === this.#reads && --this.#runningReads === 0) this.#readsDrained?.();
          if (failure !== null) this.#fail(failure);
          done(this.#failure);
          this.#next();
        });
      };
      this.#running++;
      if (queue === this.#reads) this.#runningReads++;
      if (this.#failure !== null) {
        end(this.#failure);
        return;
      }
      if (this.#diagnosis !== null && queue === this.#urgent) return void this.#diagnosis.then(end);
      work().then(
        () => end(null),
        (error: unknown) => this.#diagnose(error, doing, repeat).then(end),
      );
    };
    assert(queue.push(task), 'queue of the engine is within its bound');
    this.#next();
  }

  #next(mayRead = this.#exclusiveWrites === 0 || this.#closing !== null): void {
    while (this.#running < OPERATIONS_MAX) {
      const task = this.#urgent.shift() ?? (mayRead ? this.#reads.shift() : undefined);
      if (task === undefined) break;
      task();
    }
    const done = this.#closing;
    if (done === null || this.#running > 0) return;
    this.#running = Number.MAX_SAFE_INTEGER;
    // RocksDB would wait for open iterators.
    for (const { cursor } of this.#held) cursor?.close(() => undefined);
    const closed = this.#keeper
      .stop()
      .then(() => this.#database.close())
      .then(() => this.#pinned.release());
    Promise.all([closed, this.#compression.close()]).then(
      () => process.nextTick(done, this.#failure),
      (error: unknown) => process.nextTick(done, diskFailure(error, `close ${this.#pinned.name}`)),
    );
  }

  /** Fails the engine once the first error is classified. No write or flush starts meanwhile. */
  async #diagnose(error: unknown, doing: string, repeat?: StateCheck): Promise<DiskFailure> {
    const state = { database: this.#database, directory: this.#directory };
    const failure = await (this.#diagnosis ??= this.#pinned.check().then(
      () => diagnose(error, doing, state, repeat),
      // The files that a replacement has deleted are no damage of the new ones.
      (replaced: unknown) => diskFailure(replaced, doing),
    ));
    this.#fail(failure);
    return failure;
  }

  #fail(failure: DiskFailure): void {
    this.#failure ??= failure;
  }

  async #flush(): Promise<void> {
    await this.#keeper.flush(() => this.#sizes.flushed(this.#database.flush()));
    await this.#measure();
  }

  async #measure(): Promise<void> {
    if (this.#closing === null) await this.#sizes.measure();
  }
}
