/**
 * What can be done with keys, each as a value: `client.kv` sends it alone, a transaction several at once, so
 * that both mean the same and answer alike.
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
import { bytesOf, type Key, type KeyRange, type KeySpace, type Value } from './key-space.js';
import { wholeSeconds } from './lease/lease.js';
import type { LeasesByTtl } from './lease/ttl-leases.js';
import { warnAboutUnknownOptions, warnOnce } from './option-names.js';

export interface GetOptions {
  /** As it was at this revision. */
  readonly revision?: number;
  /** Answered by whoever is asked, from what it has: quick, and perhaps old. */
  readonly serializable?: boolean;
}

export interface PutOptions {
  /**
   * Deletes the key after this many seconds, even if this process is still running. The client grants a
   * new lease for it, which costs one extra request. The server may raise a short TTL to its minimum,
   * about 2 s. 0 means no expiry. Ignored, with a warning, if `lease` or `keepLease` is set.
   */
  readonly ttl?: number | undefined;
  /** The key goes when this lease ends. */
  readonly lease?: bigint | { readonly id: bigint };
  /** Keeps the lease that the key has. */
  readonly keepLease?: boolean;
  /** Answers what was there before. */
  readonly previous?: boolean;
}

export interface ListOptions extends GetOptions {
  /** Entries at most; `more` tells that there are others. */
  readonly limit?: number;
  /** By key, ascending, if nothing is said. */
  readonly sort?: { readonly by: SortBy; readonly descending?: boolean };
  /** Without values. */
  readonly keysOnly?: boolean;
  /** Only those that were written at these revisions, both included. */
  readonly minRevision?: number;
  readonly maxRevision?: number;
  readonly minCreateRevision?: number;
  readonly maxCreateRevision?: number;
}

export type SortBy = 'key' | 'value' | 'version' | 'revision' | 'createRevision';

export interface DeleteOptions {
  /** Answers what was there. */
  readonly previous?: boolean;
}

export interface PutResult {
  /** Of the store, by this write. */
  readonly revision: number;
  /** Null: there was none, or nobody asked. */
  readonly previous: Entry | null;
}

export interface DeleteResult {
  readonly revision: number;
  readonly deleted: number;
  /** Empty unless it was asked for. */
  readonly previous: readonly Entry[];
}

export interface ListResult {
  readonly entries: readonly Entry[];
  /** There are others behind these. */
  readonly more: boolean;
  /** Of all keys in the range, whatever the limit. */
  readonly count: number;
  /** Of the store when it answered. */
  readonly revision: number;
}

/** One part of a transaction, made by `get`, `list`, `put` and `del`. */
export interface Operation<Result = unknown> {
  /** @internal */
  readonly request: (space: KeySpace, leases: LeasesByTtl) => RequestOp['request'];
  /** @internal The TTL for which `request` needs a lease. */
  readonly ttl?: number | null;
  /** @internal `revision`: of the store, which the parts of an answer do not tell. */
  readonly read: (answer: ResponseOp['response'], space: KeySpace, revision: number) => Result;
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

/** The entry of a key, or null. */
export function get(key: Key, options: GetOptions = {}): Operation<Entry | null> {
  warnAboutUnknownOptions('get()', options, READ_OPTIONS);
  return {
    request: (space) => ({
      $case: 'requestRange',
      requestRange: rangeRequest(space, key, options),
    }),
    read(answer, space) {
      if (answer?.$case !== 'responseRange') throw misfit('get');
      return space.entryOrNull(answer.responseRange.kvs[0]);
    },
  };
}

/** The entries of a range. */
export function list(range: Key | KeyRange, options: ListOptions = {}): Operation<ListResult> {
  warnAboutUnknownOptions('list()', options, READ_OPTIONS);
  return {
    request: (space) => ({
      $case: 'requestRange',
      requestRange: rangeRequest(space, range, options),
    }),
    read(answer, space, revision) {
      if (answer?.$case !== 'responseRange') throw misfit('list');
      return listResult(space, answer.responseRange, revision);
    },
  };
}

export function put(key: Key, value: Value, options: PutOptions = {}): Operation<PutResult> {
  warnAboutUnknownOptions('put()', options, PUT_OPTIONS);
  const ttl = ttlOf(options);
  return {
    ttl,
    request: (space, leases) => ({
      $case: 'requestPut',
      requestPut: putRequest(
        space,
        key,
        value,
        options,
        ttl === null ? undefined : leases.get(ttl),
      ),
    }),
    read(answer, space, revision) {
      if (answer?.$case !== 'responsePut') throw misfit('put');
      return putResult(space, answer.responsePut, revision);
    },
  };
}

/** Deletes a key, or all keys of a range. */
export function del(range: Key | KeyRange, options: DeleteOptions = {}): Operation<DeleteResult> {
  warnAboutUnknownOptions('del()', options, DELETE_OPTIONS);
  return {
    request: (space) => ({
      $case: 'requestDeleteRange',
      requestDeleteRange: deleteRequest(space, range, options),
    }),
    read(answer, space, revision) {
      if (answer?.$case !== 'responseDeleteRange') throw misfit('del');
      return deleteResult(space, answer.responseDeleteRange, revision);
    },
  };
}

function misfit(name: string): ClientError {
  return new ClientError(
    'internal',
    `the answer to ${name} within the transaction is of another kind`,
  );
}

// ---- how they are sent and read; `client.kv` does the same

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
  const { key, end } = space.rangeOf(range);
  const { sort } = options;
  if (sort !== undefined) warnAboutUnknownOptions('sort', sort, ['by', 'descending']);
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
  answer: RangeResponse,
  revision = revisionOf(answer),
): ListResult {
  return {
    entries: answer.kvs.map((row) => space.entryOf(row)),
    more: answer.more,
    count: answer.count,
    revision,
  };
}

/** The TTL for which a put needs a new lease, or null. 0 means no expiry, as it does for a lease id. */
export function ttlOf({ ttl, lease, keepLease }: PutOptions): number | null {
  if (ttl == null || ttl === 0) return null;
  if (leaseId(lease) === 0n && keepLease !== true) return wholeSeconds(ttl);
  warnOnce(
    'put() ignores "ttl" if "lease" or "keepLease" is set, because a key has only one lease',
  );
  return null;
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
  return {
    key: space.keyOf(key),
    value: bytesOf(value),
    lease,
    prevKv: options.previous ?? false,
    ignoreValue: false,
    ignoreLease: options.keepLease ?? false,
  };
}

export function putResult(
  space: KeySpace,
  answer: PutResponse,
  revision = revisionOf(answer),
): PutResult {
  return { revision, previous: space.entryOrNull(answer.prevKv) };
}

export function deleteRequest(
  space: KeySpace,
  range: Key | KeyRange,
  options: DeleteOptions,
): DeleteRangeRequest {
  const { key, end } = space.rangeOf(range);
  return { key, rangeEnd: end, prevKv: options.previous ?? false };
}

export function deleteResult(
  space: KeySpace,
  answer: DeleteRangeResponse,
  revision = revisionOf(answer),
): DeleteResult {
  return {
    revision,
    deleted: answer.deleted,
    previous: answer.prevKvs.map((row) => space.entryOf(row)),
  };
}

export function revisionOf(answer: { readonly header: ResponseHeader | null }): number {
  return answer.header?.revision ?? 0;
}
