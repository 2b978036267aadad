import type { ByteString, EngineOp, LongMessage, Revision } from '@conclave/base';
import type { DeleteRangeRequest, PutRequest, RangeRequest, TxnRequest } from '@conclave/wire';
import type { CompactionHash } from './compactor.js';
import type { KeyGlob } from './key-glob.js';
import type { KeyHistory } from './key-history.js';
import type { OutlineEvents } from './outline-build.js';
import type { TreeLevel } from './outline.js';

/** The data types of the store's requests, results and events. */

/** One version of a key as the key index holds it, without the value. */
export interface Version {
  readonly main: Revision;
  readonly sub: number;
  readonly create: Revision;
  /** 1 for the first put of a generation, and 0 for a tombstone. */
  readonly version: number;
  /** 0n if the key has no lease. */
  readonly lease: bigint;
  readonly tombstone: boolean;
}

/** A change to one key. */
export interface MvccEvent {
  readonly type: 'put' | 'delete';
  readonly key: ByteString;
  readonly main: Revision;
  readonly sub: number;
  /** The encoded KeyValue. For a delete, it contains only the key and mod_revision. */
  readonly kv: Uint8Array;
  /** Equals `main` if the put created the key. 0 for a delete. */
  readonly create: Revision;
  /**
   * The key's version before revision `main`, which a watch reports as prev_kv. Null if the event
   * creates the key, even if the same transaction deleted it first.
   */
  readonly previous: Version | null;
}

export type MvccErrorCode =
  | 'compacted'
  | 'future-revision'
  | 'key-not-found'
  | 'lease-not-found'
  | 'invalid-sort-option';

export type RangeResult =
  | {
      readonly ok: true;
      /** The store's revision at the time of the read, not the requested revision. */
      readonly revision: Revision;
      /** The encoded RangeResponse without its header. */
      readonly body: Uint8Array;
      readonly count: number;
      /** The chunked body of a large response, if the caller accepts one. `body` is then empty. */
      readonly long?: LongMessage;
    }
  | { readonly ok: false; readonly code: MvccErrorCode };

/** A change of the lease that a key is attached to. 0n means no lease. */
export interface LeaseMove {
  readonly key: ByteString;
  readonly from: bigint;
  readonly to: bigint;
}

export type WriteResult =
  | {
      readonly ok: true;
      /** Revision after the write; unchanged if nothing was modified. */
      readonly revision: Revision;
      /** The response message without its header. */
      readonly body: Uint8Array;
      /** In order, and all with `main === revision`. Empty if nothing was modified. */
      readonly events: readonly MvccEvent[];
      readonly leaseMoves: readonly LeaseMove[];
    }
  | { readonly ok: false; readonly code: MvccErrorCode };

export type WriteRequest =
  | { readonly type: 'put'; readonly request: PutRequest }
  | { readonly type: 'delete-range'; readonly request: DeleteRangeRequest }
  | { readonly type: 'txn'; readonly request: TxnRequest }
  /** Deletes the keys in key order in one revision, when a lease is revoked or expires. */
  | { readonly type: 'delete-keys'; readonly keys: readonly ByteString[] };

export type HashResult =
  | {
      readonly ok: true;
      readonly hash: number;
      readonly revision: Revision;
      readonly hashRevision: Revision;
      readonly compactRevision: Revision;
    }
  | { readonly ok: false; readonly code: MvccErrorCode };

export interface HistoryEvent extends MvccEvent {
  /** The encoded previous KeyValue. Null if not requested, compacted, or the key was created. */
  readonly prevKv: Uint8Array | null;
}

export interface HistoryQuery {
  readonly lo: Revision;
  readonly ranges: readonly KeyRange[];
  readonly limit: number;
  readonly prevKv: boolean;
}

export type HistoryResult =
  | { readonly ok: true; readonly events: readonly HistoryEvent[]; readonly next: Revision }
  | { readonly ok: false; readonly code: 'compacted'; readonly compactRevision: Revision };

export interface Store {
  /** 1 for a new store. */
  readonly revision: Revision;
  /** -1 if never compacted. */
  readonly compactRevision: Revision;
  readonly keyCount: number;
  /**
   * Returns the 4-byte little-endian `keyHash` of each key that changed after `revision`, or null
   * if some of those changes are no longer recorded.
   */
  changedSince(revision: Revision): Uint8Array | null;

  /**
   * Serves a validated Range at a single revision. `done` runs synchronously if the result is small
   * and in memory. Longer reads run in slices. If `glob` is set, keys that do not match are
   * ignored. If `acceptsChunks` is set, a large body may be returned in chunks.
   */
  range(
    request: RangeRequest,
    done: (result: RangeResult) => void,
    glob?: KeyGlob | null,
    takesLong?: boolean,
  ): void;

  /** Builds an outline at `revision`, or at the current one if 0. Returns a cancel function. */
  outline(level: TreeLevel, revision: Revision, events: OutlineEvents): () => void;

  /** Serves a transaction that contains only ranges. It runs like `range`. */
  readTxn(request: TxnRequest, done: (result: WriteResult) => void): void;

  /**
   * Loads the records that `write` needs. Returns true if they are already in memory. Otherwise
   * calls `ready` when they are. No other write may be applied in between.
   */
  prefetch(request: WriteRequest, ready: () => void): boolean;

  /** Applies a write at revision + 1. The result is deterministic. */
  write(request: WriteRequest, leaseExists: (id: bigint) => boolean): WriteResult;

  /** Sets the compact revision immediately. `compactionStep` does the physical work later. */
  compact(
    revision: Revision,
  ): { readonly ok: true } | { readonly ok: false; readonly code: MvccErrorCode };
  /** Does one step of physical compaction for the next `takeOps`. Returns false when done. */
  compactionStep(): boolean;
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

  hashKv(revision: Revision, done: (result: HashResult) => void): void;
  /** The hashes computed by recent compactions, oldest first. Members compare them. */
  readonly compactionHashes: readonly CompactionHash[];

  /**
   * Reads the events in `ranges` for up to `limit` complete revisions starting at `lo`, in order.
   * `next` is the revision to continue from, and exceeds `revision` once the reader has caught up.
   * Fails with `compacted` if lo < compactRevision.
   */
  history(query: HistoryQuery, done: (result: HistoryResult) => void): void;

  /** Walks the key index. See `KeyIndex.walk`. */
  walk(
    from: ByteString,
    end: ByteString | null,
    max: number,
    visit: (history: KeyHistory) => boolean,
  ): ByteString | null;

  /** Reads the record of an event's `previous` version. The result is null if it is compacted. */
  record(version: Version, key: ByteString, done: (kv: Uint8Array | null) => void): void;
}

/** The range `[key, end)`. A null `end` is unbounded. A single key k is [k, k + '\0'). */
export interface KeyRange {
  readonly key: ByteString;
  readonly end: ByteString | null;
}
