/**
 * The queue behind locks, semaphores and elections. It uses the same keys as etcd's Go client, `etcdctl`
 * and `conclavectl`: each contender puts `name/<lease id in hex>`, and the key with the lowest create
 * revision holds the lock. A waiter watches only its predecessor, so a release wakes one waiter.
 *
 * Invariant: a lease belongs to one ticket in one queue at a time. If the outcome of a ticket's put is
 * unknown, the lease is revoked, so a put that arrives late cannot block the queue for more than one TTL.
 *
 * A recovery can remove a ticket's key, replace it with an earlier one of the same name, or bring back its
 * predecessors. So a ticket derives its state from one read of the queue, and never from an event alone.
 */
import { hexId } from '@conclave/base';
import { ClientError } from '../client-error.js';
import type { Entry } from '../entry.js';
import { type KeyRange, type Value, prefix, textOf } from '../key-space.js';
import type { Lease } from '../lease/lease.js';
import { type ListOptions, type ListResult, del, list, put } from '../operations.js';
import { type Condition, when } from '../transaction.js';
import { waitForChange } from './key-change.js';
import { revokeQuietly } from './lease-pool.js';
import { LinkedAbortController, type WaitOptions, pause } from './pause.js';
import type { RecipeClient } from './recipe-client.js';
import { RECIPE_FAILURES, retryTransient } from './retry.js';
import { isTransient } from '../calls/transient.js';

/** How often per TTL the waiters of one queue read it in total, at most, while nothing changes. */
const QUEUE_READS_PER_TTL = 32;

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
  return retryTransient(client, action, limits, async ({ signal, blocked }) => {
    const lease = await client.leasePool.take(options.ttl, signal);
    const ticket = new Ticket(client, name, options, lease);
    try {
      const holder = await ticket.enqueue(signal);
      if (holder !== null) {
        blocked(`it was held by ${describe(holder)} when this client joined the queue`);
        await ticket.waitForPredecessors(signal);
      }
      return ticket;
    } catch (error) {
      const left = ticket.leave();
      // A caller that retries at once must not find its own ticket in the queue.
      if (!signal.aborted && !isTransient(error, RECIPE_FAILURES)) await left;
      throw error;
    }
  });
}

/** The keys of a queue. JavaScript callers can pass bytes, which must convert to text without loss. */
export function queueOf(name: string): KeyRange {
  const given: unknown = name;
  if (ArrayBuffer.isView(given) && textOf(given as Uint8Array) !== String(name)) {
    const message =
      'the name of a lock or election must be a string; for a binary name, use a namespace';
    throw new ClientError('invalid-argument', message);
  }
  return prefix(`${name}/`);
}

/** One contender's key in the queue, first as a waiter and then as a holder. */
export class Ticket {
  readonly name: string;
  readonly key: string;
  readonly lease: Lease;
  /** The create revision of the key; 0 before `enqueue`. */
  revision = 0;
  readonly #client: RecipeClient;
  readonly #options: TicketOptions;
  /** The last revision at which this ticket is known to have held the lock. */
  #heldAt = 0;
  /** The revision at which a semaphore's ticket wrote its key as a holder. */
  #admittedAt = 0;
  #putOutcomeUnknown = false;
  #left: Promise<void> | null = null;
  readonly #disown: () => void;

  constructor(client: RecipeClient, name: string, options: TicketOptions, lease: Lease) {
    this.#client = client;
    this.#options = options;
    this.name = name;
    this.key = `${name}/${hexId(lease.id)}`;
    this.lease = lease;
    this.#disown = client.space.owned.add(client.space.toStoredKey(this.key), lease);
  }

