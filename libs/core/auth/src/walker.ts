/**
 * The one place that says whether rights are enough for a request on keys. Range, Watch, Put, DeleteRange
 * and transactions, at whatever depth, go through here, so that no way to a key is forgotten.
 *
 * To read a key takes a right to read it, in whatever way it is read: a range, a compare, a previous value.
 * To write or delete it takes a right to write. A lease ties keys together: whoever hangs a key on one, or
 * ends it, has a hand in all keys on it, and must be allowed to write them. What is none of these is denied.
 *
 * Both branches of a transaction are judged, whichever is taken, so that a refusal tells nothing about
 * what is stored. `ignore_value` and `ignore_lease` show nothing of a key but that it is there, which whoever
 * may write it can find out in other ways.
 */
import { type ByteString, toByteString, unreachable } from '@conclave/base';
import { RangeSet, keyRangeOf } from '@conclave/mvcc';
import type { PutRequest, RequestOp, TxnRequest } from '@conclave/wire';
import type { KeyRequest } from './types.js';

/** The keys that a user may read, and those that it may write. */
export interface KeyRights {
  readonly read: RangeSet;
  readonly write: RangeSet;
}

const EVERY_KEY = new RangeSet([{ key: '', end: null }]);
export const ALL_RIGHTS: KeyRights = Object.freeze({ read: EVERY_KEY, write: EVERY_KEY });

/** The keys that hang on a lease; none if there is no such lease. */
export type KeysOfLease = (lease: bigint) => Iterable<ByteString>;

/** Recursion is as deep as transactions nest, which whoever takes a request in has bounded. */
export function allows(rights: KeyRights, asked: KeyRequest, keysOf: KeysOfLease): boolean {
  switch (asked.type) {
    case 'range':
      return covers(rights.read, asked.request);
    case 'put':
      return allowsPut(rights, asked.request, keysOf);
    case 'delete-range': {
      const { request } = asked;
      return covers(rights.write, request) && (!request.prevKv || covers(rights.read, request));
    }
    case 'txn':
      return allowsTxn(rights, asked.request, keysOf);
    default:
      return unreachable(asked);
  }
}

/** Whether all keys on a lease are in `set`: to end it, to see them, or to hang one more on it. */
export function coversLease(set: RangeSet, lease: bigint, keysOf: KeysOfLease): boolean {
  for (const key of keysOf(lease)) if (!set.has(key)) return false;
  return true;
}

interface Selection {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

function covers(set: RangeSet, { key, rangeEnd }: Selection): boolean {
  if (rangeEnd.length === 0) return set.has(toByteString(key));
  const range = keyRangeOf(key, rangeEnd);
  if (range !== null) return set.covers(range);
  // It ends before it begins: nothing to be given away, and still no business of a user without the place.
  return set.covers({ key: toByteString(rangeEnd), end: `${toByteString(key)}\0` });
}

function allowsPut(rights: KeyRights, request: PutRequest, keysOf: KeysOfLease): boolean {
  const key = toByteString(request.key);
  if (!rights.write.has(key)) return false;
  if (request.prevKv && !rights.read.has(key)) return false;
  return request.lease === 0n || coversLease(rights.write, request.lease, keysOf);
}

function allowsTxn(rights: KeyRights, request: TxnRequest, keysOf: KeysOfLease): boolean {
  for (const compare of request.compare) if (!covers(rights.read, compare)) return false;
  return allowsOps(rights, request.success, keysOf) && allowsOps(rights, request.failure, keysOf);
}

function allowsOps(rights: KeyRights, ops: readonly RequestOp[], keysOf: KeysOfLease): boolean {
  for (const { request } of ops) {
    if (request === null || !allowsOp(rights, request, keysOf)) return false;
  }
  return true;
}

function allowsOp(
  rights: KeyRights,
  op: NonNullable<RequestOp['request']>,
  keysOf: KeysOfLease,
): boolean {
  switch (op.$case) {
    case 'requestRange':
      return allows(rights, { type: 'range', request: op.requestRange }, keysOf);
    case 'requestPut':
      return allowsPut(rights, op.requestPut, keysOf);
    case 'requestDeleteRange':
      return allows(rights, { type: 'delete-range', request: op.requestDeleteRange }, keysOf);
    case 'requestTxn':
      return allowsTxn(rights, op.requestTxn, keysOf);
    default:
      return unreachable(op);
  }
}
