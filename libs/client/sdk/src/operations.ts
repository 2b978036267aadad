/**
 * Key-value operations, and their conversion to and from protocol messages. `client.kv` and
 * transactions share the conversions, so an operation behaves the same in both.
 */
import {
  type DeleteRangeRequest,
  type DeleteRangeResponse,
  type PutRequest,
  type PutResponse,
  type RangeRequest,
  type RangeResponse,
  type RequestOp,
  type ResponseHeader,
  type ResponseOp,
  SortOrder,
  SortTarget,
} from '@conclave/wire';
import { ClientError } from './client-error.js';
import type { Entry } from './entry.js';
import { toBytes, type Key, type KeyRange, type KeySpace, type Value } from './key-space.js';
import { wholeSeconds } from './lease/lease.js';
import type { LeasesByTtl } from './lease/ttl-leases.js';
import { warnAboutUnknownOptions } from './usage-warnings.js';

/** Options for reads. */
export interface GetOptions {
  /** Reads the state at this past revision. Default: the current state. */
  readonly revision?: number;
  /**
   * Reads from one member's local state without consulting the leader. This has lower latency, but may
   * return stale data. Default: a linearizable read.
   */
  readonly serializable?: boolean;
}

/** Options for writing a key. */
export interface PutOptions {
  /**
   * Deletes the key after this many seconds, even if this process is still running. The client grants a
   * new lease for it, which costs one extra request. The server may raise a short TTL to its minimum,
   * about 2 s. 0 means no expiry. Ignored, with a warning, if `lease` or `keepLease` is set.
   */
  readonly ttl?: number | undefined;
  /** Attaches the key to a lease. The key is deleted when the lease expires or is revoked. */
  readonly lease?: bigint | { readonly id: bigint };
  /**
   * Keeps the key's current lease, which a put otherwise detaches. The key must exist. Default: false,
   * but see `TypedKey.update()` and `Tx.put()`.
   */
  readonly keepLease?: boolean;
  /** Returns the previous entry in `PutResult.previous`. */
  readonly previous?: boolean;
}

/** Options for reading a range. */
export interface ListOptions extends GetOptions {
  /** The maximum number of entries to return. Default: no limit. */
  readonly limit?: number;
  /** The sort order. Default: ascending by key. */
  readonly sort?: { readonly by: SortBy; readonly descending?: boolean };
  /** Omits the values. */
  readonly keysOnly?: boolean;
  /** Returns only keys that were last written at or after this revision. */
  readonly minRevision?: number;
  /** Returns only keys that were last written at or before this revision. */
  readonly maxRevision?: number;
  /** Returns only keys that were created at or after this revision. */
  readonly minCreateRevision?: number;
  /** Returns only keys that were created at or before this revision. */
  readonly maxCreateRevision?: number;
}

/** The fields of `Entry` that a range can be sorted by. */
export type SortBy = 'key' | 'value' | 'version' | 'revision' | 'createRevision';

/** Options for deleting keys. */
export interface DeleteOptions {
  /** Returns the deleted entries in `DeleteResult.previous`. */
  readonly previous?: boolean;
}

/** The result of writing a key. */
export interface PutResult {
  /** The revision of this write. */
  readonly revision: number;
  /** The overwritten entry. Null if the key did not exist or `previous` was not requested. */
  readonly previous: Entry | null;
}

/** The result of deleting keys. */
export interface DeleteResult {
  readonly revision: number;
  /** The number of keys that were deleted. */
  readonly deleted: number;
  /** The deleted entries. Empty unless `previous` was requested. */
  readonly previous: readonly Entry[];
}

/** The result of reading a range. */
export interface ListResult {
  readonly entries: readonly Entry[];
  /** True if `limit` cut the result short. */
  readonly more: boolean;
  /** The number of keys in the range, regardless of `limit`. */
  readonly count: number;
  /** The store's current revision when it served the request. */
  readonly revision: number;
}

/** Options for `kv.listLevel()`. */
export interface LevelOptions extends GetOptions {
  /** Ends the name of a folder. Default: `/`. */
  readonly delimiter?: Key;
  /** The maximum number of entries and folders to return. Default: no limit. */
  readonly limit?: number;
  /** Omits the values. */
  readonly keysOnly?: boolean;
  /** `next` of the previous result. The list continues at the same revision. */
  readonly page?: LevelResult['next'] | undefined;
}

