/** `PUT`, `DELETE` and renewals. A key with a TTL has a lease of its own, which clients never see. */
import type { OutgoingHttpHeaders } from 'node:http';
import { EtcdError, type KeyValue, KvService, LeaseService, deleteOp, putOp } from '@conclave/wire';
import { UNCANCELABLE } from './api-caller.js';
import { ApiError, hasMessage, isTemporary } from './api-error.js';
import { type ApiRequest, FENCING_TOKEN_HEADER, TTL_HEADER } from './api-request.js';
import type { Guard } from './guarded-write.js';
import { leaseIdOf } from './key-leases.js';
import { KeySelection, positionOf } from './key-selection.js';
import { TTL_SECONDS_MAX } from './plain-limits.js';
import { Preconditions, entityTag, preconditionFailed } from './preconditions.js';
import { keyNotFound } from './read-routes.js';
import { type Write, readBody, sendGuarded, sendWrite, writeOf } from './write-call.js';

interface KeyWrite extends Write {
  readonly key: Uint8Array;
  readonly conditions: Preconditions;
  /** The conditions, for a transaction. */
  readonly guards: readonly Guard[];
}

interface Stored {
  readonly revision: number;
  /** The granted TTL, which a member raises to its minimum. 0 if the key is already gone. */
  readonly ttl: number | null;
}

function keyWriteOf(request: ApiRequest): KeyWrite {
  const conditions = new Preconditions(request.message);
  const { key, rangeEnd } = KeySelection.ofKey(request.key);
  const replaced = conditions.ifNoneMatch === '*' ? [] : [{ key, rangeEnd }];
  return { ...writeOf(request, replaced), key, conditions, guards: conditions.guards(key) };
}

function isGuarded({ lock, guards }: KeyWrite): boolean {
  return lock !== null || guards.length > 0;
}

export async function putKey(request: ApiRequest): Promise<void> {
  const write = keyWriteOf(request);
  const wanted = request.target.count('ttl', TTL_SECONDS_MAX);
  // Responses have this header, so a client may send it too, and its lock would never expire.
  if (wanted === null && TTL_HEADER.toLowerCase() in request.message.headers) {
    throw new ApiError('invalid-request', `${TTL_HEADER} is a response header; use ?ttl=SECONDS`);
  }
  if ('content-range' in request.message.headers) {
    throw new ApiError('invalid-request', 'Content-Range is not supported; send the whole value');
  }
  const value = await readBody(request);
  const { revision, ttl }: Stored =
    wanted === null
      ? { revision: await put(request, write, value, 0n), ttl: null }
      : await putWithTtl(request, write, value, wanted);
  const headers: OutgoingHttpHeaders = { ETag: entityTag(revision) };
  if (ttl !== null) headers[TTL_HEADER] = ttl;
  if (write.conditions.ifNoneMatch !== '*') {
    request.exchange.respond(204, headers);
    return request.leases.releasePrevious(request.caller, write.replaced, revision);
  }
  // Clients take 201 to mean that they hold the lock.
  if (ttl === 0) {
    const text = 'this write created the key, but the key has since expired or was replaced';
    throw new ApiError('write-id-rejected', text);
  }
  headers[FENCING_TOKEN_HEADER] = revision;
  request.exchange.respond(201, headers, '');
}

/** Returns the revision of the write. */
async function put(
  request: ApiRequest,
  write: KeyWrite,
  value: Uint8Array,
  lease: bigint,
): Promise<number> {
  const { key, guards } = write;
  if (!isGuarded(write)) {
    const response = await sendWrite(request, write, KvService.put, { key, value, lease });
    return positionOf(response).revision;
  }
  return (await sendGuarded(request, write, guards, [putOp(key, value, lease)])).revision;
}

