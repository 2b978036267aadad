/**
 * Validates KV requests with etcd's checks, in etcd's order. Each check returns an error code, or
 * null if the request is valid.
 *
 * A nested transaction gets the operation budget that its parent's longest list leaves, which also
 * bounds the recursion depth.
 */
import {
  type DeleteRangeRequest,
  type PutRequest,
  type RangeRequest,
  type RequestOp,
  SortOrder,
  SortTarget,
  type TxnRequest,
  exceedsTxnOperations,
} from '@conclave/wire';
import { type ByteString, toByteString } from '@conclave/base';
import { KeyCoverage, type KeyRange } from '@conclave/mvcc';
import type { ApiErrorCode } from '../error-table.js';

type ValidationError = ApiErrorCode | null;

export function checkRange(request: RangeRequest): ValidationError {
  if (request.key.length === 0) return 'empty-key';
  const { sortOrder, sortTarget } = request;
  const order = sortOrder >= SortOrder.NONE && sortOrder <= SortOrder.DESCEND;
  const target = sortTarget >= SortTarget.KEY && sortTarget <= SortTarget.VALUE;
  return order && target ? null : 'invalid-sort-option';
}

export function checkPut(request: PutRequest): ValidationError {
  if (request.key.length === 0) return 'empty-key';
  if (request.ignoreValue && request.value.length !== 0) return 'value-provided';
  if (request.ignoreLease && request.lease !== 0n) return 'lease-provided';
  return null;
}

export function checkDelete(request: DeleteRangeRequest): ValidationError {
  return request.key.length === 0 ? 'empty-key' : null;
}

/** Finds an excess of operations before decoding them would block the member and exhaust its memory. */
export function checkEncodedTxn(body: Uint8Array, maxOps: number): ValidationError {
  return exceedsTxnOperations(body, maxOps) ? 'too-many-operations' : null;
}

export function checkTxn(request: TxnRequest, maxOps: number): ValidationError {
  return checkTxnOps(request, maxOps) ?? checkDuplicates(request);
}

function checkTxnOps(request: TxnRequest, budget: number): ValidationError {
  const { compare, success, failure } = request;
  const longest = Math.max(compare.length, success.length, failure.length);
  if (longest > budget) return 'too-many-operations';
  for (const one of compare) if (one.key.length === 0) return 'empty-key';
  return checkOps(success, budget - longest) ?? checkOps(failure, budget - longest);
}

function checkOps(ops: readonly RequestOp[], budget: number): ValidationError {
  for (const op of ops) {
    const error = checkOp(op, budget);
    if (error !== null) return error;
  }
  return null;
}

function checkOp({ request }: RequestOp, budget: number): ValidationError {
  switch (request?.$case) {
    case 'requestRange':
      return checkRange(request.requestRange);
    case 'requestPut':
      return checkPut(request.requestPut);
    case 'requestDeleteRange':
      return checkDelete(request.requestDeleteRange);
    case 'requestTxn':
      return checkTxnOps(request.requestTxn, budget);
    default:
      return 'empty-operation';
  }
}

/** True if both branches contain only ranges, so the transaction needs no log entry. */
export function isReadOnly(request: TxnRequest): boolean {
  return request.success.every(isRange) && request.failure.every(isRange);
}

/** True if all operations are serializable ranges, so local state can serve the transaction. */
export function isSerializable(request: TxnRequest): boolean {
  return request.success.every(isSerializableRange) && request.failure.every(isSerializableRange);
}

function isRange({ request }: RequestOp): boolean {
  return request?.$case === 'requestRange';
}

function isSerializableRange({ request }: RequestOp): boolean {
  return request?.$case === 'requestRange' && request.requestRange.serializable;
}

/** etcd's estimate of the storage overhead per key. */
const KEY_OVERHEAD_BYTES = 256;
export const LEASE_COST_BYTES = 64;

export function putCost(request: PutRequest): number {
  return KEY_OVERHEAD_BYTES + request.key.length + request.value.length;
}

/** The quota cost of the more expensive branch, including nested transactions. */
export function txnCost(request: TxnRequest): number {
  return Math.max(opsCost(request.success), opsCost(request.failure));
}

