/** The store's interface, for `statemachine` (writes), `api` (reads) and `watch` (history). */
import type { ByteString, EngineOp, Revision } from '@conclave/base';
import type { Cache, ResponseBudget } from '@conclave/memory';
import type { RangeRequest, TxnRequest } from '@conclave/wire';
import type { CompactionHash } from './compactor.js';
import type { VersionPosition } from './key-index/key-index.js';
import type { KeyGlob } from './ranges/key-glob.js';
import type { ScrubSlice } from './read/hash-read.js';
import type { RevisionGaps } from './revision-gaps.js';
import type {
  AttachedKeys,
  CheckedWriteResult,
  HashResult,
  HistoryQuery,
  HistoryResult,
  KeyRange,
  MvccErrorCode,
  PendingRead,
  RangeResult,
  ResponseResult,
  Version,
  WriteOutcome,
  WriteRequest,
} from './types.js';
import type { IndexReader } from './read/index-reader.js';

export interface MvccStore {
  /** 1 for a new store. */
  readonly revision: Revision;
  /** -1 if never compacted. */
  readonly compactRevision: Revision;
  readonly gaps: RevisionGaps;
  readonly keyCount: number;
  /** The caches of records and responses. They remain the same objects when a state is loaded. */
  readonly caches: readonly Cache[];
  /** The memory for large responses. */
  readonly responses: ResponseBudget;
  /** Updates the metrics that count operations. Otherwise they are updated with each batch. */
  reportCounts(): void;
  /**
   * Returns the 4-byte little-endian `keyHash` of each key that changed after `revision`, or null
   * if some of those changes are no longer recorded.
   */
  changedSince(revision: Revision): Uint8Array | null;

  /**
   * Serves a validated Range at a single revision. `done` runs synchronously if the result is small
   * and in memory. Longer reads run in slices. If `glob` is set, keys that do not match are
   * ignored. If `acceptsStream` is set, a large body is streamed. Returns null only if `done` has
   * run.
   */
  range(
    request: RangeRequest,
    done: (result: RangeResult) => void,
    glob?: KeyGlob | null,
    acceptsStream?: boolean,
  ): PendingRead | null;

  /** Serves a transaction that contains only ranges. It runs like `range`. */
  readTxn(
    request: TxnRequest,
    done: (result: ResponseResult) => void,
    acceptsStream?: boolean,
  ): PendingRead;

  /**
   * Starts a write at the next revision. It cannot be canceled, and it moves keys between `leases` as it
   * proceeds. Reads do not see it until `commit`. It must not put a key twice.
   */
  stage(request: WriteRequest, leases: AttachedKeys): void;
  /** Runs one slice. Returns true after the last one. Otherwise calls `ready` for the next. */
  continueStaging(ready: () => void): boolean;
  /** Completes the staged write. The result is deterministic. */
  commit(): CheckedWriteResult;
  /** True from `stage` until `commit`. */
  readonly isStaging: boolean;
  /** True while the leases reflect a part of the staged write. */
  readonly hasMovedLeaseKeys: boolean;

  /**
   * Reads a response that contains ranges or previous values. It runs like `range`, and fails with
   * `compacted` if the history that it needs is gone. The write remains applied if it fails.
   */
  readResponse(
    outcome: WriteOutcome,
    done: (result: ResponseResult) => void,
    acceptsStream?: boolean,
  ): PendingRead;

  /**
   * Starts caching the values that a write would compare or copy now, so that it does not have to
   * wait for them later. Returns false, and does nothing, if the write needs many.
   */
  readAhead(request: WriteRequest): boolean;
  /** Returns the size of the records that the write's puts with `ignore_value` would copy now. */
  copiedBytes(request: WriteRequest): number;

  /** Sets the compact revision immediately. `compactionStep` does the physical work later. */
  compact(
    revision: Revision,
  ): { readonly ok: true } | { readonly ok: false; readonly code: MvccErrorCode };
  /** Does one step of physical compaction for the next `takeOps`. Returns false when done. */
  compactionStep(): boolean;
  /** Calls `resume` once no response delays the last `compactionStep`, possibly at once. */
  afterResponses(resume: () => void): void;
  /** The total number of versions that physical compaction has dropped. */
  readonly droppedVersions: number;
  /** Calls `done` when the physical compaction at `revision` is in a finished batch. */
  whenCompacted(revision: Revision, done: () => void): void;

  /**
   * Returns the engine operations since the last call. Their versions are served from memory until
   * `opsDone`. Only one batch may be in flight.
   */
  takeOps(): readonly EngineOp[];
  opsDone(): void;
  /** Estimated memory held by unfinished batches. */
  readonly overlayBytes: number;
  /** The keys that large writes have deleted, until those reach the engine. `overlayBytes` omits them. */
  readonly unwrittenDeletions: number;
  /** True if a caller waits until the pending changes are in the engine. */
  readonly isBatchAwaited: boolean;
  /**
   * The sum, modulo 2^32, of the CRC-32C of every record written since the store was loaded or
   * imported. A write increases it by the same amount on every member.
   */
  readonly writeChecksum: number;

  hashKv(revision: Revision, done: (result: HashResult) => void): void;
  /** Verifies one slice of records, or the first one if `from` is null. See `scrubSlice`. */
  scrub(
    from: VersionPosition | null,
    done: (slice: ScrubSlice | null) => void,
  ): VersionPosition | null;
  /** The hashes computed by recent compactions, oldest first. Members compare them. */
  readonly compactionHashes: readonly CompactionHash[];

  /**
   * Reads the events in `ranges` for up to `limit` complete revisions starting at `lo`, in order.
   * `next` is the revision to continue from, and exceeds `revision` once the reader has caught up.
   * The events own their bytes. Fails with `compacted` if lo < historyFloor.
   */
  history(query: HistoryQuery, done: (result: HistoryResult) => void): void;
  /**
   * Returns the first revision from `from` on that may have an event in `range`, using only the key
   * index. That is `from` if it is compacted, or if the range has more than `keysMax` keys.
   */
  unchangedUntil(range: KeyRange, from: Revision, keysMax: number): Revision;
  /** The compact revision, or a lower one that `retainHistory` protects. It never decreases. */
  readonly historyFloor: Revision;
  /**
   * Keeps `history` and `record` working from `revision` on, by delaying physical compaction. It
   * replaces the previous call. Infinity ends the protection, and so does a snapshot.
   */
  retainHistory(revision: Revision): void;

  readonly index: IndexReader;

  /** Reads the record of an event's `previous` version. The result is null if it is compacted. */
  record(version: Version, key: ByteString, done: (kv: Uint8Array | null) => void): void;
}
