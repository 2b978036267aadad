/** Leader election. Candidates use the same queue as locks, and the holder is the leader. */
import type { RequestOptions } from '../calls/request-options.js';
import type { Entry } from '../entry.js';
import type { Value } from '../key-space.js';
import type { Lease } from '../lease/lease.js';
import { put } from '../operations.js';
import { warnAboutUnknownOptions } from '../usage-warnings.js';
import { Staleness } from '../watch/staleness.js';
import type { RecipeClient } from './recipe-client.js';
import { isCompacted, isSameVersion, STREAM_OPTIONS, type StreamOptions } from './follow.js';
import { acquireTicket, Lock, TTL_DEFAULT } from './lock.js';
import { lostError, type Ticket } from './lock-queue.js';
import type { WaitOptions } from './pause.js';
import { isWaiterOf, listWaiters, queueOf } from './waiters.js';

/** Options for `client.election()`. */
export interface ElectionOptions {
  /** Seconds after which a leader that stops renewing its lease is replaced. Default: 15. */
  readonly ttl?: number;
}

/** Options for `campaign()` and `runAsLeader()`. */
export interface CampaignOptions extends WaitOptions {
  /** Overrides the election's TTL for this candidate. */
  readonly ttl?: number;
  /** If false, rejects with code `taken` instead of waiting if there is a leader. Default: true. */
  readonly wait?: boolean;
}

const CAMPAIGN_OPTIONS = ['ttl', 'wait', 'signal', 'timeoutMs'];

/** A named leader election. Candidates become the leader in the order in which they campaigned. */
export class Election {
  readonly name: string;
  readonly #client: RecipeClient;
  readonly #ttl: number;

  /** @internal */
  constructor(client: RecipeClient, name: string, options: ElectionOptions = {}) {
    warnAboutUnknownOptions(client.space.logger, 'election()', options, ['ttl']);
    this.#client = client;
    this.#ttl = options.ttl ?? TTL_DEFAULT;
    this.name = name;
  }

