/**
 * The queue behind locks, semaphores and elections. It uses the same keys as etcd's Go client, `etcdctl`
 * and `conclavectl`: each contender puts `name/<lease id in hex>`, and the key with the lowest create
 * revision holds the lock. A waiter watches only its predecessor, so a release wakes one waiter.
 *
 * Invariant: a lease belongs to one ticket in one queue at a time. If the outcome of a ticket's put is
 * unknown, the lease is revoked, so a put that arrives late cannot block the queue for more than one TTL.
 */
import { hexId } from '@conclave/base';
import { ClientError } from '../client-error.js';
import type { Entry } from '../entry.js';
import { type Key, type KeyRange, type Value, prefix, textOf } from '../key-space.js';
import type { Lease } from '../lease/lease.js';
import { type ListOptions, list, put } from '../operations.js';
import { type Condition, when } from '../transaction.js';
import { isCompacted } from './follow.js';
import { LinkedAbortController, type WaitOptions } from './pause.js';
import { type RecipeClient, revokeQuietly } from './recipe-client.js';
import { isTransient, retryTransient } from './retry.js';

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
      if (!signal.aborted && !isTransient(error)) await left;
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

  /** Refers to the key in this ticket's namespace, whichever namespace runs the transaction. */
  get held(): Condition {
    const { compare } = when(this.key).createRevision.is(this.revision);
    return { compare: () => compare(this.#client.space) };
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
        if: wait || holders > 1 ? [] : [when(queue).isMissing()],
        do: [put(this.key, value, { lease: this.lease }), listHolders],
        else: [listHolders],
      },
      { signal },
    );
    this.#putOutcomeUnknown = false;
    if (!txn.succeeded) throw takenError(this.name, txn.results[0].entries[0] as Entry);
    this.revision = txn.revision;
    const { entries } = txn.results[1];
    if (entries.some(({ createRevision }) => createRevision === this.revision)) return null;
    const holder = entries[0] as Entry;
    if (!wait) throw takenError(this.name, holder);
    return holder;
  }

  /** Resolves when this ticket holds the lock. Rejects with code `lost` if its key is deleted. */
  async waitForPredecessors(signal: AbortSignal): Promise<void> {
    const { kv } = this.#client;
    const { holders } = this.#options;
    const either = new LinkedAbortController(signal, this.lease.signal);
    const options = { signal: either.signal, timeoutMs: Infinity };
    const predecessors: ListOptions = {
      maxCreateRevision: this.revision - 1,
      sort: { by: 'createRevision', descending: true },
      limit: holders,
    };
    try {
      for (;;) {
        const { entries, revision } = await kv.list(queueOf(this.name), {
          ...predecessors,
          ...options,
        });
        if (entries.length < holders) {
          const own = await kv.get(this.key, options);
          if (own?.createRevision === this.revision) return;
          throw lostError(this.key);
        }
        this.#rejectKeysWithoutLease(entries);
        await this.#anyDeleted(entries, revision + 1, either.signal);
      }
    } finally {
      either.end();
    }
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

  /** This ticket cannot become a holder before at least one of its direct predecessors is deleted. */
  async #anyDeleted(
    entries: readonly Entry[],
    revision: number,
    signal: AbortSignal,
  ): Promise<void> {
    const watches = new LinkedAbortController(signal);
    try {
      await Promise.race(
        entries.map(({ keyBytes: key }) => this.#deleted(key, revision, watches.signal)),
      );
    } finally {
      watches.abort(new ClientError('cancelled', 'the watch is no longer needed'));
    }
  }

  /** Resolves with true when the key is deleted, and with false after a compaction or `client.close()`. */
  async #deleted(key: Key, revision: number, signal: AbortSignal): Promise<boolean> {
    const options = { revision, signal, timeoutMs: Infinity, only: 'delete' } as const;
    try {
      for await (const { type } of this.#client.watch(key, options)) return type === 'delete';
    } catch (error) {
      if (!isCompacted(error)) throw error;
    }
    return false;
  }

  /** Resolves when this ticket's key is deleted. Rejects when `signal` aborts. */
  async lost(signal: AbortSignal): Promise<ClientError> {
    let { revision } = this;
    while (!(await this.#deleted(this.key, revision + 1, signal))) {
      const options = { signal, timeoutMs: Infinity };
      const found = await this.#client.kv.list(this.key, options);
      if (found.entries[0]?.createRevision !== this.revision) break;
      ({ revision } = found);
    }
    return lostError(this.key);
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
        isTransient(error) && (error.origin === 'unsent' || error.code === 'timeout');
      return timedOut ? undefined : revoked;
    }
    this.#client.leasePool.release(lease, this.#options.ttl);
  }
}

export function lostError(key: string): ClientError {
  return new ClientError('lost', `lost "${key}": its lease expired or the key was deleted`);
}

function takenError(name: string, holder: Entry): ClientError {
  return new ClientError('taken', `lock "${name}" is held by ${describe(holder)}`);
}

function describe(holder: Entry): string {
  return holder.text() || holder.key;
}
