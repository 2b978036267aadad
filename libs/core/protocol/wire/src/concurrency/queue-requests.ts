/** The keys of a lock or an election, and the KV requests that work on them. */
import { type ByteString, fromByteString, prefixEnd, toByteString } from '@conclave/base';
import {
  Compare,
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RangeResponse,
  type RequestOp,
  SortOrder,
  SortTarget,
  TxnRequest,
  type TxnResponse,
} from '../generated/index.js';

export function prefixRange(prefix: ByteString): { key: Uint8Array; rangeEnd: Uint8Array } {
  return { key: fromByteString(prefix), rangeEnd: fromByteString(prefixEnd(prefix) ?? '\0') };
}

/**
 * A request for the key with the lowest create revision under `prefix`, which is the head of the
 * queue.
 */
export function firstUnder(prefix: ByteString): RangeRequest {
  return RangeRequest.create({
    ...prefixRange(prefix),
    limit: 1,
    sortOrder: SortOrder.ASCEND,
    sortTarget: SortTarget.CREATE,
  });
}

/** A request for the key that directly precedes the one created at `own`. */
export function predecessorOf(prefix: ByteString, own: number): RangeRequest {
  const order = { sortOrder: SortOrder.DESCEND, maxCreateRevision: own - 1 };
  return { ...firstUnder(prefix), ...order, keysOnly: true };
}

/** Returns `<name>/`. The queue's keys are `<name>/<lease ID in hex>`. */
export function prefixOf(name: Uint8Array): ByteString {
  return `${toByteString(name)}/`;
}

export function keyOfLease(prefix: ByteString, lease: bigint): Uint8Array {
  return fromByteString(prefix + lease.toString(16));
}

export function createdAt(key: Uint8Array, createRevision: number): Compare {
  return Compare.create({
    result: CompareResult.EQUAL,
    target: CompareTarget.CREATE,
    key,
    targetUnion: { $case: 'createRevision', createRevision },
  });
}

export function modifiedAt(key: Uint8Array, modRevision: number): Compare {
  const targetUnion = { $case: 'modRevision', modRevision } as const;
  return Compare.create({
    result: CompareResult.EQUAL,
    target: CompareTarget.MOD,
    key,
    targetUnion,
  });
}

export function putOp(key: Uint8Array, value: Uint8Array, lease: bigint): RequestOp {
  const requestPut = PutRequest.create({ key, value, lease });
  return { request: { $case: 'requestPut', requestPut } };
}

export function rangeOp(requestRange: RangeRequest): RequestOp {
  return { request: { $case: 'requestRange', requestRange } };
}

export function deleteOp(key: Uint8Array): RequestOp {
  const requestDeleteRange = DeleteRangeRequest.create({ key });
  return { request: { $case: 'requestDeleteRange', requestDeleteRange } };
}

/** Returns the range response at index `at`, or an empty one if that operation was not a range. */
export function rangeOf(response: TxnResponse, at: number): RangeResponse {
  const op = response.responses[at]?.response;
  return op?.$case === 'responseRange' ? op.responseRange : RangeResponse.create();
}

export function txnOp(fields: Partial<TxnRequest>): RequestOp {
  return { request: { $case: 'requestTxn', requestTxn: TxnRequest.create(fields) } };
}