/** One level of a prefix, in key order. */
export interface LevelResult {
  /** The keys that have no delimiter after the prefix. */
  readonly entries: readonly Entry[];
  /** The distinct prefixes of the other keys, up to and including that delimiter. */
  readonly folders: readonly { readonly key: string; readonly keyBytes: Uint8Array }[];
  /** The revision that was read. */
  readonly revision: number;
  /** Null unless `limit` cut the result short. */
  readonly next: { readonly revision: number; readonly suffix: Uint8Array } | null;
}

/** One step of a transaction. Create it with `get`, `list`, `put` or `del`. */
export interface Operation<Result = unknown> {
  /** @internal */
  readonly request: (space: KeySpace, leases: LeasesByTtl) => RequestOp['request'];
  /** @internal The TTL for which `request` needs a lease. */
  readonly ttl?: number | null;
  /** @internal `revision` is the transaction's, because nested responses may lack it. */
  readonly read: (response: ResponseOp['response'], space: KeySpace, revision: number) => Result;
}

export const READ_OPTIONS = [
  'revision',
  'serializable',
  'limit',
  'sort',
  'keysOnly',
  'minRevision',
  'maxRevision',
  'minCreateRevision',
  'maxCreateRevision',
];
export const PUT_OPTIONS = ['ttl', 'lease', 'keepLease', 'previous'];
export const DELETE_OPTIONS = ['previous'];

/** A transaction operation that reads one key. Its result is the entry, or null. */
export function get(key: Key, options: GetOptions = {}): Operation<Entry | null> {
  return {
    request(space) {
      warnAboutUnknownOptions(space.logger, 'get()', options, READ_OPTIONS);
      return {
        $case: 'requestRange',
        requestRange: rangeRequest(space, key, options),
      };
    },
    read(response, space) {
      if (response?.$case !== 'responseRange') throw wrongResponse('get');
      return space.toEntryOrNull(response.responseRange.kvs[0]);
    },
  };
}

/** A transaction operation that reads a range. */
export function list(range: Key | KeyRange, options: ListOptions = {}): Operation<ListResult> {
  return {
    request(space) {
      warnAboutUnknownOptions(space.logger, 'list()', options, READ_OPTIONS);
      return {
        $case: 'requestRange',
        requestRange: rangeRequest(space, range, options),
      };
    },
    read(response, space, revision) {
      if (response?.$case !== 'responseRange') throw wrongResponse('list');
      return listResult(space, response.responseRange, revision);
    },
  };
}

/** A transaction operation that creates or overwrites a key. */
export function put(key: Key, value: Value, options: PutOptions = {}): Operation<PutResult> {
  const ttl = ttlOf(options);
  return {
    ttl,
    request(space, leases) {
      warnAboutUnknownOptions(space.logger, 'put()', options, PUT_OPTIONS);
      return {
        $case: 'requestPut',
        requestPut: putRequest(
          space,
          key,
          value,
          options,
          ttl === null ? undefined : leases.get(ttl),
        ),
      };
    },
    read(response, space, revision) {
      if (response?.$case !== 'responsePut') throw wrongResponse('put');
      return putResult(space, response.responsePut, revision);
    },
  };
}

/** A transaction operation that deletes a key, or all keys in a range. */
export function del(range: Key | KeyRange, options: DeleteOptions = {}): Operation<DeleteResult> {
  return {
    request(space) {
      warnAboutUnknownOptions(space.logger, 'del()', options, DELETE_OPTIONS);
      return {
        $case: 'requestDeleteRange',
        requestDeleteRange: deleteRequest(space, range, options),
      };
    },
    read(response, space, revision) {
      if (response?.$case !== 'responseDeleteRange') throw wrongResponse('del');
      return deleteResult(space, response.responseDeleteRange, revision);
    },
  };
}

function wrongResponse(name: string): ClientError {
  return new ClientError(
    'internal',
    `the server returned the wrong response type for ${name}() in a transaction`,
  );
}

// ---- conversions, shared with `client.kv`

