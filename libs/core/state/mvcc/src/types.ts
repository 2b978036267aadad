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
  /** The size of its record. */
  readonly size: number;
}

/** A version with the checksum of its record, from which HashKV is computed. */
export interface StoredVersion extends Version {
  /** The record's CRC-32C as a signed integer, which V8 stores without allocating. */
  readonly crc: number;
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

/** The last three occur only for a read that uses the response budget. */
export type ReadErrorCode =
  | MvccErrorCode
  | 'response-memory'
  | 'response-too-large'
  | 'sort-too-large';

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

/** The leases, as a write uses them. 0n means no lease. */
export interface AttachedKeys {
  exists(id: bigint): boolean;
  move(key: ByteString, from: bigint, to: bigint): void;
}

/** A revision with too many changes to list. Watchers read its events from the history. */
export interface LargeRevision {
  readonly main: Revision;
  /** Ranges that contain all changed keys. */
  readonly ranges: readonly KeyRange[];
  /**
   * Creates the events of a range, in order. Returns null if the index has more than `keysMax` keys
   * in that range. Valid until the next compaction.
   */
  events(range: KeyRange, keysMax: number): MvccEvent[] | null;
}

/** Everything that is needed, apart from history, to produce the response to an applied write. */
export interface WriteOutcome {
  readonly request: WriteRequest;
  /** The revision after the write. */
  readonly revision: Revision;
  /**
   * One number for each transaction and each delete that ran, in order: 1 if the transaction
   * succeeded or else 0, and the number of deleted keys. Sessions store these numbers.
   */
  readonly choices: readonly number[];
}

export type WriteResult =
  | {
      readonly ok: true;
      /** Revision after the write; unchanged if nothing was modified. */
      readonly revision: Revision;
      /** The response without its header, or null if it must be read with `readResponse`. */
      readonly body: Uint8Array | null;
      readonly outcome: WriteOutcome;
      /** In order, and all with `main === revision`. Empty if nothing changed, or for `large`. */
      readonly events: readonly MvccEvent[];
      readonly large: LargeRevision | null;
    }
  | { readonly ok: false; readonly code: MvccErrorCode };

/** The result of a write that was applied from the log, and so checked against the quotas. */
export type CheckedWriteResult =
  | WriteResult
  | { readonly ok: false; readonly code: 'quota-exceeded'; readonly violation: QuotaViolation };

/** The response to a transaction or a write. `body` and `stream` are as in `RangeResult`. */
export type ResponseResult =
  | {
      readonly ok: true;
      readonly revision: Revision;
      readonly body: Uint8Array;
      readonly stream?: StreamedMessage;
    }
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
  /** The most that one page may take, even if all of its rows are as large as the largest later record. */
  readonly pageBytesMax?: number;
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
