/**
 * The keys of a lock, and the reads and writes on them (ADR 45).
 *
 *     NAME/ID         A *ticket*: a place in etcd's queue. The one with the lowest create revision is first.
 *     NAME            The *marker*, which the first ticket creates with its own lease.
 *     NAME.queue/ID   A *legacy waiter*: a client of a release before 0.7, which then creates the marker.
 *
 * etcd's clients respect only the queue, and the clients of releases before 0.7 only the marker. A ticket
 * of this API therefore holds the lock once it has both. Each ticket has a lease of its own, which is never
 * granted again, and whose revocation removes both keys at once.
 */
import {
  type ByteString,
  equalBytes,
  fromByteString,
  quoteText,
  toByteString,
} from '@conclave/base';
import {
  type KeyValue,
  KvService,
  LeaseService,
  RangeRequest,
  type RequestOp,
  TxnRequest,
  createdAt,
  firstUnder,
  predecessorOf,
  prefixOf,
  prefixRange,
  putOp,
  rangeOf,
  rangeOp,
} from '@conclave/wire';
import { UNCANCELABLE } from './api-caller.js';
import { ApiError, hasCode } from './api-error.js';
import type { ApiRequest } from './api-request.js';
import { isKeyLease, leaseIdOf } from './key-leases.js';
import { KeySelection, type Position, positionOf } from './key-selection.js';

/** The keys of a lock at one revision. */
export interface LockState {
  readonly position: Position;
  readonly first: KeyValue | undefined;
  readonly marker: KeyValue | undefined;
  /** The oldest one. */
  readonly legacyWaiter: KeyValue | undefined;
  /** The caller's ticket. */
  readonly ticket: KeyValue | undefined;
}

/** Reports whether the caller's ticket holds the lock. Only the first ticket creates the marker. */
export function isHeld({ ticket, marker }: Pick<LockState, 'ticket' | 'marker'>): boolean {
  return ticket !== undefined && isKeyLease(ticket) && marker?.lease === ticket.lease;
}

/** Returns the key of the holder, whichever kind of client that is. */
export function holderOf({ first, marker }: LockState): KeyValue | undefined {
  if (first === undefined) return marker;
  return !isKeyLease(first) || isHeld({ ticket: first, marker }) ? first : marker;
}

/** Data that is stored under the name of a lock would block its waiters forever. */
export function requireTtl(entry: KeyValue | undefined): void {
  if (entry?.lease !== 0n) return;
  const key = quoteText(Buffer.from(entry.key).toString());
  const text = `the key ${key} has no TTL, so the lock would never be free; choose a name that has no data at or below it`;
  throw new ApiError('no-ttl', text);
}

export class LockQueue {
  readonly marker: KeySelection;
  readonly tickets: KeySelection;
  readonly #request: ApiRequest;
  readonly #prefix: ByteString;
  readonly #legacyPrefix: ByteString;

