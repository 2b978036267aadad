/**
 * Validates KV requests with etcd's checks, in etcd's order. Each check returns an error code, or
 * null if the request is valid.
 *
 * A nested transaction gets the operation budget that its parent's longest list leaves, which also
 * bounds the recursion depth.
 */
import {
  type Compare,
  type DeleteRangeRequest,
  type PutRequest,
  type RangeRequest,
  type RequestOp,
  SortOrder,
  SortTarget,
  type TxnRequest,
} from '@conclave/wire';
import { checkDuplicates } from './duplicate-keys.js';
import type { RequestErrorCode } from '../error-table.js';

type ValidationError = RequestErrorCode | 'invalid-sort-option' | null;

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

export function checkTxn(request: TxnRequest, maxOps: number): ValidationError {
  return checkTxnOps(request, maxOps) ?? checkDuplicates(request);
}

function checkTxnOps(request: TxnRequest, budget: number): ValidationError {
  const { compare, success, failure } = request;
  const longest = Math.max(compare.length, success.length, failure.length);
  if (longest > budget) return 'too-many-operations';
  for (const one of compare) if (emptyKey(one)) return 'empty-key';
  return checkOps(success, budget - longest) ?? checkOps(failure, budget - longest);
}

function emptyKey(compare: Compare): boolean {
  return compare.key.length === 0;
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
