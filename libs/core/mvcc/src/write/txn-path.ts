/**
 * Chooses and validates the branch that a transaction takes.
 *
 * All compares, including nested ones, see the state before the transaction. Each put and range on
 * the chosen path is then validated in order. On the first error, nothing is applied.
 */
import { type ByteString, type Revision, toByteString } from '@conclave/base';
import type { PutRequest, RangeRequest, RequestOp, TxnRequest } from '@conclave/wire';
import { type RecordOf, matches } from './compare.js';
import type { KeyIndex } from '../key-index/key-index.js';
import { inRange, keyRangeOf } from '../ranges/key-range.js';
import { planRange } from '../read/range-plan.js';

import type { KeyRange, MvccErrorCode } from '../types.js';

/** The branch taken, with the paths of its nested transactions in order. */
export interface TxnPath {
  readonly succeeded: boolean;
  readonly ops: readonly RequestOp[];
  readonly nested: readonly TxnPath[];
}

const NO_PATHS: readonly TxnPath[] = [];

export function choosePath(
  index: KeyIndex,
  txn: TxnRequest,
  revision: Revision,
  recordOf: RecordOf,
): TxnPath {
  let succeeded = true;
  for (let i = 0; succeeded && i < txn.compare.length; i++) {
    const compare = txn.compare[i];
    if (compare !== undefined) succeeded = matches(index, compare, revision, recordOf);
  }
  const ops = succeeded ? txn.success : txn.failure;
  let nested: TxnPath[] | null = null;
  for (const op of ops) {
    if (op.request?.$case !== 'requestTxn') continue;
    if (nested === null) nested = [];
    nested.push(choosePath(index, op.request.requestTxn, revision, recordOf));
  }
  return { succeeded, ops, nested: nested ?? NO_PATHS };
}

export type LeaseExists = (id: bigint) => boolean;

/** The store's state at the start of the transaction. */
export interface TxnStart {
  readonly index: KeyIndex;
  readonly revision: Revision;
  readonly compactRevision: Revision;
  readonly etcd37Responses: boolean;
}

/** Returns the first error, or null if the path can be applied. */
export function checkPath(
  begin: TxnStart,
  path: TxnPath,
  leaseExists: LeaseExists,
): MvccErrorCode | null {
  const error = checkOps(begin, path, leaseExists);
  return error ?? (checkPendingDeletes(path, new PendingDeletes()) ? null : 'key-not-found');
}

/**
 * Tracks the keys that a path has deleted so far. etcd crashes on a put with ignore_value or
 * ignore_lease after a delete of the same key. Conclave rejects such a transaction before applying
 * it, but after all the checks that etcd performs.
 */
class PendingDeletes {
  readonly #deleted: KeyRange[] = [];
  readonly #revived = new Set<ByteString>();

  delete(range: KeyRange | null): void {
    if (range === null) return;
    this.#deleted.push(range);
    for (const key of this.#revived) if (inRange(range, key)) this.#revived.delete(key);
  }

  put(key: Uint8Array): void {
    if (this.#deleted.length > 0) this.#revived.add(toByteString(key));
  }

  gone(key: Uint8Array): boolean {
    if (this.#deleted.length === 0) return false;
    const text = toByteString(key);
    return !this.#revived.has(text) && this.#deleted.some((range) => inRange(range, text));
  }
}

/** Returns false if a put needs the value or lease of a key that the path has deleted. */
function checkPendingDeletes(path: TxnPath, deletes: PendingDeletes): boolean {
  let nested = 0;
  for (const { request } of path.ops) {
    if (request?.$case === 'requestPut') {
      const { key, ignoreValue, ignoreLease } = request.requestPut;
      if ((ignoreValue || ignoreLease) && deletes.gone(key)) return false;
      deletes.put(key);
    } else if (request?.$case === 'requestDeleteRange') {
      const { key, rangeEnd } = request.requestDeleteRange;
      deletes.delete(keyRangeOf(key, rangeEnd));
    } else if (request?.$case === 'requestTxn') {
      if (!checkPendingDeletes(path.nested[nested++] as TxnPath, deletes)) return false;
    }
  }
  return true;
}

function checkOps(begin: TxnStart, path: TxnPath, leaseExists: LeaseExists): MvccErrorCode | null {
  let nested = 0;
  for (const op of path.ops) {
    let code: MvccErrorCode | null = null;
    switch (op.request?.$case) {
      case undefined:
        code = 'key-not-found';
        break;
      case 'requestPut': {
        const put = op.request.requestPut;
        const noKey = needsMissingKey(begin, put);
        const noLease = needsMissingLease(put, leaseExists);
        code = begin.etcd37Responses ? (noLease ?? noKey) : (noKey ?? noLease);
        break;
      }
      case 'requestRange':
        code = checkRange(begin, op.request.requestRange);
        break;
      case 'requestTxn':
        code = checkOps(begin, path.nested[nested++] as TxnPath, leaseExists);
        break;
      case 'requestDeleteRange':
        break;
    }
    if (code !== null) return code;
  }
  return null;
}

function checkRange(begin: TxnStart, request: RangeRequest): MvccErrorCode | null {
  if (planRange(request) === null) return 'invalid-sort-option';
  if (request.revision === 0) return null;
  if (request.revision > begin.revision) return 'future-revision';
  return request.revision < begin.compactRevision ? 'compacted' : null;
}

/** A put with `ignore_value` or `ignore_lease` requires the key to exist. */
export function needsMissingKey(begin: TxnStart, put: PutRequest): MvccErrorCode | null {
  if (!put.ignoreValue && !put.ignoreLease) return null;
  const history = begin.index.get(toByteString(put.key));
  return history !== undefined && history.aliveAt(begin.revision) >= 0 ? null : 'key-not-found';
}

export function needsMissingLease(put: PutRequest, leaseExists: LeaseExists): MvccErrorCode | null {
  return put.lease !== 0n && !leaseExists(put.lease) ? 'lease-not-found' : null;
}