function opsCost(ops: readonly RequestOp[]): number {
  let cost = 0;
  for (const { request } of ops) {
    if (request?.$case === 'requestPut') cost += putCost(request.requestPut);
    else if (request?.$case === 'requestTxn') cost += txnCost(request.requestTxn);
  }
  return cost;
}

interface Branch {
  readonly deletes: KeyRange[];
  readonly puts: ByteString[];
  /** The two branches of each nested transaction, the smaller one first. */
  readonly nested: (readonly [Branch, Branch])[];
  /** The number of operations, including nested ones. */
  size: number;
}

/**
 * Rejects a transaction that puts a key twice, or puts and deletes a key in the same branch.
 *
 * This is etcd's rule, including two gaps that clients may rely on. First, a delete to the end of
 * the key space, or with an end at or below its key, conflicts with nothing. Second, of two sibling
 * nested transactions, the first may put a key that the second deletes, but not the reverse. The
 * two branches of a nested transaction are exclusive, so both may put the same key.
 *
 * The check visits a branch's deletes, then its nested transactions, then its puts. A put conflicts
 * with any change that was visited before it. While one branch of a nested transaction is visited,
 * the other is hidden. Hiding the smaller one keeps the cost at O(n log^2 n) at any depth.
 */
function checkDuplicates({ success, failure }: TxnRequest): 'duplicate-key' | null {
  return hasDuplicate(success) || hasDuplicate(failure) ? 'duplicate-key' : null;
}

function hasDuplicate(ops: readonly RequestOp[]): boolean {
  if (ops.length < 2 && ops[0]?.request?.$case !== 'requestTxn') return false;
  const keys: ByteString[] = [];
  const branch = branchOf(ops, keys);
  if (!hasDeletes(branch)) {
    if (new Set(keys).size === keys.length) return false;
    if (branch.nested.length === 0) return true;
  }
  return !visit(branch, new KeyCoverage(keys));
}

function hasDeletes({ deletes, nested }: Branch): boolean {
  return deletes.length > 0 || nested.some((pair) => pair.some(hasDeletes));
}

/** Also appends the key of each put to `keys`. */
function branchOf(ops: readonly RequestOp[], keys: ByteString[]): Branch {
  const branch: Branch = { deletes: [], puts: [], nested: [], size: ops.length };
  for (const { request } of ops) {
    if (request?.$case === 'requestPut') {
      const key = toByteString(request.requestPut.key);
      branch.puts.push(key);
      keys.push(key);
    } else if (request?.$case === 'requestDeleteRange') {
      const range = deletedRange(request.requestDeleteRange);
      if (range !== null) branch.deletes.push(range);
    } else if (request?.$case === 'requestTxn') {
      const success = branchOf(request.requestTxn.success, keys);
      const failure = branchOf(request.requestTxn.failure, keys);
      branch.nested.push(success.size < failure.size ? [success, failure] : [failure, success]);
      branch.size += success.size + failure.size;
    }
  }
  return branch;
}

/** Adds the changes of a branch to `changed`. Returns false at the first conflict. */
function visit(branch: Branch, changed: KeyCoverage): boolean {
  for (const range of branch.deletes) changed.add(range);
  for (const [smaller, larger] of branch.nested) {
    if (!visit(smaller, changed)) return false;
    addAll(smaller, changed, -1);
    if (!visit(larger, changed)) return false;
    addAll(smaller, changed, 1);
  }
  for (const key of branch.puts) {
    if (changed.covers(key)) return false;
    changed.add({ key, end: `${key}\0` });
  }
  return true;
}

function addAll(branch: Branch, changed: KeyCoverage, count: 1 | -1): void {
  for (const range of branch.deletes) changed.add(range, count);
  for (const key of branch.puts) changed.add({ key, end: `${key}\0` }, count);
  for (const pair of branch.nested) for (const nested of pair) addAll(nested, changed, count);
}

/**
 * A range end of one zero byte is taken literally, so the range is empty. This is etcd's first gap.
 */
function deletedRange(request: DeleteRangeRequest): KeyRange | null {
  const key = toByteString(request.key);
  const end = request.rangeEnd.length === 0 ? `${key}\0` : toByteString(request.rangeEnd);
  return key < end ? { key, end } : null;
}
