/**
 * Implements `Engine` on RocksDB. The Raft log rebuilds everything after the last flush.
 *
 * The binding can neither sync nor disable RocksDB's write-ahead log, and a corrupt one opens
 * without an error. Every `*.log` file is therefore deleted before opening. The state is then that
 * of the last completed flush, explicit or automatic, which always ends at a batch boundary.
 *
 * Each row has a CRC-32C of its key and value, which is verified on every read. One batch is in
 * flight at a time. At most `OPERATIONS_MAX` operations use threads, and the rest are queued, with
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
  assert,
  assertLe,
  compareBytes,
  crc32c,
  toHex,
} from '@conclave/base';
import { diskFailure } from '../storage-error.js';
import { openStateDatabase } from './open-database.js';
import { FORCE_LOWEST, type RocksDatabase, type RocksSession } from './binding.js';
import { RowCursor } from './row-cursor.js';
import { CRC_BYTES, RowEncoder } from './row-checksum.js';
import { TableSizes } from './table-sizes.js';

const OPERATIONS_MAX = 5;
const WAITING_MAX = 65_536;
const ROWS_MAX = 1_000;
/** Operations of a batch that are prepared per event-loop iteration. */
const WRITE_SLICE_OPS = 8_192;

type GetDone = (failure: DiskFailure | null, values: readonly (Uint8Array | null)[]) => void;
type ScanDone = (failure: DiskFailure | null, rows: readonly EngineRow[]) => void;

/** A snapshot's iterator, positioned where its last scan ended. */
interface HeldCursor {
  cursor: RowCursor | null;
}

export class RocksEngine implements Engine {
  readonly #database: RocksDatabase;
  readonly #directory: string;
  readonly #reads = new BoundedQueue<() => void>(WAITING_MAX);
  readonly #urgent = new BoundedQueue<() => void>(16);
  #running = 0;
  #writing = false;
  readonly #encoder = new RowEncoder();
  /** One entry for each unreleased snapshot. */
  readonly #held = new Set<HeldCursor>();
  #failure: DiskFailure | null = null;
  #closing: DiskDone | null = null;
  readonly #sizes: TableSizes;
  /** Resumes `reclaim`, which waits until all snapshots are released. */
  #unheld: (() => void) | null = null;
  #reclaiming = false;

  private constructor(database: RocksDatabase, directory: string) {
    this.#database = database;
    this.#directory = directory;
    this.#sizes = new TableSizes(database);
  }

  /**
   * Opens or creates the state in `directory`. `onRepair` is called if a torn write was truncated
   * from the manifest. Throws `ConclaveError<StorageCode>`.
   */
  static async open(
    directory: string,
    onRepair: (what: string) => void = () => {},
  ): Promise<RocksEngine> {
    const engine = new RocksEngine(await openStateDatabase(directory, onRepair), directory);
    await engine.#sizes.measure();
    return engine;
  }

  get(keys: readonly Uint8Array[], done: GetDone): void {
    this.#get(this.#database, keys, done);
  }

  scan(lo: Uint8Array, hi: Uint8Array | null, limit: number, done: ScanDone): void {
    this.#scan(this.#database, null, lo, hi, limit, done);
  }

