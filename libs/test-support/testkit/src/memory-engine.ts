/**
 * An in-memory `Engine`: a Map with a sorted list of byte-string keys.
 *
 * It gives exactly the guarantees of the real engine. Batches are atomic and run one at a time.
 * Snapshots are immutable. A completed `flush` survives `crash()`, and one in flight may or may
 * not. Callbacks run through the scheduler, never synchronously. Values are copied on write and
 * shared on read, so readers must not modify them.
 */
import {
  CompressedValue,
  type StoredValue,
  concatBytes,
  type ByteString,
  type DiskDone,
  type DiskFailure,
  type Engine,
  type EngineOp,
  type EngineRow,
  type EngineSnapshot,
  type EngineSize,
  type Scheduler,
  assert,
  assertLe,
  fromByteString,
  toByteString,
} from '@conclave/base';

const ROWS_MAX = 1_000;

/** The rows at one point in time. The engine and its snapshots share them copy-on-write. */
class Rows {
  readonly map: Map<ByteString, Uint8Array>;
  readonly keys: ByteString[];
  /** The number of references besides the engine's own. */
  shares = 0;

  constructor(map: Map<ByteString, Uint8Array>, keys: ByteString[]) {
    this.map = map;
    this.keys = keys;
  }

  static empty(): Rows {
    return new Rows(new Map(), []);
  }

  copy(): Rows {
    return new Rows(new Map(this.map), this.keys.slice());
  }

  /** Returns the position of the first key >= `key`. */
  lowerBound(key: ByteString): number {
    let lo = 0;
    let hi = this.keys.length;
    while (lo < hi) {
      const mid = (lo + hi) >>> 1;
      if ((this.keys[mid] as ByteString) < key) lo = mid + 1;
      else hi = mid;
    }
    return lo;
  }

  put(key: ByteString, value: Uint8Array): void {
    if (!this.map.has(key)) {
      const last = this.keys[this.keys.length - 1];
      if (last === undefined || last < key) this.keys.push(key);
      else this.keys.splice(this.lowerBound(key), 0, key);
    }
    this.map.set(key, value);
  }

  delete(key: ByteString): void {
    if (this.map.delete(key)) this.keys.splice(this.lowerBound(key), 1);
  }

  deleteRange(lo: ByteString, hi: ByteString): void {
    const from = this.lowerBound(lo);
    const to = this.lowerBound(hi);
    if (to <= from) return;
    for (const key of this.keys.splice(from, to - from)) this.map.delete(key);
  }

  scan(lo: Uint8Array, hi: Uint8Array | null, limit: number): EngineRow[] {
    const out: EngineRow[] = [];
    const end = hi === null ? this.keys.length : this.lowerBound(toByteString(hi));
    for (let i = this.lowerBound(toByteString(lo)); i < end && out.length < limit; i++) {
      const key = this.keys[i] as ByteString;
      out.push({ key: fromByteString(key), value: this.map.get(key) as Uint8Array });
    }
    return out;
  }

  get(keys: readonly Uint8Array[]): (Uint8Array | null)[] {
    return keys.map((key) => this.map.get(toByteString(key)) ?? null);
  }
}

export type EngineOperation = 'get' | 'scan' | 'write' | 'flush' | 'reclaim' | 'measure' | 'close';

