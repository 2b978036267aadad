/** Distributed locks and semaphores, built on the queue in `lock-queue.ts`. */
import { checkBeforeRead } from '../calls/abort.js';
import { ClientError } from '../client-error.js';
import { asyncDispose } from '../disposal.js';
import type { Value } from '../key-space.js';
import { warnAboutUnknownOptions } from '../usage-warnings.js';
import type { Condition } from '../transaction.js';
import type { RecipeClient } from './recipe-client.js';
import { type Ticket, waitInQueue } from './lock-queue.js';
import { LinkedAbortController, type WaitOptions } from './pause.js';

/** The default TTL of locks, leaderships and registrations, in seconds. */
export const TTL_DEFAULT = 15;
const MAX_HOLDERS = 100;
const LOCK_OPTIONS = ['ttl', 'holders', 'wait', 'value', 'signal', 'timeoutMs'];

/** Options for `client.lock()` and `client.acquire()`. */
export interface LockOptions extends WaitOptions {
  /** Seconds after which the lock is released if this process stops renewing it. Default: 15. */
  readonly ttl?: number;
  /**
   * How many clients may hold the lock at the same time, from 1 to 100. A value above 1 makes it a
   * semaphore. All clients must use the same value. Default: 1.
   */
  readonly holders?: number;
  /** If false, rejects with code `taken` instead of waiting for a lock that is held. Default: true. */
  readonly wait?: boolean;
  /** The value of the lock's key, such as a hostname. It identifies the holder in other clients' errors. */
  readonly value?: Value;
}

/**
 * A lock that this client has acquired. A holder that is paused or partitioned for longer than the TTL
 * loses the lock and may notice too late, so protect writes with `held` or `token`.
 */
export class Lock {
  readonly name: string;
  /** The key that represents this holder: `<name>/<lease id in hex>`. */
  readonly key: string;
  /**
   * The fencing token: the revision at which `key` was created. Every later holder has a higher token. An
   * external resource can reject a stale holder by refusing tokens below the highest that it has seen.
   */
  readonly token: number;
  /**
   * A transaction condition that is true while the lock is held: `kv.txn({ if: [lock.held], … })`. It
   * works in the transactions of any namespace.
   */
  readonly held: Condition;
  readonly #ticket: Ticket;
  readonly #end: LinkedAbortController;
  readonly #released = new AbortController();
  #isWatched = false;

  /** @internal `stop` aborts `signal` too. */
  constructor(ticket: Ticket, stop?: AbortSignal) {
    this.#ticket = ticket;
    this.#end = new LinkedAbortController(ticket.lease.signal, stop);
    this.name = ticket.name;
    this.key = ticket.key;
    this.token = ticket.revision;
    this.held = ticket.held;
  }

  /**
   * Aborts with code `lost` as soon as the lock may have been lost, or with code `closed` when the client
   * is closed. It is accurate even immediately after the event loop was blocked. `release()` does not
   * abort it.
   */
  get signal(): AbortSignal {
    if (!this.#isWatched) this.#watch();
    return this.#end.signal;
  }

  /**
   * Milliseconds until the lock's lease can expire if no further renewal succeeds.
   */
  get remainingMs(): number {
    return this.signal.aborted ? 0 : this.#ticket.lease.remainingMs;
  }

  /** Releases the lock. Never rejects: if the cluster is unreachable, the lock expires after its TTL. */
  release(): Promise<void> {
    this.#end.end();
    this.#released.abort();
    return this.#ticket.leave();
  }

  /** Releases the lock at the end of an `await using` block. */
  async [asyncDispose](): Promise<void> {
    await this.release();
  }

  /** The lease reports its own expiry, but only the store shows that the key was deleted or overtaken. */
  #watch(): void {
    this.#isWatched = true;
    checkBeforeRead(this.#end.signal, () => this.#ticket.lease.checkExpiry());
    this.#ticket.lost(this.#released.signal).then(
      (reason) => {
        this.#end.abort(reason);
        // After a recovery, the key may still exist and would block later waiters.
        void this.#ticket.leave();
      },
      // The lock was released, or its lease has ended, which aborts `signal` too.
      () => {},
    );
  }
}

export async function acquire(
  client: RecipeClient,
  name: string,
  options: LockOptions = {},
): Promise<Lock> {
  warnAboutUnknownOptions(client.space.logger, 'lock()', options, LOCK_OPTIONS);
  return new Lock(await acquireTicket(client, name, `acquire lock "${name}"`, options));
}

export function acquireTicket(
  client: RecipeClient,
  name: string,
  action: string,
  options: LockOptions,
): Promise<Ticket> {
  const { ttl = TTL_DEFAULT, holders = 1, wait = true, value = '' } = options;
  if (!(Number.isInteger(holders) && holders >= 1 && holders <= MAX_HOLDERS)) {
    const message = `holders must be an integer from 1 to ${MAX_HOLDERS}, got ${holders}`;
    throw new ClientError('invalid-argument', message);
  }
  return waitInQueue(client, name, action, { ttl, holders, wait, value }, options);
}

export async function withLock<R>(
  client: RecipeClient,
  name: string,
  options: LockOptions,
  work: (lock: Lock) => R | Promise<R>,
): Promise<R> {
  const lock = await acquire(client, name, options);
  try {
    return await work(lock);
  } finally {
    await lock.release();
  }
}