  write(ops: readonly EngineOp[], done: DiskDone): void {
    assert(!this.#writing, 'one batch in flight');
    this.#writing = true;
    this.#run(
      this.#urgent,
      'write a batch',
      async () => {
        const batch = this.#database.write({
          capacity: Math.max(8, ops.length),
          autoDestroy: true,
        });
        let rows = 0;
        let bytes = 0;
        this.#encoder.begin();
        for (let i = 0; i < ops.length; i++) {
          const op = ops[i] as EngineOp;
          // One request may change hundreds of thousands of rows, so yield periodically.
          if (i % WRITE_SLICE_OPS === WRITE_SLICE_OPS - 1) {
            await new Promise((go) => setImmediate(go));
          }
          if (op.type === 'put') {
            rows++;
            bytes += op.key.length + op.value.length;
            batch.tryPut(op.key, this.#encoder.encode(op.key, op.value));
          } else if (op.type === 'delete') batch.tryDelete(op.key);
          else if (compareBytes(op.lo, op.hi) < 0) batch.tryDeleteRange(op.lo, op.hi);
        }
        await batch.flush();
        this.#sizes.wrote(rows, bytes);
      },
      (failure) => {
        this.#writing = false;
        done(failure);
      },
    );
  }

  snapshot(): EngineSnapshot {
    assert(this.#closing === null, 'engine is open');
    const session = this.#database.snapshot();
    const held: HeldCursor = { cursor: null };
    this.#held.add(held);
    let released = false;
    return {
      get: (keys, done) => {
        assert(!released, 'snapshot is not released');
        this.#get(session, keys, done);
      },
      scan: (lo, hi, limit, done) => {
        assert(!released, 'snapshot is not released');
        this.#scan(session, held, lo, hi, limit, done);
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
    this.#run(this.#urgent, 'flush', () => this.#flush(), done);
  }

  /**
   * Frees the space of deleted rows by compacting RocksDB's tables in the background. RocksDB
   * triggers compactions by table count and size, so an idle database would never free it.
   */
  reclaim(done: DiskDone): void {
    assert(this.#closing === null, 'engine is open');
    assert(!this.#reclaiming, 'one reclaim at a time');
    this.#reclaiming = true;
    const reclaim = async (): Promise<void> => {
      // Rows that a snapshot can see cannot be removed.
      if (this.#held.size > 0) await new Promise<void>((unheld) => (this.#unheld = unheld));
      this.#unheld = null;
      if (this.#failure !== null || this.#closing !== null) return;
      await this.#flush();
      const isFlat = this.#closing === null && (await this.#isFlat());
      if (this.#closing !== null) return;
      await this.#database.compactRange(isFlat ? FORCE_LOWEST : {});
      await this.#measure();
    };
    const end = (): void => {
      this.#reclaiming = false;
      done(this.#failure);
    };
    reclaim().then(
      () => process.nextTick(end),
      (error: unknown) => {
        this.#fail(rocksFailure(error, `reclaim disk space in ${this.#directory}`));
        process.nextTick(end);
      },
    );
  }

  sizeBytes(): { readonly total: number; readonly inUse: number } {
    if (this.#sizes.isOld) {
      this.#measure().catch((error: unknown) => this.#fail(rocksFailure(error, 'measure')));
    }
    return this.#sizes.bytes;
  }

  measure(done: (failure: DiskFailure | null, held: EngineSize) => void): void {
    let held: EngineSize = { rows: 0, bytes: 0 };
    const measure = async (): Promise<void> => {
      held = await this.#sizes.held();
    };
    this.#run(this.#reads, 'estimate the data size', measure, (failure) => done(failure, held));
  }

  /** Waits for operations in flight. Unflushed writes are lost. */
  close(done: DiskDone): void {
    assert(this.#closing === null, 'engine is closed once');
    this.#closing = done;
    this.#unheld?.();
    this.#next();
  }

  #get(session: RocksSession, keys: readonly Uint8Array[], done: GetDone): void {
    assertLe(keys.length, ROWS_MAX, 'keys of a get');
    let values: (Uint8Array | null)[] = [];
    const get = async (): Promise<void> => {
      if (keys.length === 0) return;
      const batch = session.read({ capacity: Math.max(8, keys.length), autoDestroy: true });
      const found = keys.map((key) => batch.get(key));
      batch.tryFlush();
      const rows = await Promise.all(found);
      values = rows.map((row, i) =>
        row === null ? null : this.#decode(keys[i] as Uint8Array, row),
      );
    };
    this.#run(this.#reads, 'read rows', get, (failure) => done(failure, failure ? [] : values));
  }

  /** `held` is the snapshot's cursor, or null for a read of the live database. */
  #scan(
    session: RocksSession,
    held: HeldCursor | null,
    lo: Uint8Array,
    hi: Uint8Array | null,
    limit: number,
    done: ScanDone,
  ): void {
    assertLe(limit, ROWS_MAX, 'rows of a scan');
    let rows: readonly EngineRow[] = [];
    const scan = async (): Promise<void> => {
      if (limit === 0 || (hi !== null && compareBytes(lo, hi) >= 0)) return;
      if (held !== null && held.cursor?.busy !== true) {
        rows = await this.#cursorAt(session, held, lo, hi, limit).next(limit);
        return;
      }
      const cursor = this.#cursor(session, lo, hi, limit, true);
      rows = await cursor.next(limit);
      if (!cursor.ended) await new Promise<void>((closed) => cursor.close(closed));
    };
    this.#run(this.#reads, 'scan rows', scan, (failure) => done(failure, failure ? [] : rows));
  }

  /** Returns a cursor at `lo`. Sequential scans of a snapshot reuse the same one. */
  #cursorAt(
    session: RocksSession,
    held: HeldCursor,
    lo: Uint8Array,
    hi: Uint8Array | null,
    limit: number,
  ): RowCursor {
    const open = held.cursor;
    // The limit reflects the caller's memory budget, so the read-ahead must stay close to it.
    const suits = open !== null && open.capacity <= 2 * limit && limit <= 4 * open.capacity;
    if (suits && open.continues(lo, hi)) return open;
    open?.close(() => undefined);
    return (held.cursor = this.#cursor(session, lo, hi, limit, false));
  }

  #cursor(
    session: RocksSession,
    lo: Uint8Array,
    hi: Uint8Array | null,
    capacity: number,
    once: boolean,
  ): RowCursor {
    return new RowCursor(session, lo, hi, capacity, once, (key, row) => this.#decode(key, row));
  }

  /** Verifies a stored row's checksum and returns its value. Throws on a mismatch. */
  #decode(key: Uint8Array, row: Buffer): Uint8Array {
    const length = row.length - CRC_BYTES;
    const whole = length >= 0 && row.readUInt32LE(length) === crc32c(row, crc32c(key), 0, length);
    if (!whole) {
      throw Object.assign(
        new Error(
          `row ${toHex(key.subarray(0, 64))} of ${this.#directory} is corrupt: checksum mismatch`,
        ),
        { code: 'ECORRUPT' },
      );
    }
    return new Uint8Array(row.buffer, row.byteOffset, length);
  }

  #run(
    queue: BoundedQueue<() => void>,
    doing: string,
    work: () => Promise<void>,
    done: DiskDone,
  ): void {
    assert(this.#closing === null, 'engine is open');
    const task = (): void => {
      const end = (failure: DiskFailure | null): void => {
        // Leave the promise chain, so that an exception in `done` is not swallowed.
        process.nextTick(() => {
          this.#running--;
          if (failure !== null) this.#fail(failure);
          done(this.#failure);
          this.#next();
        });
      };
      this.#running++;
      if (this.#failure !== null) {
        end(this.#failure);
        return;
      }
      work().then(
        () => end(null),
        (error: unknown) => end(rocksFailure(error, `${doing} in ${this.#directory}`)),
      );
    };
    assert(queue.push(task), 'queue of the engine is within its bound');
    this.#next();
  }

  #next(): void {
    while (this.#running < OPERATIONS_MAX) {
      const task = this.#urgent.shift() ?? this.#reads.shift();
      if (task === undefined) break;
      task();
    }
    const done = this.#closing;
    if (done === null || this.#running > 0) return;
    this.#running = Number.MAX_SAFE_INTEGER;
    // RocksDB would wait for open iterators.
    for (const { cursor } of this.#held) cursor?.close(() => undefined);
    this.#database.close().then(
      () => process.nextTick(done, this.#failure),
      (error: unknown) => process.nextTick(done, rocksFailure(error, `close ${this.#directory}`)),
    );
  }

  #fail(failure: DiskFailure): void {
    this.#failure ??= failure;
  }

  async #flush(): Promise<void> {
    await this.#sizes.flushed(this.#database.flush());
    await this.#measure();
  }

  async #measure(): Promise<void> {
    if (this.#closing === null) await this.#sizes.measure();
  }

  /** Reports whether all tables are on level 0, in which case there are only a few. */
  async #isFlat(): Promise<boolean> {
    const levels = [1, 2, 3, 4, 5, 6].map((level) => `rocksdb.num-files-at-level${level}`);
    const counts = await Promise.all(levels.map((name) => this.#database.getProperty(name)));
    return counts.every((count) => Number(count) === 0);
  }
}

function rocksFailure(error: unknown, doing: string): DiskFailure {
  const cause = error instanceof Error && error.cause !== undefined ? error.cause : error;
  return diskFailure(cause, doing);
}
