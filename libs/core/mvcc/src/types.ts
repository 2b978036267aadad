import type { ByteString, Revision, StreamedMessage } from '@conclave/base';
import type { DeleteRangeRequest, PutRequest, QuotaViolation, TxnRequest } from '@conclave/wire';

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

/** A version with the checksum and size of its record, from which HashKV is computed. */
export interface StoredVersion extends Version {
  /** The record's CRC-32C as a signed integer, which V8 stores without allocating. */
  readonly crc: number;
  readonly size: number;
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

/** The last two occur only if the caller accepts a stream. */
export type ReadErrorCode = MvccErrorCode | 'response-memory' | 'response-too-large';

export type RangeResult =
  | {
      readonly ok: true;
      /** The store's revision at the time of the read, not the requested revision. */
      readonly revision: Revision;
      /** The encoded RangeResponse without its header. */
      readonly body: Uint8Array;
      readonly count: number;
      /** The body of a large response, if the caller accepts a stream. `body` is then empty. */
      readonly stream?: StreamedMessage;
    }
  | { readonly ok: false; readonly code: ReadErrorCode };

/** A change of the lease that a key is attached to. 0n means no lease. */
export interface LeaseMove {
  readonly key: ByteString;
  readonly from: bigint;
  readonly to: bigint;
}

/** The leases, as a staged write uses them. */
export interface AttachedKeys {
  exists(id: bigint): boolean;
  move(key: ByteString, from: bigint, to: bigint): void;
}

/** A revision with too many changes to list. Watchers read its events from the history. */
export interface LargeRevision {
  readonly main: Revision;
  /** Ranges that contain all changed keys. */
  readonly ranges: readonly KeyRange[];
  /** Creates the events. Valid until the next compaction. */
  events(): Iterable<MvccEvent>;
}

export type WriteResult =
  | {
      readonly ok: true;
      /** Revision after the write; unchanged if nothing was modified. */
      readonly revision: Revision;
      /** The response message without its header. */
      readonly body: Uint8Array;
      /** In order, and all with `main === revision`. Empty if nothing changed, or for `large`. */
      readonly events: readonly MvccEvent[];
      /** Empty for a staged write, which has already moved its keys. */
      readonly leaseMoves: readonly LeaseMove[];
      readonly large?: LargeRevision;
    }
  | { readonly ok: false; readonly code: MvccErrorCode };

/** The result of a write that was applied from the log, and so checked against the quotas. */
export type CheckedWriteResult =
  | WriteResult
  | { readonly ok: false; readonly code: 'quota-exceeded'; readonly violation: QuotaViolation };

/** `stream` is as in `RangeResult`. */
export type ReadTxnResult =
  | (WriteResult & { readonly ok: true; readonly stream?: StreamedMessage })
  | { readonly ok: false; readonly code: ReadErrorCode };

/** A read that has not delivered its result. */
export interface PendingRead {
  /** Stops the read and frees its memory. No result is delivered. */
  cancel(): void;
}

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
  /** The first sub revision to read in revision `lo`. Default: 0. */
  readonly sub?: number;
  /** The number of versions to examine. If it is set, the result may end inside revision `lo`. */
  readonly rowsMax?: number;
  /** Reads larger pages, outside the time budget of background jobs, to keep up with writes. */
  readonly isUrgent?: boolean;
}

export type HistoryResult =
  | {
      readonly ok: true;
      readonly events: readonly HistoryEvent[];
      readonly next: Revision;
      /** Set if the result ends inside revision `next`: the sub revision to continue from. */
      readonly nextSub?: number;
    }
  | { readonly ok: false; readonly code: 'compacted'; readonly compactRevision: Revision };

/** The range `[key, end)`. A null `end` is unbounded. A single key k is [k, k + '\0'). */
export interface KeyRange {
  readonly key: ByteString;
  readonly end: ByteString | null;
}
