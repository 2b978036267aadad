/**
 * Checks whether a user's permissions allow a request on keys. Range, Put, DeleteRange and
 * transactions at any depth all go through `allows`.
 *
 * Any read of a key requires read permission, including a compare or a previous value. A put or
 * delete requires write permission. Attaching a key to a lease, or revoking the lease, affects all
 * of its keys and requires write permission on each. Anything else is denied.
 *
 * Both branches of a transaction are checked, so a denial reveals nothing about the stored data.
 * `ignore_value` and `ignore_lease` reveal only that a key exists, which a writer can learn anyway.
 */
import { type ByteString, toByteString, unreachable } from '@conclave/base';
import { RangeSet, keyRangeOf } from '@conclave/mvcc';
import type { PutRequest, RequestOp, TxnRequest } from '@conclave/wire';
import type { KeyRequest, KeySelection } from './types.js';

/** The keys that a user may read and write. */
export interface KeyPermissions {
  readonly read: RangeSet;
  readonly write: RangeSet;
}

const EVERY_KEY = new RangeSet([{ key: '', end: null }]);
export const ALL_PERMISSIONS: KeyPermissions = Object.freeze({ read: EVERY_KEY, write: EVERY_KEY });

/** Returns the keys attached to a lease, or none if the lease does not exist. */
export type KeysOfLease = (lease: bigint) => Iterable<ByteString>;

/** Recurses into nested transactions. Request validation limits their depth. */
export function allows(
  permissions: KeyPermissions,
  keyRequest: KeyRequest,
  keysOf: KeysOfLease,
): boolean {
  switch (keyRequest.type) {
    case 'range':
      return covers(permissions.read, keyRequest.request);
    case 'put':
      return allowsPut(permissions, keyRequest.request, keysOf);
    case 'delete-range': {
      const { request } = keyRequest;
      return (
        covers(permissions.write, request) && (!request.prevKv || covers(permissions.read, request))
      );
    }
    case 'txn':
      return allowsTxn(permissions, keyRequest.request, oncePerLease(keysOf));
    default:
      return unreachable(keyRequest);
  }
}

/** Reports whether `set` contains every key that is attached to the lease. */
export function coversLease(set: RangeSet, lease: bigint, keysOf: KeysOfLease): boolean {
  // A lease can have millions of keys, and every put with that lease is checked.
  if (set === EVERY_KEY) return true;
  for (const key of keysOf(lease)) if (!set.has(key)) return false;
  return true;
}

/** Many puts may name the same lease. Its keys pass every later check if they passed the first. */
function oncePerLease(keysOf: KeysOfLease): KeysOfLease {
  let checked: Set<bigint> | null = null;
  return (lease) => {
    if (checked?.has(lease) === true) return [];
    (checked ??= new Set()).add(lease);
    return keysOf(lease);
  };
}

function covers(set: RangeSet, { key, rangeEnd }: KeySelection): boolean {
  if (rangeEnd.length === 0) return set.has(toByteString(key));
  const range = keyRangeOf(key, rangeEnd);
  if (range !== null) return set.covers(range);
  // An empty range reveals nothing, but still requires permission between its bounds.
  return set.covers({ key: toByteString(rangeEnd), end: `${toByteString(key)}\0` });
}

function allowsPut(permissions: KeyPermissions, request: PutRequest, keysOf: KeysOfLease): boolean {
  const key = toByteString(request.key);
  if (!permissions.write.has(key)) return false;
  if (request.prevKv && !permissions.read.has(key)) return false;
  return request.lease === 0n || coversLease(permissions.write, request.lease, keysOf);
}

function allowsTxn(permissions: KeyPermissions, request: TxnRequest, keysOf: KeysOfLease): boolean {
  for (const compare of request.compare) if (!covers(permissions.read, compare)) return false;
  return (
    allowsOps(permissions, request.success, keysOf) &&
    allowsOps(permissions, request.failure, keysOf)
  );
}

function allowsOps(
  permissions: KeyPermissions,
  ops: readonly RequestOp[],
  keysOf: KeysOfLease,
): boolean {
  for (const { request } of ops) {
    if (request === null || !allowsOp(permissions, request, keysOf)) return false;
  }
  return true;
}

function allowsOp(
  permissions: KeyPermissions,
  op: NonNullable<RequestOp['request']>,
  keysOf: KeysOfLease,
): boolean {
  switch (op.$case) {
    case 'requestRange':
      return allows(permissions, { type: 'range', request: op.requestRange }, keysOf);
    case 'requestPut':
      return allowsPut(permissions, op.requestPut, keysOf);
    case 'requestDeleteRange':
      return allows(permissions, { type: 'delete-range', request: op.requestDeleteRange }, keysOf);
    case 'requestTxn':
      return allowsTxn(permissions, op.requestTxn, keysOf);
    default:
      return unreachable(op);
  }
}
