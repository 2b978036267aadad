/**
 * Looks up the record of a version in the overlay, the caches and finally the engine.
 *
 * The misses of one event-loop iteration are batched, because a single-row read costs several times
 * more per row. Each engine call has at most `GET_KEYS_MAX` keys or about `GET_BYTES_MAX`, and at most
 * `GETS_MAX` calls are in flight. The slices of large reads are batches already, and their callers limit them.
 */
import {
  CompressedValue,
  type StoredValue,
  type StoredValueReader,
  assertDefined,
  type DiskFailure,
  type EngineReader,
  Fifo,
  type Revision,
  type Scheduler,
  yieldToBackground,
  fatalCauseOf,
  announcePart,
} from '@conclave/base';
import type { Cache } from '@conclave/memory';
import { Slab } from '../encoding/record.js';
import { versionRow } from '../encoding/rows.js';
import { RecordCache, WriteCache } from './caches.js';
import { Overlay } from './overlay.js';
import { RangeCache } from './range-cache.js';

const GET_KEYS_MAX = 1_000;
const GET_BYTES_MAX = 1024 * 1024;
const GETS_MAX = 4;
/** Deliberately high, because slices that are too small do less harm than oversized ones. */
const INITIAL_MEAN_BYTES = 4_096;
/** The weight of the newest record in the moving average. */
const MEAN_SHARE = 1 / 64;
/** Target bytes of records per event-loop iteration. */
const SLICE_BYTES = 256 * 1024;
const SLICE_ROWS_MIN = 4;
/** Replaced records stay in the range cache until they are evicted, so its size follows the data. */
const RANGE_CACHE_BYTES_MIN = 8 * 1024 * 1024;
const RANGE_CACHE_DATA_FACTOR = 2;

/** Identifies a record by its main and sub revision. */
export interface RecordRevision {
  readonly main: Revision;
  readonly sub: number;
  /** The size of the record, if the caller knows it. */
  readonly size?: number;
}

/** A pending `fetch`. `left` is the number of records still missing. */
interface Fetch {
  readonly records: Uint8Array[];
  readonly isCached: boolean;
  readonly id: number;
  left: number;
  readonly done: (records: readonly Uint8Array[]) => void;
}

interface Miss {
  readonly revision: RecordRevision;
  readonly slot: number;
  readonly fetch: Fetch;
}

export interface RecordStorePorts {
  readonly scheduler: Scheduler;
  /** Called if a read fails or a row is missing. It must stop the process. */
  readonly failed: (message: string, cause?: 'damaged') => void;
  /** Returns the memory that the range cache may use in addition to its share of the caches. */
  readonly spareBytes: () => number;
}

export class RecordStore implements Cache {
  overlay: Overlay;
  /** A snapshot of an engine is only an `EngineReader`. */
  engine: EngineReader & Partial<StoredValueReader>;
  /** The number of records that have been looked up. */
  lookups = 0;
  /** The ID of the last fetch that needed the engine. */
  lastFetch = 0;
  /** Moving average of the sizes of records read from the engine. */
  #meanBytes = INITIAL_MEAN_BYTES;
  readonly #written: WriteCache;
  readonly #cache: RecordCache;
  readonly #ranged = new RangeCache();
  /** Whether the range cache can hold all data without compression. */
  #fitsUncompressed = true;
  readonly #keys = new Slab();
  readonly #cacheBytesMax: number;
  /** What `resize` allows for all three caches. */
  #allowedBytes = Infinity;
  readonly #ports: RecordStorePorts;
  #queue: Miss[] = [];
  #scheduled = false;
  #gets = 0;
  #epoch = 0;
  /** The fetches that needed the engine, from the oldest that has not finished. */
  readonly #pending = new Fifo<Pick<Fetch, 'id' | 'left'>>();

  constructor(engine: EngineReader, cacheBytesMax: number, ports: RecordStorePorts) {
    this.engine = engine;
    this.overlay = new Overlay(1);
    this.#written = new WriteCache(cacheBytesMax / 2);
    this.#cache = new RecordCache(cacheBytesMax / 2);
    this.#cacheBytesMax = cacheBytesMax;
    this.#ports = ports;
  }

