/** `PUT`, `DELETE` and renewals. A key with a TTL has a lease of its own, which clients never see. */
import { createHash, randomBytes } from 'node:crypto';
import type { OutgoingHttpHeaders } from 'node:http';
import { WRITE_ID, parseWriteId } from '@conclave/base';
import { EtcdError, KvService, LeaseService, deleteOp, putOp } from '@conclave/wire';
import { ApiError, type ErrorCode, hasCode, invalidValue } from './api-error.js';
import { type ApiRequest, FENCING_TOKEN_HEADER, TTL_HEADER } from './api-request.js';
import { KeySelection, positionOf } from './key-selection.js';
import { TTL_SECONDS_MAX } from './plain-limits.js';
import { Preconditions, entityTag, preconditionFailed } from './preconditions.js';
import { keyNotFound } from './read-routes.js';

interface Write {
  readonly key: Uint8Array;
  readonly conditions: Preconditions;
  readonly writeId: string | null;
}

interface Stored {
  readonly revision: number;
  /** The granted TTL, which a member raises to its minimum. */
  readonly ttl: number | null;
}

/** After these errors, the put is known not to have been applied. */
const REJECTIONS: readonly ErrorCode[] = ['permission-denied', 'too-large', 'quota-exceeded'];

function writeOf({ message, key }: ApiRequest): Write {
  const writeId = (message.headers[WRITE_ID] as string | undefined) ?? null;
  if (writeId !== null && !parseWriteId(writeId)?.position) {
    throw invalidValue('Write-Id', 'a version 7 UUID, or UUID/SEQUENCE/LOWEST', writeId);
  }
  // Members find the time 0 malformed, and a gateway would conclude that they lack write IDs.
  if (writeId?.startsWith('00000000-0000-')) {
    throw new ApiError('write-id-rejected', 'Write-Id has expired, because its time is 0');
  }
  const conditions = new Preconditions(message.headers);
  return { key: KeySelection.ofKey(key).key, conditions, writeId };
}

export async function putKey(request: ApiRequest): Promise<void> {
  const write = writeOf(request);
  const wanted = request.target.count('ttl', TTL_SECONDS_MAX);
  // Responses have this header, so a client may send it too, and its lock would never expire.
  if (wanted === null && TTL_HEADER.toLowerCase() in request.message.headers) {
    throw new ApiError('invalid-request', `${TTL_HEADER} is a response header; use ?ttl=SECONDS`);
  }
  const value = await readValue(request);
  const { revision, ttl }: Stored =
    wanted === null
      ? { revision: await put(request, write, value, 0n), ttl: null }
      : await putWithTtl(request, write, value, wanted);
  const headers: OutgoingHttpHeaders = { ETag: entityTag(revision) };
  if (ttl !== null) headers[TTL_HEADER] = ttl;
  if (write.conditions.ifNoneMatch !== '*') return request.exchange.respond(204, headers);
  headers[FENCING_TOKEN_HEADER] = revision;
  request.exchange.respond(201, headers, '');
}

/** Returns the revision of the write. */
async function put(
  { caller }: ApiRequest,
  { key, conditions, writeId }: Write,
  value: Uint8Array,
  lease: bigint,
): Promise<number> {
  if (conditions.isEmpty) {
    const response = await caller.call(KvService.put, { key, value, lease }, { writeId });
    return positionOf(response).revision;
  }
  const txn = { compare: conditions.compares(key), success: [putOp(key, value, lease)] };
  const response = await caller.call(KvService.txn, txn, { writeId });
  if (!response.succeeded) throw preconditionFailed();
  return positionOf(response).revision;
}

async function putWithTtl(
  request: ApiRequest,
  write: Write,
  value: Uint8Array,
  wanted: number,
): Promise<Stored> {
  const { caller } = request;
  const { key, conditions, writeId } = write;
  // This read saves the lease if the caller lacks permission, or polls a lock that is held. A repeated
  // write must get its first result instead, which may be that it holds the lock.
  const { kvs } = await caller.call(KvService.range, { key, keysOnly: true });
  const current = kvs[0]?.modRevision ?? 0;
  const passes = conditions.passesIfMatch(current) && conditions.passesIfNoneMatch(current);
  if (!passes && writeId === null) throw preconditionFailed();
  const ID = leaseIdOf(write, wanted);
  const ttl = await grantLease(request, ID, wanted);
  try {
    return { revision: await put(request, write, value, ID), ttl };
  } catch (error) {
    // With a write ID, a rejection says nothing about earlier attempts, whose key has the same lease.
    const isUnused =
      hasCode(error, 'precondition-failed') ||
      (writeId === null && REJECTIONS.some((code) => hasCode(error, code)));
    // If this fails, the empty lease expires by itself.
    if (isUnused) await caller.call(LeaseService.leaseRevoke, { ID }).catch(() => null);
    throw error;
  }
}