export class MemoryEngine implements Engine {
  readonly #scheduler: Scheduler;
  #rows = Rows.empty();
  #durable = Rows.empty();
  #epoch = 0;
  #writing = false;
  #closed = false;
  #failure: DiskFailure | null = null;
  #snapshots = 0;
  /** The size of all rows, including those overwritten or deleted since the last `reclaim`. */
  #putBytes = 0;
  /** The rows that the flush in flight covers. */
  #flushing: Rows | null = null;
  /** Called before each operation; returns the failure to inject, if any. A crash clears it. */
  inject: ((operation: EngineOperation) => DiskFailure | null) | null = null;
  #onClose: () => void = () => {};

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
    this.#durable = this.#rows;
    this.#rows.shares = 1;
  }

  /** Returns an engine whose durable contents are `rows`. */
  static of(scheduler: Scheduler, rows: readonly EngineRow[]): MemoryEngine {
    const engine = new MemoryEngine(scheduler);
    engine.#apply(rows.map(({ key, value }) => ({ type: 'put', key, value })));
    engine.#durable = engine.#rows;
    engine.crash();
    return engine;
  }

  /** The number of unreleased snapshots, for leak checks. */
  get openSnapshots(): number {
    return this.#snapshots;
  }

  get(
    keys: readonly Uint8Array[],
    done: (failure: DiskFailure | null, values: readonly (Uint8Array | null)[]) => void,
  ): void {
    assertLe(keys.length, ROWS_MAX, 'keys of a get');
    this.#later('get', (failure) => done(failure, failure ? [] : this.#rows.get(keys)));
  }

  /** Values of even length count as compressed. Their frame is reversed, so that misuse shows. */
  getStored(...[keys, done]: Parameters<Engine['getStored']>): void {
    const compress = (value: Uint8Array | null): StoredValue | null =>
      value !== null && value.length % 2 === 0
        ? new CompressedValue(value.toReversed(), value.length)
        : value;
    this.get(keys, (failure, values) => done(failure, values.map(compress)));
  }

  join(...[parts, done]: Parameters<Engine['join']>): void {
    const decompress = (part: StoredValue): Uint8Array =>
      part instanceof CompressedValue ? part.frame.toReversed() : part;
    this.#later('get', (failure) => done(failure, concatBytes(parts.map(decompress))));
  }

  scan(
    lo: Uint8Array,
    hi: Uint8Array | null,
    limit: number,
    done: (failure: DiskFailure | null, rows: readonly EngineRow[]) => void,
  ): void {
    assertLe(limit, ROWS_MAX, 'rows of a scan');
    this.#later('scan', (failure) => {
      done(failure, failure ? [] : this.#rows.scan(lo, hi, limit));
    });
  }

  write(ops: readonly EngineOp[], done: DiskDone): void {
    assert(!this.#writing, 'one batch in flight');
    this.#writing = true;
    this.#later('write', (failure) => {
      this.#writing = false;
      if (failure === null) this.#apply(ops);
      done(failure);
    });
  }

  snapshot(): EngineSnapshot {
    assert(!this.#closed, 'engine is open');
    const rows = this.#rows;
    rows.shares++;
    this.#snapshots++;
    const epoch = this.#epoch;
    let released = false;
    return {
      get: (keys, done) => {
        assert(!released, 'snapshot is not released');
        assertLe(keys.length, ROWS_MAX, 'keys of a get');
        this.#later('get', (failure) => done(failure, failure ? [] : rows.get(keys)));
      },
      scan: (lo, hi, limit, done) => {
        assert(!released, 'snapshot is not released');
        assertLe(limit, ROWS_MAX, 'rows of a scan');
        this.#later('scan', (failure) => done(failure, failure ? [] : rows.scan(lo, hi, limit)));
      },
      release: () => {
        assert(!released, 'snapshot is released once');
        released = true;
        rows.shares--;
        if (epoch === this.#epoch) this.#snapshots--;
      },
    };
  }

  flush(done: DiskDone): void {
    // A flush covers only the writes that completed before it was called.
    const rows = this.#rows;
    rows.shares++;
    this.#flushing = rows;
    this.#later('flush', (failure) => {
      if (this.#flushing === rows) this.#flushing = null;
      if (failure === null) {
        this.#durable.shares--;
        this.#durable = rows;
      } else rows.shares--;
      done(failure);
    });
  }

  reclaim(done: DiskDone): void {
    this.#later('reclaim', (failure) => {
      this.#putBytes = 0;
      for (const [key, value] of this.#rows.map) this.#putBytes += key.length + value.length;
      done(failure);
    });
  }

  sizeBytes(): { readonly total: number; readonly inUse: number } {
    return { total: this.#putBytes, inUse: this.#putBytes };
  }

  measure(done: (failure: DiskFailure | null, held: EngineSize) => void): void {
    const held = { rows: this.#rows.map.size, bytes: this.#putBytes };
    this.#later('measure', (failure) => done(failure, held));
  }

  /** Like the real engine, discards unflushed writes. */
  close(done: DiskDone): void {
    this.#later('close', (failure) => {
      const closed = this.#onClose;
      this.crash();
      this.#closed = true;
      closed();
      done(failure);
    });
  }

  /** Reopens a closed engine. `onClose` is called when it closes again. */
  reopen(onClose: () => void = () => {}): void {
    this.#closed = false;
    this.#onClose = onClose;
  }

  /**
   * Simulates a crash. Reverts to the last completed flush, or to the flush in flight if `flushed`
   * is set. Operations in flight never complete.
   */
  crash(flushed = false): void {
    this.#epoch++;
    if (flushed && this.#flushing !== null) this.#durable = this.#flushing;
    this.#flushing = null;
    this.inject = null;
    this.#rows = this.#durable;
    this.#rows.shares = 1;
    this.#writing = false;
    this.#closed = false;
    this.#failure = null;
    this.#snapshots = 0;
  }

  /** Returns a copy of the durable contents. */
  copy(scheduler = this.#scheduler): MemoryEngine {
    const copy = new MemoryEngine(scheduler);
    copy.#durable = this.#durable.copy();
    copy.crash();
    return copy;
  }

  /** Fails every operation until the next crash. */
  fail(failure: DiskFailure): void {
    this.#failure = failure;
  }

  /** Returns all rows, for comparing engines. */
  dump(): EngineRow[] {
    return this.#rows.scan(new Uint8Array(0), null, Number.MAX_SAFE_INTEGER);
  }

  #later(operation: EngineOperation, task: (failure: DiskFailure | null) => void): void {
    assert(!this.#closed, 'engine is open');
    const epoch = this.#epoch;
    const failure = this.inject === null ? null : this.inject(operation);
    this.#scheduler.yieldTo(() => {
      if (epoch === this.#epoch) task(this.#failure ?? failure);
    });
  }

  #apply(ops: readonly EngineOp[]): void {
    if (this.#rows.shares > 0) this.#rows = this.#rows.copy();
    for (const op of ops) {
      switch (op.type) {
        case 'put':
          this.#rows.put(toByteString(op.key), op.value.slice());
          this.#putBytes += op.key.length + op.value.length;
          break;
        case 'insert':
          assert(this.#rows.scan(op.lo, op.hi, 1).length === 0, 'an insert has an empty range');
          this.#apply(op.rows().map((row) => ({ type: 'put', ...row })));
          break;
        case 'delete':
          this.#rows.delete(toByteString(op.key));
          break;
        case 'delete-range':
          this.#rows.deleteRange(toByteString(op.lo), toByteString(op.hi));
          break;
      }
    }
  }
}
