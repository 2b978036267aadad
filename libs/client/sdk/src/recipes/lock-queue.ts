/**
 * The queue behind locks, semaphores and elections. It uses the same keys as etcd's Go client, `etcdctl`
 * and `conclavectl`: each contender puts `name/<lease id in hex>`, and the waiter with the lowest create
 * revision holds the lock. A waiter watches only its predecessor, so a release wakes one waiter.
 *
 * Invariant: a lease belongs to one ticket in one queue at a time. If the outcome of a ticket's put is
 * unknown, the lease is revoked, so a put that arrives late cannot block the queue for more than one TTL.
 *
 * A recovery can remove a ticket's key, replace it with an earlier one of the same name, or bring back its
 * predecessors. So a ticket derives its state from one read of the queue, and never from an event alone.
 */
import { hexId } from '@conclave/base';
import { backoffMs } from '../calls/backoff.js';
import { isTransient, retry } from '../calls/transient.js';
import { ClientError } from '../client-error.js';
import type { Entry } from '../entry.js';
import type { Value } from '../key-space.js';
import { type Lease, revokeLease } from '../lease/lease.js';
import { del, list, put } from '../operations.js';
import { type Condition, when } from '../transaction.js';
import { waitForChange } from './key-change.js';
import { revokeQuietly } from './lease-pool.js';
import { LinkedAbortController, type WaitOptions, pause, waitAtMost } from './pause.js';
import type { RecipeClient } from './recipe-client.js';
import { RECIPE_FAILURES, SERVER_FAILURES, retryTransient } from './retry.js';
import { type WaiterQuery, type Waiters, listWaiters, queueOf } from './waiters.js';

/** How often per TTL the waiters of one queue read it in total, at most, while nothing changes. */
const QUEUE_READS_PER_TTL = 32;
/** How long a canceled wait delays its rejection to leave the queue, since the process may exit next. */
const LEAVE_WAIT_MS = 1_000;
/** The cluster refuses a write for lack of space. */
const NO_SPACE = ['resource-exhausted', 'quota-exceeded'];

export interface TicketOptions {
  /** TTL of the ticket's lease, in seconds. */
  readonly ttl: number;
  readonly value: Value;
  /** How many tickets hold the lock at the same time. */
  readonly holders: number;
  /** If false, fail instead of waiting. */
  readonly wait: boolean;
}

/**
 * Joins the queue and waits until the ticket holds the lock. If the ticket is lost, for example in a long
 * outage, a new one joins the end of the queue. `action` describes the operation in errors.
 */
export function waitInQueue(
  client: RecipeClient,
  name: string,
  action: string,
  options: TicketOptions,
  limits: WaitOptions,
): Promise<Ticket> {
  // An invalid name must fail before a lease is granted.
  queueOf(name);
  let abandoned: bigint | null = null;
  return retryTransient(client, action, limits, async ({ signal, blocked }) => {
    // The key of the previous attempt may exist, and would pass for another holder.
    if (abandoned !== null) await revokeLease(client.caller, abandoned, { signal });
    abandoned = null;
    const lease = await client.leasePool.take(options.ttl, signal);
    const ticket = new Ticket(client, name, options, lease);
    try {
      const holders = await ticket.enqueue(signal);
      if (holders[0] !== undefined) {
        blocked(`it was held by ${describe(holders[0])} when this client joined the queue`);
        await ticket.waitForPredecessors(holders, signal);
      }
      return ticket;
    } catch (error) {
      if (signal.aborted) await waitAtMost(LEAVE_WAIT_MS, ticket.leave());
      else if (!isTransient(error, RECIPE_FAILURES)) await ticket.leave();
      else {
        abandoned = lease.id;
        void ticket.leave({ revoke: true });
      }
      throw error;
    }
  });
}

/** One contender's key in the queue, first as a waiter and then as a holder. */
export class Ticket {
  readonly name: string;
  readonly key: string;
  /** Replaced only while the ticket waits, by another object for the same lease. */
  lease: Lease;
  /** The create revision of the key; 0 before `enqueue`. */
  revision = 0;
  readonly #client: RecipeClient;
  readonly #options: TicketOptions;
  /** The last revision at which this ticket is known to have held the lock. */
  #heldAt = 0;
  /** The revision at which the ticket wrote its key as a holder, if it did. */
  #admittedAt = 0;
  /** False if a recovery has brought back a predecessor. Empty if the ticket never had to wait. */
  #admission: readonly Condition[] = [];
  /** True if `#admission` requires that no key under the name is older. */
  #isOldest = false;
  #putOutcomeUnknown = false;
  #left: Promise<void> | null = null;
  #disown: () => void;

  constructor(client: RecipeClient, name: string, options: TicketOptions, lease: Lease) {
    this.#client = client;
    this.#options = options;
    this.name = name;
    this.key = `${name}/${hexId(lease.id)}`;
    this.lease = lease;
    this.#disown = this.#own();
  }

