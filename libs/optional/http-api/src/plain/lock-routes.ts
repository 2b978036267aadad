/**
 * `/api/locks`: acquire, renew, release and follow a lock, which is also an election.
 *
 * The client names each acquisition with an ID, and all state is in the lock's queue (lock-queue.ts). Any
 * server can therefore continue a request that another has begun.
 */
import type { OutgoingHttpHeaders } from 'node:http';
import { quoteText, toByteString } from '@conclave/base';
import { type KeyValue, LeaseService } from '@conclave/wire';
import { UNCANCELABLE } from './api-caller.js';
import { ApiError, invalidValue } from './api-error.js';
import { type ApiRequest, FENCING_TOKEN_HEADER, LOCK_HEADER, TTL_HEADER } from './api-request.js';
import { KeySelection } from './key-selection.js';
import { type Grant, LockQueue } from './lock-queue.js';
import { TTL_SECONDS_MAX, WAIT_SECONDS_MAX } from './plain-limits.js';
import { Preconditions, entityTag } from './preconditions.js';
import { readBody } from './write-call.js';

/** Longer than the lease ID that names a ticket of etcd's, and than a host name that two jobs might share. */
export const LOCK_ID_PATTERN = /^[0-9A-Za-z_-]{20,64}$/;
export const LOCK_TTL_SECONDS = 30;
export const TOKEN_MAX = Number.MAX_SAFE_INTEGER;
/** A waiter's lease is renewed this many times per TTL, as clients do. */
const RENEWALS_PER_TTL = 3;
const ADVICE_TO_WAIT = 'add ?wait=SECONDS to wait for it';

export async function acquireLock(request: ApiRequest): Promise<void> {
  const startMs = performance.now();
  const { target, exchange } = request;
  const queue = new LockQueue(request);
  const id = idOf(request);
  const seconds = target.count('wait', WAIT_SECONDS_MAX);
  const endMs = startMs + 1_000 * (seconds ?? 0);
  const grant = await enter(request, queue, id, seconds === null);
  if (grant !== null) return respond(request, grant);
  // The ticket is read last, so that it existed when it had no predecessor.
  for (let ticket = await queue.ticket(id); ticket !== undefined;) {
    const { waiter, position } = await queue.predecessor(ticket);
    ticket = await sameTicket(queue, id, ticket);
    if (ticket === undefined) break;
    // The client counts the TTL from when it sent the request.
    const waited = Math.floor((performance.now() - startMs) / 1_000);
    const ttl = await keepAlive(request, ticket, placeLost);
    if (waiter === undefined) return respond(request, grantOf(ticket, waited + ttl));
    if (waiter.lease === 0n) await queue.revoke(ticket);
    requireTtl(waiter);
    const leftMs = endMs - performance.now();
    if (leftMs <= 0) throw lockHeld('repeat the request to keep waiting, or send DELETE to stop');
    const changed = request.waits.forChange(request, selectionOf(waiter), position, leftMs);
    while (await isPendingAfter(changed, (1_000 * ttl) / RENEWALS_PER_TTL))
      await keepAlive(request, ticket, placeLost);
    if (exchange.isStopped) throw new ApiError('unavailable', 'the server is stopping');
  }
  throw placeLost();
}

/**
 * Creates the caller's ticket if it has none, and returns the grant if that has acquired the lock. A waiter
 * does not retain the value after this.
 */
async function enter(
  request: ApiRequest,
  queue: LockQueue,
  id: string,
  isTry: boolean,
): Promise<Grant | null> {
  const ttl = request.target.count('ttl', TTL_SECONDS_MAX) ?? LOCK_TTL_SECONDS;
  const body = await readBody(request);
  const applicant = { id, ttl, value: body.length > 0 ? body : Buffer.from(request.caller.host) };
  // The first attempt of a try also fails if another key is created under the name. That must not be
  // reported as a holder, so the second joins the queue, and leaves it again if it is not first.
  for (let onlyIfFree = isTry; ; onlyIfFree = false) {
    // This read also rejects a caller without permission, before it has a lease.
    const seen = await queue.holder();
    requireTtl(seen.waiter);
    if (seen.waiter !== undefined && (await queue.ticket(id)) !== undefined) return null;
    if (seen.waiter !== undefined && isTry) throw lockHeld(ADVICE_TO_WAIT);
    const grant = await queue.enter(seen, applicant, onlyIfFree);
    if (grant !== null || !isTry) return grant;
    if (!onlyIfFree) break;
  }
  const ticket = await queue.ticket(id);
  if (ticket === undefined || (await queue.predecessor(ticket)).waiter === undefined) return null;
  await queue.revoke(ticket);
  throw lockHeld(ADVICE_TO_WAIT);
}

async function sameTicket(
  queue: LockQueue,
  id: string,
  { createRevision }: KeyValue,
): Promise<KeyValue | undefined> {
  const ticket = await queue.ticket(id);
  return ticket?.createRevision === createRevision ? ticket : undefined;
}

