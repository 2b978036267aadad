/**
 * Looks up the record of a version in the overlay, the caches and finally the engine.
 *
 * The misses of one event-loop iteration are batched, because a single-row read costs several times
 * more per row. Each engine call has at most `GET_KEYS_MAX` keys, and at most `GETS_MAX` calls are
 * in flight.
 */
import {
  type DiskFailure,
  type EngineReader,
  type Revision,
  type Scheduler,
  yieldToBackground,
} from '@conclave/base';
import { versionRow } from '../encoding/rows.js';
import { RangeCache, RecordCache, WriteCache } from './caches.js';
import { Overlay } from './overlay.js';

const GET_KEYS_MAX = 1_000;
const GETS_MAX = 4;
/** Deliberately high, because slices that are too small do less harm than oversized ones. */
const INITIAL_MEAN_BYTES = 4_096;
/** The weight of the newest record in the moving average. */
const MEAN_SHARE = 1 / 64;
/** Target bytes of records per event-loop iteration. */
const SLICE_BYTES = 256 * 1024;
const SLICE_ROWS_MIN = 4;

/** Identifies a record by its main and sub revision. */
export interface RecordRevision {
  readonly main: Revision;
  readonly sub: number;
}

/** A pending `fetch`. `left` is the number of records still missing. */
interface Fetch {
  readonly records: Uint8Array[];
  /** Whether the records go to the range cache instead of the record cache. */
  readonly isLarge: boolean;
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
  readonly failed: (message: string) => void;
}

export class RecordStore {
  overlay: Overlay;
  engine: EngineReader;
  /** The number of records that have been looked up. */
  lookups = 0;
  /** Moving average of the sizes of records read from the engine. */
  #meanBytes = INITIAL_MEAN_BYTES;
  readonly #written: WriteCache;
  readonly #cache: RecordCache;
  readonly #ranged = new RangeCache();
  readonly #cacheBytesMax: number;
  readonly #ports: RecordStorePorts;
  #queue: Miss[] = [];
  #scheduled = false;
  #gets = 0;
  #epoch = 0;

  constructor(engine: EngineReader, cacheBytesMax: number, ports: RecordStorePorts) {
    this.engine = engine;
    this.overlay = new Overlay(1);
    this.#written = new WriteCache(cacheBytesMax / 2);
    this.#cache = new RecordCache(cacheBytesMax / 2);
    this.#cacheBytesMax = cacheBytesMax;
    this.#resizeRangeCache();
    this.#ports = ports;
  }

  /** Incremented by `reset`. Callbacks from an earlier epoch must be ignored. */
  get epoch(): number {
    return this.#epoch;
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

  /** Returns the record if it is in memory, or null. The caller must not modify it. */
  peek(main: Revision, sub: number): Uint8Array | null {
    this.lookups++;
    const written = this.overlay.record(main, sub);
    if (written !== null) return written;
    return (
      this.#written.get(main, sub) ?? this.#cache.get(main, sub) ?? this.#ranged.get(main, sub)
    );
  }

  /**
   * Calls `done` with the records in the requested order, synchronously if all are in memory. Set
   * `isLarge` for a large read, so that it does not evict frequently used records.
   */
  fetch(
    revisions: readonly RecordRevision[],
    done: (records: readonly Uint8Array[]) => void,
    isLarge = false,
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
      if (fetch === null) fetch = { records, isLarge, left: 0, done };
      fetch.left++;
      this.#queue.push({ revision, slot, fetch });
    }
    if (fetch === null) done(records);
    else this.#schedule();
  }

  opsDone(): void {
    this.overlay.finished(this.#written);
    this.#resizeRangeCache();
  }

  /** Gives the range cache the memory that the other caches do not use. */
  #resizeRangeCache(): void {
    this.#ranged.limit(this.#cacheBytesMax - this.#written.bytes - this.#cache.bytes);
  }

  /** Discards all state. Pending fetches never complete. */
  reset(overlay: Overlay): void {
    this.#epoch++;
    this.overlay = overlay;
    this.#written.clear();
    this.#cache.clear();
    this.#ranged.clear();
    this.#queue = [];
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
    const misses = this.#queue.splice(0, GET_KEYS_MAX);
    const keys = misses.map((miss) => versionRow(miss.revision.main, miss.revision.sub, false));
    const epoch = this.#epoch;
    this.#gets++;
    this.engine.get(keys, (failure, values) => {
      if (epoch !== this.#epoch) return;
      this.#gets--;
      if (failure !== null) this.#ports.failed(failureText('get', failure));
      else for (let i = 0; i < misses.length; i++) this.#found(misses[i] as Miss, values[i]);
      this.#resizeRangeCache();
      if (this.#queue.length > 0) this.#schedule();
    });
  }

  #found(miss: Miss, record: Uint8Array | null | undefined): void {
    const { main, sub } = miss.revision;
    if (record === null || record === undefined) {
      this.#ports.failed(`state: the record of revision ${main}.${sub} is missing`);
      return;
    }
    this.#meanBytes += (record.length - this.#meanBytes) * MEAN_SHARE;
    const { isLarge, records } = miss.fetch;
    if (!isLarge) this.#cache.put(main, sub, record);
    // The copy lets the engine's buffer die young. Old buffers are all freed in one long pause.
    records[miss.slot] = isLarge ? this.#ranged.add(main, sub, record) : record;
    miss.fetch.left--;
    if (miss.fetch.left === 0) miss.fetch.done(miss.fetch.records);
  }
}

export function failureText(what: string, failure: DiskFailure): string {
  return `state: ${what} failed: ${failure.code} ${failure.message}`;
}