/** All attempts of a write must send the same request, so their lease is derived from its ID. */
function leaseIdOf({ key, writeId }: Write, ttl: number): bigint {
  const bytes =
    writeId === null
      ? randomBytes(8)
      : createHash('sha256').update(`${writeId.toLowerCase()} ${ttl} `).update(key).digest();
  return BigInt.asUintN(63, bytes.readBigUInt64BE()) || 1n;
}

/** Returns the granted TTL. */
async function grantLease({ caller }: ApiRequest, ID: bigint, TTL: number): Promise<number> {
  try {
    return (await caller.call(LeaseService.leaseGrant, { ID, TTL })).TTL;
  } catch (error) {
    if (!(error instanceof ApiError) || error.message !== EtcdError.LEASE_EXISTS) throw error;
    // An earlier attempt has granted it, and part of its time has passed.
    const renewed = await caller.call(LeaseService.leaseKeepAlive, { ID });
    if (renewed.TTL > 0) return renewed.TTL;
    throw new ApiError('unavailable', 'the TTL expired while the write was repeated; try again');
  }
}

function readValue({ message, bodies, limits }: ApiRequest): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    const fail = (code: ErrorCode, text: string): void => reject(new ApiError(code, text));
    const tooLarge = (): void => fail('too-large', 'the value exceeds --max-request-bytes');
    if (Number(message.headers['content-length']) > limits.bodyBytesMax) return tooLarge();
    bodies.read(
      message,
      (body) => {
        if (typeof body !== 'string') resolve(body);
        else if (body === 'too-large') tooLarge();
        else if (body === 'too-many') fail('too-many-requests', 'too many values are in flight');
        else fail('body-timeout', `the value did not arrive within ${limits.bodyMs} ms`);
      },
      () => fail('invalid-request', 'the value is incomplete'),
    );
  });
}

export async function deleteKey(request: ApiRequest): Promise<void> {
  const { caller, exchange } = request;
  const { key, conditions, writeId } = writeOf(request);
  let deleted: number;
  if (conditions.isEmpty) {
    ({ deleted } = await caller.call(KvService.deleteRange, { key }, { writeId }));
  } else {
    const txn = { compare: conditions.compares(key), success: [deleteOp(key)] };
    const { succeeded, responses } = await caller.call(KvService.txn, txn, { writeId });
    if (!succeeded) throw preconditionFailed();
    const result = responses[0]?.response;
    deleted = result?.$case === 'responseDeleteRange' ? result.responseDeleteRange.deleted : 0;
  }
  if (deleted === 0) throw keyNotFound();
  exchange.respond(204, {});
}

/**
 * The ETag proves that the caller still owns the key. If the key is replaced after the read, it gets
 * another lease, so a paused holder cannot renew the lock of its successor.
 */
export async function renewKey(request: ApiRequest): Promise<void> {
  const { message, caller, exchange } = request;
  const { key } = KeySelection.ofKey(request.key);
  const { ifMatch } = new Preconditions(message.headers);
  if (typeof ifMatch !== 'number') {
    const text = 'a renewal needs If-Match with the ETag of the PUT that wrote the key';
    throw new ApiError('precondition-required', text);
  }
  const [entry] = (await caller.call(KvService.range, { key })).kvs;
  if (entry?.modRevision !== ifMatch) throw preconditionFailed();
  if (entry.lease === 0n) throw new ApiError('no-ttl', 'the key was written without a TTL');
  const { TTL } = await caller.call(LeaseService.leaseKeepAlive, { ID: entry.lease });
  if (TTL <= 0) throw preconditionFailed();
  exchange.respond(204, {
    ETag: entityTag(ifMatch),
    [TTL_HEADER]: TTL,
    [FENCING_TOKEN_HEADER]: entry.createRevision,
  });
}