async function putWithTtl(
  request: ApiRequest,
  write: KeyWrite,
  value: Uint8Array,
  wanted: number,
): Promise<Stored> {
  const { caller, leases } = request;
  const { key, conditions, writeId } = write;
  // This read saves the lease if the caller lacks permission, or polls a lock that is held. A repeated
  // write must get its first result instead, which may be that it holds the lock. `lock-lost` takes
  // precedence too.
  const before = await caller.call(KvService.range, { key, keysOnly: true });
  const passes = conditions.passes(before.kvs[0]?.modRevision ?? 0);
  if (!passes && writeId === null && write.lock === null) throw preconditionFailed();
  const ID = leaseIdOf(key, wanted, writeId);
  if (passes) leases.retain(ID);
  try {
    const granted = passes ? await grantLease(request, ID, wanted) : null;
    const revision = await put(request, write, value, ID);
    if (granted !== null && revision > positionOf(before).revision)
      return { revision, ttl: granted };
    // The result or the lease is from an earlier attempt, so some or all of the TTL has passed.
    const renewed = await renew(request, key, (written) => written === revision);
    if (passes && renewed?.lease !== ID) await leases.release(caller, ID, writeId);
    return { revision, ttl: renewed?.ttl ?? 0 };
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    if (passes && isStillOpen(error, writeId)) leases.releaseLater(caller, ID, writeId);
    else if (passes) await leases.release(caller, ID, writeId);
    if (error.code !== 'not-applied') throw error;
    if (!passes) throw preconditionFailed();
    const text = 'the TTL ended before the key was written';
    if (writeId === null) throw new ApiError('unavailable', `${text}; try again`);
    throw new ApiError('not-applied', `${text}; repeat the write with a new Write-Id`);
  }
}

/** Whether a write that has failed may yet use its lease, because it is in flight or is repeated. */
function isStillOpen(error: ApiError, writeId: string | null): boolean {
  if (writeId === null) return error.code === 'unavailable' || error.code === 'internal';
  return isTemporary(error) || error.code === 'unauthenticated';
}

/** Returns the granted TTL, or null if an earlier attempt has granted the lease. */
async function grantLease({ caller }: ApiRequest, ID: bigint, TTL: number): Promise<number | null> {
  try {
    return (await caller.call(LeaseService.leaseGrant, { ID, TTL })).TTL;
  } catch (error) {
    if (hasMessage(error, EtcdError.LEASE_EXISTS)) return null;
    throw error;
  }
}

export async function deleteKey(request: ApiRequest): Promise<void> {
  const write = keyWriteOf(request);
  const { deleted, revision } = await remove(request, write);
  if (deleted === 0) throw keyNotFound();
  request.exchange.respond(204, {});
  request.leases.releasePrevious(request.caller, write.replaced, revision);
}

async function remove(
  request: ApiRequest,
  write: KeyWrite,
): Promise<{ deleted: number; revision: number }> {
  const { key, guards } = write;
  if (!isGuarded(write)) {
    const response = await sendWrite(request, write, KvService.deleteRange, { key });
    return { deleted: response.deleted, revision: positionOf(response).revision };
  }
  const { revision, results } = await sendGuarded(request, write, guards, [deleteOp(key)]);
  const result = results[0]?.response;
  const deleted = result?.$case === 'responseDeleteRange' ? result.responseDeleteRange.deleted : 0;
  return { deleted, revision };
}

export async function renewKey(request: ApiRequest): Promise<void> {
  const { key } = KeySelection.ofKey(request.key);
  const conditions = new Preconditions(request.message);
  if (conditions.ifMatch === null || conditions.ifMatch === '*') {
    const text = 'a renewal needs If-Match with the ETag of the PUT that wrote the key';
    throw new ApiError('precondition-required', text);
  }
  const renewed = await renew(request, key, (written) => conditions.passesIfMatch(written));
  if (renewed === null) throw preconditionFailed();
  request.exchange.respond(204, {
    ETag: entityTag(renewed.modRevision),
    [TTL_HEADER]: renewed.ttl,
    [FENCING_TOKEN_HEADER]: renewed.createRevision,
  });
}

/**
 * Restarts the TTL of the key if `isOwn` accepts its revision, and otherwise returns null. A key that
 * replaces it gets another lease, so a paused holder cannot renew the lock of its successor.
 * It continues after a disconnection, so that a holder whose renewals time out keeps its key.
 */
async function renew(
  { caller }: ApiRequest,
  key: Uint8Array,
  isOwn: (modRevision: number) => boolean,
): Promise<(KeyValue & { readonly ttl: number }) | null> {
  const read = async (): Promise<KeyValue | undefined> =>
    (await caller.call(KvService.range, { key }, UNCANCELABLE)).kvs.find((one) =>
      isOwn(one.modRevision),
    );
  const entry = await read();
  if (entry === undefined) return null;
  if (entry.lease === 0n) throw new ApiError('no-ttl', 'the key was written without a TTL');
  const { TTL } = await caller.call(LeaseService.leaseKeepAlive, { ID: entry.lease }, UNCANCELABLE);
  // The lease may have expired after the read, and a late attempt of the write may have granted it again.
  return TTL > 0 && (await read())?.modRevision === entry.modRevision
    ? { ...entry, ttl: TTL }
    : null;
}