  #own(): () => void {
    const { space } = this.#client;
    return space.owned.add(space.toStoredKey(this.key), this.lease);
  }

  /** Refers to the keys in this ticket's namespace, whichever namespace runs the transaction. */
  get held(): Condition {
    const conditions = [when(this.key).createRevision.is(this.revision), ...this.#admission];
    return { compare: () => conditions.flatMap(({ compare }) => compare(this.#client.space)) };
  }

  /** Creates the key. Returns the holders, or nothing if this ticket is one of them. */
  async enqueue(signal: AbortSignal, isQueueEmpty = false): Promise<readonly Entry[]> {
    const { value, holders, wait } = this.#options;
    const { kv } = this.#client;
    const queue = queueOf(this.name);
    const oldest = { limit: holders, sort: { by: 'createRevision' } } as const;
    // A contender that will not wait stays out of a non-empty queue, so it delays no other waiter.
    const mayJoin = wait || holders > 1 || isQueueEmpty;
    this.#putOutcomeUnknown = true;
    const txn = await kv.txn(
      {
        if: [when(mayJoin ? this.key : queue).isMissing()],
        do: [put(this.key, value, { lease: this.lease }), list(queue, oldest)],
        // If a recovery has brought the key back, its token is too low to be used again.
        else: [del(this.key), list(queue, oldest)],
      },
      { signal },
    );
    this.#putOutcomeUnknown = false;
    if (txn.succeeded) this.revision = txn.revision;
    else if (txn.results[0].deleted > 0) return this.enqueue(signal, isQueueEmpty);
    const listed = txn.results[1];
    const found = await listWaiters(this.#client, this.name, oldest, { signal }, listed);
    if (found.entries.some((entry) => this.#isOwn(entry))) {
      this.#heldAt = this.revision;
      return [];
    }
    const [holder] = found.entries;
    if (holder === undefined && !txn.succeeded) return this.enqueue(signal, true);
    if (holder === undefined) throw lostError(this.key);
    if (!wait) throw takenError(this.name, holder);
    return found.entries;
  }

  /**
   * Resolves when this ticket holds the lock. It keeps its place through an outage of any length, and
   * rejects with code `lost` or `not-found` only if the cluster reports that its key or lease is gone.
   */
  async waitForPredecessors(holders: readonly Entry[], signal: AbortSignal): Promise<void> {
    let predecessors: readonly Entry[] | null = holders;
    while (predecessors !== null) {
      const known: readonly Entry[] = predecessors;
      predecessors = await retry(
        () => this.#advance(known, signal),
        backoffMs,
        (error) => isTransient(error, SERVER_FAILURES),
        signal,
      );
    }
  }

  /** Returns null if this ticket holds the lock, and otherwise the predecessors that it has waited for. */
  async #advance(known: readonly Entry[], stop: AbortSignal): Promise<readonly Entry[] | null> {
    // A restarted cluster extends all leases, so one that has run out on this clock may still exist.
    if (isTransient(this.lease.signal.reason, ['lost'])) {
      this.lease = await this.#client.leasePool.resume(this.lease, stop);
      this.#disown = this.#own();
    }
    const either = new LinkedAbortController(stop, this.lease.signal);
    const { signal } = either;
    try {
      let found = await this.#read(signal);
      if (this.#holds(found)) found = await this.#admit(found, known, signal);
      if (this.#holds(found)) {
        this.lease.signal.throwIfAborted();
        this.#heldAt = found.revision;
        return null;
      }
      const [own, ...predecessors] = found.entries;
      if (!this.#isOwn(own)) throw lostError(this.key);
      this.#rejectKeysWithoutLease(predecessors);
      known = predecessors;
      // This ticket cannot become a holder before one of its direct predecessors is deleted.
      const keys = predecessors.map(({ keyBytes }) => keyBytes);
      await waitForChange(this.#client, keys, {
        after: found.revision,
        only: 'delete',
        limitMs: this.lease.ttl * 1_000 * Math.max(1, found.count / QUEUE_READS_PER_TTL),
        signal,
      });
    } catch (error) {
      if (error !== this.lease.signal.reason || !isTransient(error, ['lost'])) throw error;
    } finally {
      either.end();
    }
    return known;
  }

  /** Selects this ticket's key, followed by its direct predecessors. */
  get #position(): WaiterQuery {
    return {
      maxCreateRevision: this.revision,
      sort: { by: 'createRevision', descending: true },
      limit: this.#options.holders + 1,
    };
  }

  #read(signal: AbortSignal): Promise<Waiters> {
    return listWaiters(this.#client, this.name, this.#position, { signal });
  }

  /**
   * Chooses the condition that shows that the wait has ended, and returns the position. A comparison can
   * neither count older keys nor skip those that are not waiters, so in general, the ticket writes its key
   * again. If there is no space for that, the condition names the predecessors that it last waited for.
   */
  async #admit(found: Waiters, known: readonly Entry[], signal: AbortSignal): Promise<Waiters> {
    const queue = queueOf(this.name);
    this.#isOldest = this.#options.holders === 1 && !found.hasOtherKeys;
    if (this.#isOldest) {
      this.#admission = [when(queue).createRevision.isAbove(this.revision - 1)];
      return found;
    }
    const rewrite = put(this.key, this.#options.value, { lease: this.lease });
    const unchanged = when(this.key).createRevision.is(this.revision);
    try {
      const txn = await this.#client.kv.txn(
        { if: [unchanged], do: [rewrite, list(queue, this.#position)] },
        { signal },
      );
      if (!txn.succeeded) throw lostError(this.key);
      this.#admittedAt = txn.revision;
      this.#admission = [when(this.key).revision.isAbove(txn.revision - 1)];
      return await listWaiters(this.#client, this.name, this.#position, { signal }, txn.results[1]);
    } catch (error) {
      if (!isTransient(error, NO_SPACE) || isTransient(error, SERVER_FAILURES)) throw error;
      const remaining = new Set(found.entries.map(({ createRevision }) => createRevision));
      this.#admission = known
        .filter(({ createRevision }) => !remaining.has(createRevision))
        .map((gone) => when(gone.keyBytes).createRevision.isNot(gone.createRevision));
      return found;
    }
  }

  #isOwn(entry: Entry | undefined): entry is Entry {
    return entry?.createRevision === this.revision && entry.lease === this.lease.id;
  }

  #holds({ entries }: Waiters): boolean {
    return this.#isOwn(entries[0]) && entries.length <= this.#options.holders;
  }

  /** A holder has overwritten its key without its lease. etcd's own clients would wait forever. */
  #rejectKeysWithoutLease(entries: readonly Entry[]): void {
    const entry = entries.find(({ lease }) => lease === 0n);
    if (entry === undefined) return;
    throw new ClientError(
      'failed-precondition',
      `key "${entry.key}" has no lease and would block "${this.name}" forever; ` +
        'delete it once its holder has stopped',
    );
  }

  /** Resolves when this ticket no longer holds the lock. Rejects when `signal` aborts or the lease ends. */
  async lost(signal: AbortSignal): Promise<ClientError> {
    const either = new LinkedAbortController(signal, this.lease.signal);
    const limitMs = this.lease.ttl * 1_000;
    const options = { only: 'delete', limitMs, signal: either.signal } as const;
    try {
      for (;;) {
        // The reads continue even if the server rejects the watch.
        await waitForChange(this.#client, [this.key], { ...options, after: this.#heldAt }).catch(
          () => pause(limitMs, either.signal),
        );
        const found = await this.#read(either.signal).catch(() => pause(limitMs, either.signal));
        if (found === undefined) continue;
        const [own] = found.entries;
        if (!this.#isOwn(own)) return lostError(this.key);
        const isOvertaken = !this.#holds(found) || (this.#isOldest && found.hasOtherKeys);
        if (isOvertaken || own.revision < this.#admittedAt) {
          return lostError(this.key, 'the cluster was recovered to a state before it was acquired');
        }
        this.#heldAt = found.revision;
      }
    } finally {
      either.end();
    }
  }

  /** Leaves the queue. Never rejects: if the cluster is unreachable, the key expires with its lease. */
  leave({ revoke = false } = {}): Promise<void> {
    return (this.#left ??= this.#leave(revoke));
  }

  async #leave(revoke: boolean): Promise<void> {
    const { lease } = this;
    this.#disown();
    if (revoke || this.#putOutcomeUnknown || lease.signal.aborted) return revokeQuietly(lease);
    try {
      if (this.revision > 0) await this.#client.kv.delete(this.key);
    } catch (error) {
      const revoked = revokeQuietly(lease);
      // If the delete has used up its timeout, do not make the caller wait for a second one.
      const timedOut =
        error instanceof ClientError &&
        isTransient(error, RECIPE_FAILURES) &&
        (error.origin === 'unsent' || error.code === 'timeout');
      return timedOut ? undefined : revoked;
    }
    this.#client.leasePool.release(lease, this.#options.ttl);
  }
}

export function lostError(
  key: string,
  reason = 'its lease expired or the key was deleted',
): ClientError {
  return new ClientError('lost', `lost "${key}": ${reason}`);
}

function takenError(name: string, holder: Entry): ClientError {
  return new ClientError('taken', `lock "${name}" is held by ${describe(holder)}`);
}

function describe(holder: Entry): string {
  return holder.text() || holder.key;
}
