/**
 * Builds response bodies from stored records without decoding them.
 *
 * A body is the response message without its header, which the `api` package prepends. Inside a
 * transaction, the header is part of the body and contains only a revision. A `revision` argument
 * of 0 omits the header.
 */
import { EMPTY_BYTES, assert } from '@conclave/base';
import type { Slab } from './slab.js';
import { bytesFieldSize, varintSize, writeBytesField, writeVarint } from './varint.js';

const HEADER = 0x0a;
const HEADER_REVISION = 0x18;
export const RANGE_KVS = 0x12;
const RANGE_MORE = 0x18;
const RANGE_COUNT = 0x20;
const PUT_PREV_KV = 0x12;
const DELETE_DELETED = 0x10;
const DELETE_PREV_KVS = 0x1a;
const TXN_SUCCEEDED = 0x10;
const TXN_RESPONSES = 0x1a;

/** Field numbers of `ResponseOp.response`. */
export const ResponseField = { range: 1, put: 2, deleteRange: 3, txn: 4 } as const;
export type ResponseField = (typeof ResponseField)[keyof typeof ResponseField];

const headerSize = (revision: number): number => (revision === 0 ? 0 : 3 + varintSize(revision));

function writeHeader(out: Uint8Array, at: number, revision: number): number {
  if (revision === 0) return at;
  out[at] = HEADER;
  out[at + 1] = 1 + varintSize(revision);
  out[at + 2] = HEADER_REVISION;
  return writeVarint(out, at + 3, revision);
}

/** Encodes a RangeResponse, allocated from `slab`. */
export function rangeBody(
  slab: Slab,
  revision: number,
  kvs: readonly Uint8Array[],
  more: boolean,
  count: number,
): Uint8Array {
  let size = headerSize(revision) + rangeEndSize(more, count);
  for (let i = 0; i < kvs.length; i++) size += bytesFieldSize((kvs[i] as Uint8Array).length);
  if (size === 0) return EMPTY_BYTES;
  const out = slab.allocate(size);
  let at = writeHeader(out, 0, revision);
  for (let i = 0; i < kvs.length; i++)
    at = writeBytesField(out, at, RANGE_KVS, kvs[i] as Uint8Array);
  at = writeRangeEnd(out, at, more, count);
  assert(at === size, 'rangeBody: the body has the computed size');
  return out;
}

/** Encodes the header that precedes the rows of a range in a transaction. */
export function rangeStart(revision: number): Uint8Array {
  const out = new Uint8Array(headerSize(revision));
  writeHeader(out, 0, revision);
  return out;
}

/** Encodes the `more` and `count` fields that follow the rows. */
export function rangeEnd(more: boolean, count: number): Uint8Array {
  const out = new Uint8Array(rangeEndSize(more, count));
  writeRangeEnd(out, 0, more, count);
  return out;
}

function rangeEndSize(more: boolean, count: number): number {
  return (more ? 2 : 0) + (count > 0 ? 1 + varintSize(count) : 0);
}

/** Encodes what precedes a RangeResponse of `bytes` in the `responses` of a TxnResponse. */
export function txnRangePrefix(bytes: number): Uint8Array {
  const opBytes = bytesFieldSize(bytes);
  const out = new Uint8Array(bytesFieldSize(opBytes) - bytes);
  out[0] = TXN_RESPONSES;
  const at = writeVarint(out, 1, opBytes);
  out[at] = (ResponseField.range << 3) | 2;
  writeVarint(out, at + 1, bytes);
  return out;
}

function writeRangeEnd(out: Uint8Array, at: number, more: boolean, count: number): number {
  if (more) {
    out[at++] = RANGE_MORE;
    out[at++] = 1;
  }
  if (count === 0) return at;
  out[at++] = RANGE_COUNT;
  return writeVarint(out, at, count);
}

/** Encodes a PutResponse. */
export function putBody(revision: number, previous: Uint8Array | null): Uint8Array {
  const size = headerSize(revision) + (previous === null ? 0 : bytesFieldSize(previous.length));
  if (size === 0) return EMPTY_BYTES;
  const out = new Uint8Array(size);
  const at = writeHeader(out, 0, revision);
  if (previous !== null) writeBytesField(out, at, PUT_PREV_KV, previous);
  return out;
}

/** Encodes a DeleteRangeResponse. */
export function deleteBody(
  revision: number,
  deleted: number,
  previous: readonly Uint8Array[],
): Uint8Array {
  let size = headerSize(revision) + (deleted > 0 ? 1 + varintSize(deleted) : 0);
  for (let i = 0; i < previous.length; i++)
    size += bytesFieldSize((previous[i] as Uint8Array).length);
  if (size === 0) return EMPTY_BYTES;
  const out = new Uint8Array(size);
  let at = writeHeader(out, 0, revision);
  if (deleted > 0) {
    out[at++] = DELETE_DELETED;
    at = writeVarint(out, at, deleted);
  }
  for (let i = 0; i < previous.length; i++) {
    at = writeBytesField(out, at, DELETE_PREV_KVS, previous[i] as Uint8Array);
  }
  return out;
}

/** Encodes a ResponseOp. */
export function responseOp(field: ResponseField, body: Uint8Array): Uint8Array {
  const out = new Uint8Array(bytesFieldSize(body.length));
  writeBytesField(out, 0, (field << 3) | 2, body);
  return out;
}

/** Encodes a TxnResponse. A nested response has an empty header. */
export function txnBody(
  nested: boolean,
  succeeded: boolean,
  responses: readonly Uint8Array[],
): Uint8Array {
  let size = (nested ? 2 : 0) + (succeeded ? 2 : 0);
  for (let i = 0; i < responses.length; i++)
    size += bytesFieldSize((responses[i] as Uint8Array).length);
  if (size === 0) return EMPTY_BYTES;
  const out = new Uint8Array(size);
  let at = 0;
  if (nested) {
    out[at++] = HEADER;
    out[at++] = 0;
  }
  if (succeeded) {
    out[at++] = TXN_SUCCEEDED;
    out[at++] = 1;
  }
  for (let i = 0; i < responses.length; i++) {
    at = writeBytesField(out, at, TXN_RESPONSES, responses[i] as Uint8Array);
  }
  return out;
}