/** It continues after a disconnection, so that a holder whose renewals time out keeps its lock. */
export async function renewLock(request: ApiRequest): Promise<void> {
  const queue = new LockQueue(request);
  const ticket = await ownTicket(request, queue);
  // A recovery can bring back a predecessor.
  if (ticket === undefined || (await queue.predecessor(ticket, UNCANCELABLE)).waiter !== undefined)
    throw lockLost();
  respond(request, grantOf(ticket, await keepAlive(request, ticket, lockLost, UNCANCELABLE)));
}

/** Also leaves the queue. It succeeds if there is nothing to release, so that it can be repeated. */
export async function releaseLock(request: ApiRequest): Promise<void> {
  const queue = new LockQueue(request);
  const ticket = await ownTicket(request, queue);
  if (ticket !== undefined) await queue.revoke(ticket);
  request.exchange.respond(204, {});
}

/** With `wait`, the response is delayed while the holder matches `If-None-Match`, or there is still none. */
export async function getLock(request: ApiRequest): Promise<void> {
  const { target, exchange } = request;
  const queue = new LockQueue(request);
  const conditions = new Preconditions(request.message);
  const endMs = performance.now() + 1_000 * (target.count('wait', WAIT_SECONDS_MAX) ?? 0);
  for (;;) {
    const { waiter: holder, position } = await queue.holder();
    requireTtl(holder);
    const isKnown = !conditions.passesIfNoneMatch(holder?.modRevision ?? 0);
    const isAwaited = conditions.ifNoneMatch === null ? holder === undefined : isKnown;
    const leftMs = endMs - performance.now();
    if (isAwaited && leftMs > 0 && !exchange.isStopped) {
      await request.waits.forChange(
        request,
        holder ? selectionOf(holder) : queue.selection,
        position,
        leftMs,
      );
      continue;
    }
    if (holder === undefined) throw new ApiError('key-not-found', 'the lock has no holder');
    const headers = lockHeaders(holder.key, holder.createRevision);
    headers['ETag'] = entityTag(holder.modRevision);
    if (isKnown) return exchange.respond(304, headers);
    const current = await queue.get(holder.key);
    if (current?.modRevision !== holder.modRevision) continue;
    headers['Content-Type'] = 'application/octet-stream';
    return exchange.respond(200, headers, current.value);
  }
}

function idOf({ target }: ApiRequest): string {
  const id = target.text('id') ?? '';
  if (LOCK_ID_PATTERN.test(id)) return id;
  const rule =
    '20 to 64 letters, digits, - or _ that are new for each acquisition, such as lock- and a UUID';
  throw invalidValue('id', rule, id);
}

/** With `token`, a later ticket that has the same ID is not the caller's. */
async function ownTicket(request: ApiRequest, queue: LockQueue): Promise<KeyValue | undefined> {
  const token = request.target.count('token', TOKEN_MAX);
  const ticket = await queue.ticket(idOf(request), UNCANCELABLE);
  return token === null || token === ticket?.createRevision ? ticket : undefined;
}

function grantOf({ key, createRevision }: KeyValue, ttl: number): Grant {
  return { key, token: createRevision, ttl };
}

/** Returns the TTL. */
async function keepAlive(
  { caller }: ApiRequest,
  { lease }: KeyValue,
  lost: () => ApiError,
  options = {},
): Promise<number> {
  const { TTL } = await caller.call(LeaseService.leaseKeepAlive, { ID: lease }, options);
  if (TTL <= 0) throw lost();
  return TTL;
}

/** The waiters would wait for such a key forever. */
function requireTtl(entry: KeyValue | undefined): void {
  if (entry?.lease !== 0n) return;
  const key = quoteText(Buffer.from(entry.key).toString());
  const text = `the key ${key} has no TTL, so the lock would never be free; delete it if a holder has left it behind, or choose another name for the lock`;
  throw new ApiError('no-ttl', text);
}

function selectionOf({ key }: KeyValue): KeySelection {
  return KeySelection.ofKey(toByteString(key));
}

function isPendingAfter(work: Promise<void>, delayMs: number): Promise<boolean> {
  let timer: NodeJS.Timeout | undefined;
  return new Promise<boolean>((resolve, reject) => {
    // No wait is longer, and a delay of weeks would overflow the timer.
    timer = setTimeout(resolve, Math.min(delayMs, 1_000 * WAIT_SECONDS_MAX), true);
    work.then(() => resolve(false), reject);
  }).finally(() => clearTimeout(timer));
}

function respond({ exchange }: ApiRequest, { key, token, ttl }: Grant): void {
  exchange.respond(204, {
    ...lockHeaders(key, token),
    ETag: entityTag(token),
    [TTL_HEADER]: ttl,
  });
}

function lockHeaders(key: Uint8Array, token: number): OutgoingHttpHeaders {
  const encoded = toByteString(key).replaceAll(
    /[^\w./~-]/g,
    (char) => `%${char.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`,
  );
  return { [LOCK_HEADER]: `${encoded}@${token}`, [FENCING_TOKEN_HEADER]: token };
}

function lockHeld(advice: string): ApiError {
  return new ApiError('lock-held', `another client holds the lock; ${advice}`);
}

function lockLost(): ApiError {
  return new ApiError('lock-lost', 'this ID does not hold the lock; acquire it again');
}

function placeLost(): ApiError {
  const text = 'the place in the queue has expired or was deleted; acquire the lock again';
  return new ApiError('lock-lost', text);
}