  /**
   * Refers to the keys in this ticket's namespace, whichever namespace runs the transaction. A comparison
   * cannot count older keys, so a semaphore requires the write that followed their deletion instead.
   */
  get held(): Condition {
    const conditions = [
      when(this.key).createRevision.is(this.revision),
      this.#options.holders === 1
        ? when(queueOf(this.name)).createRevision.isAbove(this.revision - 1)
        : when(this.key).revision.isAbove(this.#admittedAt - 1),
    ];
    return { compare: () => conditions.flatMap(({ compare }) => compare(this.#client.space)) };
  }

  /** Creates the key. Returns null if this ticket now holds the lock, and otherwise the oldest holder. */
  async enqueue(signal: AbortSignal): Promise<Entry | null> {
    const { value, holders, wait } = this.#options;
    const queue = queueOf(this.name);
    const listHolders = list(queue, { limit: holders, sort: { by: 'createRevision' } });
    this.#putOutcomeUnknown = true;
    const txn = await this.#client.kv.txn(
      {
        // A contender that will not wait stays out of a non-empty queue, so it delays no other waiter.
        if: [when(wait || holders > 1 ? this.key : queue).isMissing()],
        do: [put(this.key, value, { lease: this.lease }), listHolders],
        // If a recovery has brought the key back, its token is too low to be used again.
        else: [del(this.key), listHolders],
      },
      { signal },
    );
    this.#putOutcomeUnknown = false;
    const { entries } = txn.results[1];
    const holder = entries[0] as Entry;
    if (!txn.succeeded) {
      if (txn.results[0].deleted > 0) return this.enqueue(signal);
      throw takenError(this.name, holder);
    }
    this.revision = txn.revision;
    if (entries.some(({ createRevision }) => createRevision === this.revision)) {
      this.#heldAt = this.revision;
      return null;
    }
    if (!wait) throw takenError(this.name, holder);
    return holder;
  }

  /** Resolves when this ticket holds the lock. Rejects with code `lost` if its key is deleted. */
  async waitForPredecessors(signal: AbortSignal): Promise<void> {
    const { holders } = this.#options;
    const either = new LinkedAbortController(signal, this.lease.signal);
    try {
      for (;;) {
        let found = await this.#read(either.signal);
        if (holders > 1 && this.#holds(found)) found = await this.#admit(either.signal);
        if (this.#holds(found)) {
          this.#heldAt = found.revision;
          return;
        }
        const [own, ...predecessors] = found.entries;
        if (!this.#isOwn(own)) throw lostError(this.key);
        this.#rejectKeysWithoutLease(predecessors);
        // This ticket cannot become a holder before one of its direct predecessors is deleted.
        const keys = predecessors.map(({ keyBytes }) => keyBytes);
        await waitForChange(this.#client, keys, {
          after: found.revision,
          only: 'delete',
          limitMs: this.lease.ttl * 1_000 * Math.max(1, found.count / QUEUE_READS_PER_TTL),
          signal: either.signal,
        });
      }
    } finally {
      either.end();
    }
  }

  /** Selects this ticket's key, followed by its direct predecessors. */
  get #position(): ListOptions {
    return {
      maxCreateRevision: this.revision,
      sort: { by: 'createRevision', descending: true },
      limit: this.#options.holders + 1,
    };
  }

  #read(signal: AbortSignal): Promise<ListResult> {
    const options = { ...this.#position, signal, timeoutMs: Infinity };
    return this.#client.kv.list(queueOf(this.name), options);
  }

  /** Writes the key again for `held`, and reads the position in the same revision. */
  async #admit(signal: AbortSignal): Promise<ListResult> {
    this.#putOutcomeUnknown = true;
    const txn = await this.#client.kv.txn(
      {
        if: [when(this.key).createRevision.is(this.revision)],
        do: [
          put(this.key, this.#options.value, { lease: this.lease }),
          list(queueOf(this.name), this.#position),
        ],
      },
      { signal, timeoutMs: Infinity },
    );
    this.#putOutcomeUnknown = false;
    if (!txn.succeeded) throw lostError(this.key);
    this.#admittedAt = txn.revision;
    return txn.results[1];
  }

  #isOwn(entry: Entry | undefined): entry is Entry {
    return entry?.createRevision === this.revision && entry.lease === this.lease.id;
  }

  #holds({ entries }: ListResult): boolean {
    return this.#isOwn(entries[0]) && entries.length <= this.#options.holders;
  }

  /** Such a key is application data under the lock's prefix. etcd's own clients would wait forever. */
  #rejectKeysWithoutLease(entries: readonly Entry[]): void {
    const entry = entries.find(({ lease }) => lease === 0n);
    if (entry === undefined) return;
    throw new ClientError(
      'failed-precondition',
      `key "${entry.key}" has no lease and would block "${this.name}" forever; ` +
        `move it out of "${this.name}/" or choose another name`,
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
        if (!this.#holds(found) || own.revision < this.#admittedAt) {
          return lostError(this.key, 'the cluster was recovered to a state before it was acquired');
        }
        this.#heldAt = found.revision;
      }
    } finally {
      either.end();
    }
  }

  /** Leaves the queue. Never rejects: if the cluster is unreachable, the key expires with its lease. */
  leave(): Promise<void> {
    return (this.#left ??= this.#leave());
  }

  async #leave(): Promise<void> {
    const { lease } = this;
    this.#disown();
    if (this.#putOutcomeUnknown || lease.signal.aborted) return revokeQuietly(lease);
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