const SORT_TARGETS: Readonly<Record<SortBy, SortTarget>> = {
  key: SortTarget.KEY,
  value: SortTarget.VALUE,
  version: SortTarget.VERSION,
  revision: SortTarget.MOD,
  createRevision: SortTarget.CREATE,
};

export function rangeRequest(
  space: KeySpace,
  range: Key | KeyRange,
  options: ListOptions,
): RangeRequest {
  const { key, end } = space.toStoredRange(range);
  const { sort } = options;
  if (sort !== undefined) warnAboutUnknownOptions(space.logger, 'sort', sort, ['by', 'descending']);
  return {
    key,
    rangeEnd: end,
    limit: options.limit ?? 0,
    revision: options.revision ?? 0,
    sortOrder:
      sort === undefined
        ? SortOrder.NONE
        : sort.descending === true
          ? SortOrder.DESCEND
          : SortOrder.ASCEND,
    sortTarget: sort === undefined ? SortTarget.KEY : SORT_TARGETS[sort.by],
    serializable: options.serializable ?? false,
    keysOnly: options.keysOnly ?? false,
    countOnly: false,
    minModRevision: options.minRevision ?? 0,
    maxModRevision: options.maxRevision ?? 0,
    minCreateRevision: options.minCreateRevision ?? 0,
    maxCreateRevision: options.maxCreateRevision ?? 0,
  };
}

export function listResult(
  space: KeySpace,
  response: RangeResponse,
  revision = revisionOf(response),
): ListResult {
  return {
    entries: response.kvs.map((row) => space.toEntry(row)),
    more: response.more,
    count: response.count,
    revision,
  };
}

/** The TTL for which a put needs a new lease, or null. 0 means no expiry, as it does for a lease id. */
export function ttlOf({ ttl, lease, keepLease }: PutOptions): number | null {
  if (ttl == null || ttl === 0) return null;
  return leaseId(lease) === 0n && keepLease !== true ? wholeSeconds(ttl) : null;
}

/** True if the options specify what happens to the key's lease. */
export function setsLease({ ttl, lease, keepLease }: PutOptions): boolean {
  return (ttl ?? lease ?? keepLease) != null;
}

function leaseId(lease: PutOptions['lease']): bigint {
  if (lease === undefined) return 0n;
  const id = typeof lease === 'bigint' ? lease : lease?.id;
  if (id !== undefined) return id;
  const got = lease instanceof Promise ? 'a promise; await it first' : typeof lease;
  throw new ClientError('invalid-argument', `lease must be a Lease or a bigint id, got ${got}`);
}

export function putRequest(
  space: KeySpace,
  key: Key,
  value: Value,
  options: PutOptions,
  lease = leaseId(options.lease),
): PutRequest {
  const stored = space.toStoredKey(key);
  if (options.ttl && ttlOf(options) === null) {
    space.warnOnce(
      key,
      'put() ignores "ttl" if "lease" or "keepLease" is set, because a key has only one lease',
    );
  }
  if (!setsLease(options) && space.owned.leaseOf(stored) !== undefined) {
    space.warnOnce(
      key,
      "put() detaches this client's registration, lock or election from its lease, so the key will " +
        'not expire and unregister() will not delete it; set keepLease to true or false',
    );
  }
  return {
    key: stored,
    value: toBytes(value),
    lease,
    prevKv: options.previous ?? false,
    ignoreValue: false,
    ignoreLease: options.keepLease ?? false,
  };
}

export function putResult(
  space: KeySpace,
  response: PutResponse,
  revision = revisionOf(response),
): PutResult {
  return { revision, previous: space.toEntryOrNull(response.prevKv) };
}

export function deleteRequest(
  space: KeySpace,
  range: Key | KeyRange,
  options: DeleteOptions,
): DeleteRangeRequest {
  const { key, end } = space.toStoredRange(range);
  return { key, rangeEnd: end, prevKv: options.previous ?? false };
}

export function deleteResult(
  space: KeySpace,
  response: DeleteRangeResponse,
  revision = revisionOf(response),
): DeleteResult {
  return {
    revision,
    deleted: response.deleted,
    previous: response.prevKvs.map((row) => space.toEntry(row)),
  };
}

export function revisionOf(response: { readonly header: ResponseHeader | null }): number {
  return response.header?.revision ?? 0;
}
