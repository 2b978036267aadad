import type { ByteString, Revision, Scheduler } from '@conclave/base';
import type { KeyHistory } from '../key-index/key-history.js';
import type { StoreState } from '../state.js';
import type { MvccErrorCode } from '../types.js';
import type { ActiveRead } from './active-reads.js';
import { readRevision, startRead } from './range-read.js';

/** Read-only access to the key index, for long scans that are implemented outside this package. */
export class IndexReader {
  readonly scheduler: Scheduler;
  readonly #state: StoreState;
  readonly #isLoaded: () => boolean;

  constructor(state: StoreState, isLoaded: () => boolean) {
    this.scheduler = state.scheduler;
    this.#state = state;
    this.#isLoaded = isLoaded;
  }

  get revision(): Revision {
    return this.#state.revision;
  }

  get compactRevision(): Revision {
    return this.#state.compactRevision;
  }

  /** Changes when the state is replaced, which invalidates all positions in the index. */
  get generation(): number {
    return this.#state.records.epoch;
  }

  /** The number of keys, including deleted ones that are not compacted. */
  get size(): number {
    return this.#state.index.size;
  }

  get versions(): number {
    return this.#state.index.versions;
  }

  /** An upper bound for the length of every key. */
  get keyLengthMax(): number {
    return this.#state.index.recordBytesMax(1);
  }

  /** Returns the revision at which to read, or the reason why it is unreadable. 0 means the current one. */
  resolve(requested: Revision): Revision | MvccErrorCode {
    return readRevision(this.#state, requested);
  }

  /** Counts the keys of `[from, end)` that exist now, including a write in progress, in O(log n). */
  countLive(from: ByteString, end: ByteString | null): number {
    return this.#state.index.count(from, end, Number.MAX_SAFE_INTEGER, Infinity).count;
  }

  /** See `KeyIndex.sampleLive`. */
  sampleLive(
    from: ByteString,
    end: ByteString | null,
    visit: (history: KeyHistory) => number,
  ): void {
    this.#state.index.sampleLive(from, end, visit);
  }

  /** See `KeyIndex.walk`. */
  walk(
    from: ByteString,
    end: ByteString | null,
    max: number,
    visit: (history: KeyHistory) => boolean,
  ): ByteString | null {
    return this.#state.index.walk(from, end, max, visit);
  }

  /** Calls `read.restart` as soon as the store is loaded. */
  start(read: ActiveRead): void {
    startRead(this.#state, this.#isLoaded(), read);
  }

  /** Until `release`, compaction waits for the read, and it is restarted if the state is replaced. */
  hold(read: ActiveRead): void {
    this.#state.reads.add(read);
  }

  release(read: ActiveRead): void {
    this.#state.reads.remove(read);
  }
}
