/** The reads and writes of one request on the keys of a lock, with the permissions of its client. */
import { equalBytes } from '@conclave/base';
import {
  type Compare,
  CompareResult,
  EtcdError,
  type KeyValue,
  KvService,
  LeaseService,
  RangeRequest,
  type RequestOp,
  SortTarget,
  TxnRequest,
  createdAt,
  deleteOp,
  firstUnder,
  predecessorOf,
  prefixRange,
  putOp,
  rangeOf,
  rangeOp,
} from '@conclave/wire';
import { UNCANCELABLE } from './api-caller.js';
import { ApiError, hasCode, hasMessage } from './api-error.js';
import type { ApiRequest } from './api-request.js';
import { positionOf } from './key-selection.js';
import { LockKeys, type LockState } from './lock-keys.js';

/** The keys that a request examines if data is stored under the name of the lock. */
const SCANNED_KEYS_MAX = 10_000;

/** The result of a successful acquisition or renewal. */
export interface Grant {
  readonly key: Uint8Array;
  readonly token: number;
  readonly markerRevision: number;
  /** The seconds for which the lock is held, from the arrival of the request. */
  readonly ttl: number;
}

export class LockQueue {
  readonly keys: LockKeys;
  readonly #request: ApiRequest;

  constructor(request: ApiRequest) {
    this.#request = request;
    this.keys = new LockKeys(request.key);
  }