  /** Incremented by `reset`. Callbacks from an earlier epoch must be ignored. */
  get epoch(): number {
    return this.#epoch;
  }

  /** The size of the caches, without the overlay. */
  get bytes(): number {
    return this.#written.bytes + this.#cache.bytes + this.#ranged.bytes;
  }

  get plannedBytes(): number {
    return this.#cacheBytesMax + this.#ports.spareBytes();
  }

  /** The spare memory is given up first. */
  resize(bytesMax: number): void {
    this.#allowedBytes = bytesMax < this.plannedBytes ? bytesMax : Infinity;
    const halfBytes = Math.min(bytesMax, this.#cacheBytesMax) / 2;
    this.#written.resize(halfBytes);
    this.#cache.resize(halfBytes);
    if (this.#ranged.bytes > 0 && this.bytes > bytesMax) this.#resizeRangeCache();
  }

  /** The estimated number of records to process per event-loop iteration. */
  get sliceRows(): number {
    return Math.max(SLICE_ROWS_MIN, Math.floor(SLICE_BYTES / this.#meanBytes));
  }

  /** Runs `task` as a background slice, unless `epoch` has ended by then. */
  yieldTo(epoch: number, task: () => void): void {
    yieldToBackground(this.#ports.scheduler, () => {
      if (epoch === this.#epoch) task();
    });
  }

  /** Returns the record if it is in memory and not compressed, or null. Do not modify it. */
  peek(main: Revision, sub: number): Uint8Array | null {
    const record = this.#peekStored(main, sub);
    return record instanceof CompressedValue ? null : record;
  }

  #peekStored(main: Revision, sub: number): StoredValue | null {
    this.lookups++;
    return (
      this.overlay.record(main, sub) ??
      this.#written.get(main, sub) ??
      this.#cache.get(main, sub) ??
      this.#ranged.get(main, sub)
    );
  }

  /**
   * Calls `done` with the records in the requested order, synchronously if all are in memory. Clear
   * `isCached` for records that are unlikely to be read again.
   */
  fetch(
    revisions: readonly RecordRevision[],
    done: (records: readonly Uint8Array[]) => void,
    isCached = true,
  ): void {
    const records: Uint8Array[] = [];
    records.length = revisions.length;
    let fetch: Fetch | null = null;
    for (let slot = 0; slot < revisions.length; slot++) {
      const revision = revisions[slot] as RecordRevision;
      const record = this.peek(revision.main, revision.sub);
      if (record !== null) {
        records[slot] = record;
        continue;
      }
      fetch ??= { records, isCached, id: ++this.lastFetch, left: 0, done };
      fetch.left++;
      this.#queue.push({ revision, slot, fetch });
    }
    if (fetch === null) return done(records);
    this.#pending.push(fetch);
    this.#schedule();
  }

  /**
   * Like `fetch`, for one slice of a large read. It evicts no frequently used records, and may
   * return compressed ones for `join`.
   */
  fetchSlice(
    revisions: readonly RecordRevision[],
    done: (records: readonly StoredValue[]) => void,
  ): void {
    const records = revisions.map(({ main, sub }) => this.#peekStored(main, sub));
    const missing = revisions.filter((_, slot) => records[slot] === null);
    if (missing.length === 0) return done(records as StoredValue[]);
    const fetch = { id: ++this.lastFetch, left: missing.length };
    this.#pending.push(fetch);
    const found = this.#unlessReset('get', (values: readonly (StoredValue | null)[]) => {
      fetch.left = 0;
      this.#dropFinished();
      let slot = -1;
      for (const [i, revision] of missing.entries()) {
        const record = values[i];
        if (!this.#accept(revision, record)) return;
        slot = records.indexOf(null, slot + 1);
        // The copy lets the engine's buffer die young. Old buffers are all freed in one long pause.
        records[slot] = this.#ranged.add(revision.main, revision.sub, record);
      }
      done(records as StoredValue[]);
    });
    const { engine } = this;
    const keys = missing.map((revision) => this.#rowOf(revision));
    this.#resizeRangeCache();
    if (this.#fitsUncompressed || engine.getStored === undefined) engine.get(keys, found);
    else engine.getStored(keys, found);
  }

  /** Decompresses and concatenates parts, some of which `fetchSlice` has returned. */
  join(parts: readonly StoredValue[], done: (joined: Uint8Array) => void): void {
    const join = assertDefined(this.engine.join, 'the engine that compresses can decompress');
    join.call(this.engine, parts, this.#unlessReset('decompression', done));
  }

  /** Reports whether all fetches up to this ID have finished. */
  hasFetched(id: number): boolean {
    return id < (this.#pending.peek()?.id ?? Infinity);
  }

  #dropFinished(): void {
    while (this.#pending.peek()?.left === 0) this.#pending.shift();
  }

  opsDone(): void {
    this.overlay.finished(this.#written);
    if (this.#ranged.bytes > 0) this.#resizeRangeCache();
  }

  /** Gives the range cache the memory that the other caches do not use. */
  #resizeRangeCache(): void {
    const used = this.#written.bytes + this.#cache.bytes;
    const free = Math.min(this.plannedBytes, this.#allowedBytes) - used;
    const size = this.engine.sizeBytes?.();
    const data = size?.inUse ?? Infinity;
    this.#fitsUncompressed = data <= free;
    this.#ranged.limit(
      Math.min(free, RANGE_CACHE_BYTES_MIN + RANGE_CACHE_DATA_FACTOR * data),
      size?.inUse,
    );
  }

  /** Discards all state. Pending fetches never complete. */
  reset(overlay: Overlay): void {
    this.#epoch++;
    this.overlay = overlay;
    this.#written.clear();
    this.#cache.clear();
    this.#ranged.clear();
    this.#queue = [];
    this.#pending.clear();
    this.#gets = 0;
  }

  #schedule(): void {
    if (this.#scheduled || this.#gets >= GETS_MAX) return;
    this.#scheduled = true;
    this.#ports.scheduler.yieldTo(() => {
      this.#scheduled = false;
      while (this.#queue.length > 0 && this.#gets < GETS_MAX) this.#get();
    });
  }

  #get(): void {
    const misses = this.#queue.splice(0, this.#batchLength());
    const found = this.#unlessReset('get', (values: readonly (Uint8Array | null)[]) => {
      this.#gets--;
      for (let i = 0; i < misses.length; i++) this.#found(misses[i] as Miss, values[i]);
      if (this.#ranged.bytes > 0) this.#resizeRangeCache();
      if (this.#queue.length > 0) this.#schedule();
    });
    const keys = misses.map(({ revision }) => this.#rowOf(revision));
    this.#gets++;
    this.engine.get(keys, found);
  }

  #batchLength(): number {
    let [length, bytes] = [0, 0];
    for (const { revision } of this.#queue) {
      bytes += revision.size ?? 0;
      if (++length === GET_KEYS_MAX || bytes >= GET_BYTES_MAX) break;
    }
    return length;
  }

  #rowOf({ main, sub }: RecordRevision): Uint8Array {
    return versionRow(main, sub, false, this.#keys);
  }

  /** Returns the callback for an engine call. It ignores a result from before a `reset`. */
  #unlessReset<T>(what: string, done: (result: T) => void) {
    const epoch = this.#epoch;
    return (failure: DiskFailure | null, result: T): void => {
      if (epoch !== this.#epoch) return;
      if (failure !== null) this.#ports.failed(failureText(what, failure), fatalCauseOf(failure));
      else done(result);
    };
  }

  #found({ revision, slot, fetch }: Miss, record: Uint8Array | null | undefined): void {
    if (!this.#accept(revision, record)) return;
    if (fetch.isCached) this.#cache.put(revision.main, revision.sub, record);
    fetch.records[slot] = record;
    if (--fetch.left > 0) return;
    this.#dropFinished();
    fetch.done(fetch.records);
  }

  /** Counts a record from the engine, or reports that it is missing. */
  #accept<T extends StoredValue>(at: RecordRevision, record: T | null | undefined): record is T {
    if (record === null || record === undefined) {
      this.#ports.failed(`state: the record of revision ${at.main}.${at.sub} is missing`);
      return false;
    }
    announcePart(record.length);
    this.#meanBytes += (record.length - this.#meanBytes) * MEAN_SHARE;
    return true;
  }
}

export function failureText(what: string, failure: DiskFailure): string {
  return `state: ${what} failed: ${failure.code} ${failure.message}`;
}