  constructor(request: ApiRequest) {
    this.#request = request;
    this.marker = KeySelection.ofKey(request.key);
    this.#prefix = prefixOf(this.marker.key);
    this.#legacyPrefix = `${toByteString(this.marker.key)}.queue/`;
    this.tickets = KeySelection.ofPrefix(this.#prefix);
  }

  /** Reads the ticket of `id` without values, or with a null `id`, the values of the other keys. */
  async read(id: string | null): Promise<LockState> {
    const keysOnly = id !== null;
    const keys = id === null ? [this.marker.key] : [this.marker.key, this.#keyOf(id)];
    const oldest = [this.#prefix, this.#legacyPrefix].map(firstUnder);
    const ranges = [...oldest, ...keys.map((key) => RangeRequest.create({ key }))];
    const success = ranges.map((range) => rangeOp({ ...range, keysOnly }));
    const response = await this.#request.caller.call(KvService.txn, { success });
    const [first, legacyWaiter, marker, ticket] = ranges.map(
      (_range, i) => rangeOf(response, i).kvs[0],
    );
    return { position: positionOf(response), first, legacyWaiter, marker, ticket };
  }

  /**
   * Reads the ticket of `id`, or the marker if that is null. Unlike a transaction, a get is exempt from the
   * overload control if its request is. It continues after a disconnection.
   */
  async get(id: string | null): Promise<KeyValue | undefined> {
    const key = id === null ? this.marker.key : this.#keyOf(id);
    return (await this.#request.caller.call(KvService.range, { key }, UNCANCELABLE)).kvs[0];
  }

  /** Returns the key that `ticket` waits for, or undefined if it can create the marker. */
  async obstacle(state: LockState, ticket: KeyValue): Promise<KeyValue | undefined> {
    const { first, marker, legacyWaiter } = state;
    if (first === undefined || equalBytes(first.key, ticket.key)) {
      // A legacy waiter needs several requests for the marker, and would lose every race for it.
      const isOlder = (legacyWaiter?.createRevision ?? Infinity) < ticket.createRevision;
      return marker ?? (isOlder ? legacyWaiter : undefined);
    }
    const request = predecessorOf(this.#prefix, ticket.createRevision);
    // If all older keys are gone by now, a wait for the first one ends at once.
    return (await this.#request.caller.call(KvService.range, request)).kvs[0] ?? first;
  }

  /**
   * Creates the ticket, unless another attempt has, and the marker too if the lock is free. With
   * `onlyIfFree`, it creates both or none. Returns the grant if that has acquired the lock.
   */
  async enter(
    id: string,
    value: Uint8Array,
    TTL: number,
    onlyIfFree: boolean,
  ): Promise<Grant | null> {
    const { caller, leases } = this.#request;
    const key = this.#keyOf(id);
    const ID = leaseIdOf(key, TTL, null);
    const areEmpty = [this.#prefix, this.#legacyPrefix].map((prefix) => ({
      ...createdAt(key, 0),
      ...prefixRange(prefix),
    }));
    const enqueue = putOp(key, value, ID);
    const requestTxn = TxnRequest.create({ compare: [createdAt(key, 0)], success: [enqueue] });
    const failure: RequestOp[] = onlyIfFree
      ? []
      : [{ request: { $case: 'requestTxn', requestTxn } }];
    const success = [enqueue, putOp(this.marker.key, value, ID)];
    try {
      const granted = await caller.call(LeaseService.leaseGrant, { ID, TTL });
      const response = await caller.call(KvService.txn, {
        compare: [...areEmpty, this.#hasNoMarker],
        success,
        failure,
      });
      if (response.succeeded)
        return { key, token: positionOf(response).revision, ttl: granted.TTL };
      const inner = response.responses[0]?.response;
      const isQueued = inner?.$case === 'responseTxn' && inner.responseTxn.succeeded;
      if (!isQueued) await leases.release(caller, ID, null);
      return null;
    } catch (error) {
      // The transaction may still be applied.
      if (hasCode(error, 'unavailable') || hasCode(error, 'internal'))
        leases.releaseLater(caller, ID, null);
      else await leases.release(caller, ID, null);
      if (!hasCode(error, 'not-applied')) throw error;
      throw new ApiError('unavailable', 'the TTL ended before the lock was written; try again');
    }
  }

  /** Creates the marker for the first ticket. Returns false if another client was faster. */
  async mark({ key, lease, createRevision }: KeyValue): Promise<boolean> {
    const { caller } = this.#request;
    const value = (await caller.call(KvService.range, { key })).kvs[0]?.value;
    if (value === undefined) return false;
    const compare = [createdAt(key, createRevision), this.#hasNoMarker];
    const success = [putOp(this.marker.key, value, lease)];
    return (await caller.call(KvService.txn, { compare, success })).succeeded;
  }

  selectionOf({ key }: KeyValue): KeySelection {
    return KeySelection.ofKey(toByteString(key));
  }

  get #hasNoMarker(): ReturnType<typeof createdAt> {
    return createdAt(this.marker.key, 0);
  }

  #keyOf(id: string): Uint8Array {
    return fromByteString(this.#prefix + id);
  }
}

/** What the holder of a lock is told. */
export interface Grant {
  readonly key: Uint8Array;
  readonly token: number;
  /** The seconds for which the lock is held, from the arrival of the request. */
  readonly ttl: number;
}