  /** Reads no values. It includes the ticket of `id`, unless that is null. */
  async read(id: string | null): Promise<LockState> {
    const { keys } = this;
    const single = [keys.marker.key, ...(id === null ? [] : [keys.ticketOf(id)])];
    // Legacy waiters order themselves by their last write. In any other order, one of them and a ticket
    // could wait for each other.
    const firstWaiter = { ...firstUnder(keys.legacyPrefix), sortTarget: SortTarget.MOD };
    const oldest = [firstUnder(keys.prefix), firstWaiter];
    const ranges = [...oldest, ...single.map((key) => RangeRequest.create({ key }))];
    const success = ranges.map((range) => rangeOp({ ...range, keysOnly: true }));
    const response = await this.#request.caller.call(KvService.txn, { success });
    const [found, waiter, marker, ticket] = ranges.map((_range, i) => rangeOf(response, i).kvs[0]);
    const legacyWaiter = keys.isOwn(waiter) ? undefined : waiter;
    const position = positionOf(response);
    const first = await this.#nearestTicket(found, {
      ...firstUnder(keys.prefix),
      revision: position.revision,
    });
    return { position, first, legacyWaiter, marker, ticket };
  }

  /** Unlike a transaction, a get is exempt from the overload control if its request is. */
  async get(key: Uint8Array): Promise<KeyValue | undefined> {
    return (await this.#request.caller.call(KvService.range, { key }, UNCANCELABLE)).kvs[0];
  }

  /** Returns the key that `ticket` waits for, or undefined if it can create the marker. */
  async obstacle(state: LockState, ticket: KeyValue): Promise<KeyValue | undefined> {
    const { first, marker, legacyWaiter } = state;
    if (first === undefined || equalBytes(first.key, ticket.key)) {
      // A legacy waiter needs several requests for the marker, and would lose every race for it.
      const isOlder = (legacyWaiter?.modRevision ?? Infinity) < ticket.createRevision;
      return marker ?? (isOlder ? legacyWaiter : undefined);
    }
    const range = predecessorOf(this.keys.prefix, ticket.createRevision);
    const [found] = (await this.#request.caller.call(KvService.range, range)).kvs;
    // If all older tickets are gone by now, a wait for the first one ends at once.
    return (await this.#nearestTicket(found, range)) ?? first;
  }

  /**
   * Creates the ticket, unless another attempt has, and the marker too if the lock is still as free as in
   * `state`. With `onlyIfFree`, it creates both or none. Returns the grant if that has acquired the lock.
   */
  async enter(
    state: LockState,
    {
      id,
      value,
      ttl,
      onlyIfFree,
    }: { id: string; value: Uint8Array; ttl: number; onlyIfFree: boolean },
  ): Promise<Grant | null> {
    const { caller, leases } = this.#request;
    const { keys } = this;
    const key = keys.ticketOf(id);
    const ID = keys.newLease(ttl);
    // If the lock was not free, no create revision passes these comparisons.
    const below = createdAt(key, keys.isFree(state) ? state.position.revision + 1 : 0);
    const haveNoNewKey = [keys.prefix, keys.legacyPrefix].map((prefix): Compare => ({
      ...below,
      ...prefixRange(prefix),
      result: CompareResult.LESS,
    }));
    const compare = [...haveNoNewKey, createdAt(keys.marker.key, 0)];
    const enqueue = putOp(key, value, ID);
    const requestTxn = TxnRequest.create({
      compare: [createdAt(key, 0)],
      success: [enqueue, putOp(keys.legacyKeyOf(key), value, ID)],
    });
    const failure: RequestOp[] = onlyIfFree
      ? []
      : [{ request: { $case: 'requestTxn', requestTxn } }];
    const success = [enqueue, putOp(keys.marker.key, value, ID)];
    try {
      const { TTL } = await caller.call(LeaseService.leaseGrant, { ID, TTL: ttl });
      const response = await caller.call(KvService.txn, { compare, success, failure });
      const { revision } = positionOf(response);
      if (response.succeeded) return { key, token: revision, markerRevision: revision, ttl: TTL };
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

  /** Creates the marker for the first ticket. Returns its revision, or null if another client was faster. */
  async mark({ key, lease, createRevision }: KeyValue): Promise<number | null> {
    const value = (await this.get(key))?.value;
    if (value === undefined) return null;
    const marker = this.keys.marker.key;
    const compare = [createdAt(key, createRevision), createdAt(marker, 0)];
    const success = [putOp(marker, value, lease), deleteOp(this.keys.legacyKeyOf(key))];
    const response = await this.#request.caller.call(KvService.txn, { compare, success });
    return response.succeeded ? positionOf(response).revision : null;
  }

  /** Removes the marker of a ticket that an operator has deleted. Reports whether there was one. */
  async removeOrphan({ first, marker }: LockState): Promise<boolean> {
    if (!this.keys.isOwn(marker) || first?.lease === marker.lease) return false;
    const request = { ID: marker.lease, keys: true };
    const { keys } = await this.#request.caller.readAsServer(LeaseService.leaseTimeToLive, request);
    if (keys.length !== 1) return false;
    await this.revoke(marker);
    return true;
  }

  async revoke({ lease }: KeyValue): Promise<void> {
    try {
      await this.#request.caller.call(LeaseService.leaseRevoke, { ID: lease }, UNCANCELABLE);
    } catch (error) {
      if (!hasMessage(error, EtcdError.LEASE_NOT_FOUND)) throw error;
    }
  }

  /** Returns the first ticket in the order of `range`, whose first key is `found`. */
  async #nearestTicket(
    found: KeyValue | undefined,
    range: RangeRequest,
  ): Promise<KeyValue | undefined> {
    if (found === undefined || this.keys.isTicket(found)) return found;
    const all = { ...range, keysOnly: true, limit: SCANNED_KEYS_MAX };
    const { kvs, more } = await this.#request.caller
      .call(KvService.range, all)
      .catch((error: unknown) => {
        throw hasCode(error, 'page-expired') ? new ApiError('unavailable', error.message) : error;
      });
    const ticket = kvs.find(this.keys.isTicket);
    if (ticket !== undefined || !more) return ticket;
    const text = `more than ${SCANNED_KEYS_MAX} keys are stored under the name of the lock; choose another name`;
    throw new ApiError('invalid-request', text);
  }
}
