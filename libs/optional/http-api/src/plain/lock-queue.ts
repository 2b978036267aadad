/**
 * The reads and writes of one request on the queue of a lock, with the permissions of its client (ADR 45).
 *
 * A *ticket* is the key `NAME/ID` of this API, and the waiter with the lowest create revision holds the lock.
 * Each ticket has a lease of its own, which is never granted again.
 */
import { type ByteString, fromByteString } from '@conclave/base';
import {
  CompareResult,
  EtcdError,
  type KeyValue,
  KvService,
  LeaseService,
  type RangeRequest,
  TOO_MUCH_DATA_UNDER_LOCK,
  createdAt,
  firstUnder,
  isKeyLease,
  predecessorOf,
  prefixOf,
  prefixRange,
  putOp,
  readWaiters,
  txnOp,
} from '@conclave/wire';
import { UNCANCELABLE } from './api-caller.js';
import { ApiError, hasCode, hasMessage } from './api-error.js';
import type { ApiRequest } from './api-request.js';
import { hasSucceeded } from './guarded-write.js';
import { leaseIdOf } from './key-leases.js';
import { KeySelection, type Position, positionOf } from './key-selection.js';

/** The result of a search in the queue. */
interface Found {
  readonly waiter: KeyValue | undefined;
  readonly position: Position;
}

/** The result of a successful acquisition or renewal. */
export interface Grant {
  readonly key: Uint8Array;
  readonly token: number;
  /** The seconds for which the lock is held, from the arrival of the request. */
  readonly ttl: number;
}

interface Applicant {
  readonly id: string;
  readonly value: Uint8Array;
  readonly ttl: number;
}

type ReadOptions = Partial<typeof UNCANCELABLE>;

export class LockQueue {
  readonly selection: KeySelection;
  readonly #prefix: ByteString;
  readonly #request: ApiRequest;

  constructor(request: ApiRequest) {
    this.#request = request;
    this.#prefix = prefixOf(KeySelection.ofKey(request.key).key);
    this.selection = KeySelection.ofPrefix(this.#prefix);
  }

  /** Returns the ticket of `id`, if this API has created it. */
  async ticket(id: string, options: ReadOptions = {}): Promise<KeyValue | undefined> {
    const range = { key: this.#keyOf(id), keysOnly: true };
    const { kvs } = await this.#request.caller.call(KvService.range, range, options);
    return kvs.find(({ lease }) => isKeyLease({ key: this.selection.key, lease }));
  }

  /** Finds the holder, whichever kind of client that is, without its value. */
  holder(): Promise<Found> {
    return this.#find({ ...firstUnder(this.#prefix), keysOnly: true }, {});
  }

  async get(key: Uint8Array): Promise<KeyValue | undefined> {
    return (await this.#request.caller.call(KvService.range, { key })).kvs[0];
  }

  /** Finds the waiter before `ticket`. If there is none, and the ticket still exists, it holds the lock. */
  predecessor(ticket: KeyValue, options: ReadOptions = {}): Promise<Found> {
    return this.#find(predecessorOf(this.#prefix, ticket.createRevision), options);
  }

  /**
   * Creates the ticket, unless another attempt has. Returns the grant if the lock was free in `seen`, and no
   * key has been created under its name since. With `onlyIfFree`, it creates nothing otherwise.
   */
  async enter(
    seen: Found,
    { id, value, ttl }: Applicant,
    onlyIfFree: boolean,
  ): Promise<Grant | null> {
    const { caller, leases } = this.#request;
    const key = this.#keyOf(id);
    const ID = leaseIdOf(this.selection.key, ttl, null);
    // If the lock was not free, no create revision passes this comparison.
    const isStillFree = {
      ...createdAt(key, seen.waiter === undefined ? seen.position.revision + 1 : 0),
      ...prefixRange(this.#prefix),
      result: CompareResult.LESS,
    };
    const compare = [onlyIfFree ? isStillFree : createdAt(key, 0)];
    try {
      const { TTL } = await caller.call(LeaseService.leaseGrant, { ID, TTL: ttl });
      const success = [txnOp({ compare: [isStillFree] }), putOp(key, value, ID)];
      const response = await caller.call(KvService.txn, { compare, success });
      if (!response.succeeded) await leases.release(caller, ID, null);
      const isHeld = hasSucceeded(response.responses[0]);
      return isHeld ? { key, token: positionOf(response).revision, ttl: TTL } : null;
    } catch (error) {
      // The transaction may still be applied.
      if (hasCode(error, 'unavailable') || hasCode(error, 'internal'))
        leases.releaseLater(caller, ID, null);
      else await leases.release(caller, ID, null);
      if (!hasCode(error, 'not-applied')) throw error;
      throw new ApiError('unavailable', 'the TTL ended before the lock was written; try again');
    }
  }

  async revoke({ lease }: KeyValue): Promise<void> {
    try {
      await this.#request.caller.call(LeaseService.leaseRevoke, { ID: lease }, UNCANCELABLE);
    } catch (error) {
      if (!hasMessage(error, EtcdError.LEASE_NOT_FOUND)) throw error;
    }
  }

  #keyOf(id: string): Uint8Array {
    return fromByteString(this.#prefix + id);
  }

  /** Unlike a transaction, a range is exempt from the overload control if its request is. */
  #find(range: RangeRequest, options: ReadOptions): Promise<Found> {
    return new Promise((resolve, reject) => {
      let position: Position;
      const failed = (error: Error): void =>
        reject(hasCode(error, 'page-expired') ? new ApiError('unavailable', error.message) : error);
      readWaiters(
        (request, next) => {
          this.#request.caller
            .call(KvService.range, request, options)
            .then((response) => {
              position = positionOf(response);
              next(response, position.revision);
            })
            .catch(failed);
        },
        range,
        (waiters, revision) => {
          if (waiters === null) reject(new ApiError('invalid-request', TOO_MUCH_DATA_UNDER_LOCK));
          else resolve({ waiter: waiters[0], position: { ...position, revision } });
        },
      );
    });
  }
}