  /**
   * Resolves when this client is the leader, through outages of any length. `value`, such as an address,
   * is what `leader()` and `observe()` return to other clients. The caller must `resign()`.
   */
  async campaign(value: Value, options: CampaignOptions = {}): Promise<Leadership> {
    warnAboutUnknownOptions(this.#client.space.logger, 'campaign()', options, CAMPAIGN_OPTIONS);
    return new Leadership(this.#client, await this.#win(value, options));
  }

  /**
   * Campaigns, runs `work` while this client is the leader, and then resigns. `work` must stop when
   * `leadership.signal` aborts.
   *
   * If `work` finishes while this client is still the leader, the promise settles with its result or
   * error. If leadership was lost first, that outcome is discarded: the client campaigns again, through
   * outages of any length, and calls `work` again, but never before the previous call has ended.
   * Each `runAsLeader()` is a separate candidate, even in the same process, so another one can be
   * elected while `work` is still stopping.
   *
   *     await election.runAsLeader(address, async ({ signal }) => runScheduler(signal));
   */
  runAsLeader<R>(value: Value, work: (leadership: Leadership) => R | Promise<R>): Promise<R>;
  /**
   * `options.signal` also aborts `leadership.signal`, and the promise then rejects with its reason once
   * `work` has finished. `timeoutMs` and `wait` apply to the first campaign only.
   */
  runAsLeader<R>(
    value: Value,
    options: CampaignOptions,
    work: (leadership: Leadership) => R | Promise<R>,
  ): Promise<R>;
  async runAsLeader<R>(
    value: Value,
    ...rest: [LeaderWork<R>] | [CampaignOptions, LeaderWork<R>]
  ): Promise<R> {
    const [options, work]: [CampaignOptions, LeaderWork<R>] =
      rest.length === 1 ? [{}, rest[0]] : rest;
    warnAboutUnknownOptions(this.#client.space.logger, 'runAsLeader()', options, CAMPAIGN_OPTIONS);
    for (let campaign = options; ; campaign = { ...options, wait: true, timeoutMs: Infinity }) {
      const ticket = await this.#win(value, campaign);
      const leadership = new Leadership(this.#client, ticket, options.signal);
      try {
        const result = await work(leadership);
        if (leadership.remainingMs > 0) return result;
      } catch (error) {
        if (leadership.remainingMs > 0) throw error;
      } finally {
        await leadership.resign();
      }
      options.signal?.throwIfAborted();
    }
  }

  /**
   * Returns the leader's entry, or null if there is no leader. `text()` is the leader's value and
   * `createRevision` is its fencing token.
   */
  async leader(options?: RequestOptions): Promise<Entry | null> {
    return (await this.#read(options)).leader;
  }

  /** Yields the current leader, then each change of leader or value. Null means that there is no leader. */
  async *observe(options: StreamOptions = {}): AsyncGenerator<Entry | null, void, undefined> {
    warnAboutUnknownOptions(this.#client.space.logger, 'observe()', options, STREAM_OPTIONS);
    const { signal, timeoutMs } = options;
    const { state } = this.#client.caller;
    const staleness = new Staleness(options);
    const unlimited = { signal, timeoutMs: Infinity };
    let yielded: Entry | null | undefined;
    for (
      let read = this.#read({ signal, timeoutMs });
      ;
      read = staleness.during(state, this.#read(unlimited))
    ) {
      const { leader, revision } = await read;
      if (!isSameVersion(yielded, leader)) yield leader;
      yielded = leader;
      const range = leader === null ? queueOf(this.name) : leader.keyBytes;
      const watch = this.#client.watch(range, {
        revision: revision + 1,
        ...unlimited,
        staleness,
        endsOnRecovery: true,
      });
      try {
        let isLeaderChanged = false;
        for await (const { type, entry } of watch) {
          const isCandidate = type === 'put' && isWaiterOf(this.#client.space, this.name, entry);
          isLeaderChanged = leader === null ? isCandidate : !isCandidate;
          if (isLeaderChanged) break;
          if (leader === null) continue;
          yielded = entry;
          yield entry;
        }
        // Otherwise the watch ended because the client was closed.
        if (!isLeaderChanged) return;
      } catch (error) {
        if (!isCompacted(error)) throw error;
      }
    }
  }

  #win(value: Value, options: CampaignOptions): Promise<Ticket> {
    const { ttl = this.#ttl, timeoutMs = options.wait === false ? undefined : Infinity } = options;
    const lockOptions = { ...options, ttl, timeoutMs, holders: 1, value };
    return acquireTicket(this.#client, this.name, `win election "${this.name}"`, lockOptions);
  }

  async #read(options?: RequestOptions): Promise<{ leader: Entry | null; revision: number }> {
    const first = { limit: 1, sort: { by: 'createRevision' } } as const;
    const { entries, revision } = await listWaiters(this.#client, this.name, first, options);
    return { leader: entries[0] ?? null, revision };
  }
}

type LeaderWork<R> = (leadership: Leadership) => R | Promise<R>;

/** This client's term as the leader. `signal`, `token` and `held` work as they do for a `Lock`. */
export class Leadership extends Lock {
  readonly #client: RecipeClient;
  readonly #lease: Lease;

  /** @internal */
  constructor(client: RecipeClient, ticket: Ticket, stop?: AbortSignal) {
    super(ticket, stop);
    this.#client = client;
    this.#lease = ticket.lease;
  }

  /** Changes the leader's value. Rejects with code `lost` if this client is no longer the leader. */
  async proclaim(value: Value, options?: RequestOptions): Promise<void> {
    const lease = this.#lease;
    const change = { if: [this.held], do: [put(this.key, value, { lease })] };
    const { succeeded } = await this.#client.kv.txn(change, options);
    if (!succeeded) throw lostError(this.key);
  }

  /** Gives up leadership so that the next candidate can take over. Like `release()`, it never rejects. */
  resign(): Promise<void> {
    return this.release();
  }
}
