/**
 * A `RegistryStore` in an etcd v3 cluster, which several discovery services can share.
 *
 *     <prefix>/<token>/_config/size      "3"
 *     <prefix>/<token>/_config/fixed     "true", without which release 0.7.0 ignores the size
 *     <prefix>/<token>/_config/conclave  {"createdMs":…,"expiresMs":…}
 *     <prefix>/<token>/_config/removed   written when a member is removed
 *     <prefix>/<token>/_config/cluster   the membership that the leader published
 *     <prefix>/<token>/members/<id>      "n1=http://10.0.0.1:2380"
 *     <prefix>_tokens/<token>            used to count tokens
 *
 * All keys of a token share its lease, so they expire together. With the default prefix, these are
 * the keys of etcd's v3 discovery, so members that use v2 and v3 discovery can share a token. An
 * index is a revision. Each change is one transaction that compares what was read, so conflicting
 * changes cannot both succeed.
 *
 * Unlike in `LocalStore`, `set` keeps `createdIndex`, because v3 cannot delete and recreate a key
 * in one transaction. Concurrent requests can also exceed the count limits.
 */
import type { Clock, Probe } from '@conclave/base';
import {
  type Client,
  ClientError,
  type Condition,
  type Operation,
  del,
  prefix,
  put,
  when,
} from '@conclave/sdk';
import { LeaseService } from '@conclave/wire';
import { type Publication, parsePublishedCluster } from '../published-cluster.js';
import { Sleeper } from '../sleeper.js';
import { publicationOf, swapPublication } from './publication-key.js';
import {
  ChangeHub,
  type MemberRecord,
  type PutMode,
  type RegistryChange,
  type RegistryStore,
  StoreError,
  type StoreLimits,
  type TokenOptions,
  type TokenRecord,
  type TokenView,
  putRejection,
} from './registry-store.js';

export interface ClusterStorePorts {
  /** The store closes this client. */
  readonly client: Client;
  readonly clock: Clock;
  readonly probe: Probe;
}

/** A token's record and lease at one revision. */
interface LoadedToken {
  readonly index: number;
  readonly record: TokenRecord | null;
  readonly lease: bigint;
}

const TRIES_MAX = 8;
const HEALTH_MS = 2_000;
const RETRY_MS = [100, 200, 500, 1_000, 2_000] as const;
/** An upper bound on a token's `_config/*` keys. */
const CONFIG_ROWS = 8;

export class ClusterStore implements RegistryStore {
  readonly #prefix: string;
  readonly #limits: StoreLimits;
  readonly #ports: ClusterStorePorts;
  readonly #hub = new ChangeHub();
  readonly #watching: Promise<void>;
  readonly #sleeper = new Sleeper();

  /**
   * `root` has a leading slash and no trailing one. Starts watching immediately, and retries until
   * the cluster is reachable.
   */
  constructor(root: string, limits: StoreLimits, ports: ClusterStorePorts) {
    this.#prefix = root;
    this.#limits = limits;
    this.#ports = ports;
    this.#watching = this.#followChanges();
  }

  get tokenCount(): number {
    return -1;
  }

  watch(token: string, changed: () => void): () => void {
    return this.#hub.watch(token, changed);
  }

  async isHealthy(): Promise<boolean> {
    const { kv } = this.#ports.client;
    return kv.get(`${this.#prefix}_tokens`, { timeoutMs: HEALTH_MS }).then(
      () => true,
      () => false,
    );
  }

  read(token: string): Promise<TokenView> {
    return this.#load(token);
  }

  async createToken(
    token: string,
    size: number,
    { isInitial }: TokenOptions = {},
  ): Promise<RegistryChange> {
    const { count, revision } = await withErrorMapping(() => {
      const { kv } = this.#ports.client;
      return kv.list(prefix(`${this.#prefix}_tokens/`), { limit: 1, keysOnly: true });
    });
    if (!isInitial && count >= this.#limits.tokensMax) {
      return { ok: false, code: 'too-many-tokens', index: revision };
    }
    const ttlMs = this.#limits.tokenTtlMs;
    const lease = ttlMs === 0 ? 0n : await this.#grant(Math.ceil(ttlMs / 1_000));
    const createdMs = Math.floor(this.#ports.clock.wallMs());
    const times = { createdMs, expiresMs: ttlMs === 0 ? null : createdMs + ttlMs };
    const sizeKey = this.#key(token, '_config/size');
    const response = await this.#commit(
      [when(sizeKey).isMissing()],
      [
        put(sizeKey, String(size), { lease }),
        put(this.#key(token, '_config/fixed'), 'true', { lease }),
        put(this.#key(token, '_config/conclave'), JSON.stringify(times), { lease }),
        put(`${this.#prefix}_tokens/${token}`, '', { lease }),
      ],
    );
    if (response.ok) return { ok: true, index: response.index, member: null, before: null };
    await this.#revoke(lease);
    return { ok: false, code: 'token-exists', index: response.index };
  }

  async putMember(
    token: string,
    id: string,
    value: string,
    mode: PutMode,
  ): Promise<RegistryChange> {
    for (let tried = 0; tried < TRIES_MAX; tried++) {
      const { index, record, lease } = await this.#load(token);
      if (record === null) return { ok: false, code: 'no-token', index };
      const before = record.members.find((m) => m.id === id) ?? null;
      const code = putRejection(mode, before !== null, record.members.length, this.#limits);
      if (code !== null) return { ok: false, code, index };
      const key = this.#key(token, `members/${id}`);
      const response = await this.#commit(
        [
          when(this.#key(token, '_config/size')).revision.is(record.sizeIndex),
          when(key).revision.is(before?.modifiedIndex ?? 0),
        ],
        [put(key, value, { lease })],
      );
      if (!response.ok) continue;
      const modifiedIndex = response.index;
      const createdIndex = before?.createdIndex ?? modifiedIndex;
      const member: MemberRecord = { id, value, createdIndex, modifiedIndex };
      return { ok: true, index: modifiedIndex, member, before };
    }
    throw new StoreError('too many concurrent changes to this token');
  }

  async removeMember(token: string, id: string): Promise<RegistryChange> {
    for (let tried = 0; tried < TRIES_MAX; tried++) {
      const { index, record, lease } = await this.#load(token);
      if (record === null) return { ok: false, code: 'no-token', index };
      const before = record.members.find((m) => m.id === id);
      if (before === undefined) return { ok: false, code: 'no-member', index };
      const key = this.#key(token, `members/${id}`);
      const response = await this.#commit(
        [
          when(this.#key(token, '_config/size')).revision.is(record.sizeIndex),
          when(key).revision.is(before.modifiedIndex),
        ],
        [del(key), put(this.#key(token, '_config/removed'), id, { lease })],
      );
      if (response.ok) return { ok: true, index: response.index, member: null, before };
    }
    throw new StoreError('too many concurrent changes to this token');
  }

  publish(token: string, value: string, modifiedIndex: number): Promise<RegistryChange> {
    const root = `${this.#prefix}/${token}`;
    return withErrorMapping(() => swapPublication(this.#ports.client, root, value, modifiedIndex));
  }

  async removePublication(token: string): Promise<RegistryChange> {
    const { ok, index } = await this.#commit(
      [when(this.#key(token, '_config/size')).exists()],
      [del(this.#key(token, '_config/cluster'))],
    );
    return ok ? { ok, index, member: null, before: null } : { ok, code: 'no-token', index };
  }

  async removeToken(token: string): Promise<RegistryChange> {
    const { index, record, lease } = await this.#load(token);
    if (record === null) return { ok: false, code: 'no-token', index };
    const response = await this.#commit(
      [when(this.#key(token, '_config/size')).revision.is(record.sizeIndex)],
      [del(prefix(`${this.#prefix}/${token}/`)), del(`${this.#prefix}_tokens/${token}`)],
    );
    if (!response.ok) return { ok: false, code: 'no-token', index: response.index };
    await this.#revoke(lease);
    return { ok: true, index: response.index, member: null, before: null };
  }

  async close(): Promise<void> {
    this.#sleeper.close();
    this.#ports.client.close();
    await this.#watching;
  }

  #key(token: string, below: string): string {
    return `${this.#prefix}/${token}/${below}`;
  }

  async #load(token: string): Promise<LoadedToken> {
    const root = `${this.#prefix}/${token}/`;
    const limit = 2 * this.#limits.membersPerTokenMax + CONFIG_ROWS;
    const found = await withErrorMapping(() => this.#ports.client.kv.list(prefix(root), { limit }));
    const index = found.revision;
    let size = 0;
    let sizeIndex = 0;
    let lease = 0n;
    let removedIndex = 0;
    let times: Times = { createdMs: null, expiresMs: null };
    let publication: Publication | null = null;
    const members: MemberRecord[] = [];
    for (const row of found.entries) {
      const name = row.key.slice(root.length);
      if (name === '_config/size') {
        size = Number(row.text());
        sizeIndex = row.revision;
        lease = row.lease;
      } else if (name === '_config/conclave') times = parseTimes(row.text());
      else if (name === '_config/removed') removedIndex = row.revision;
      else if (name === '_config/cluster') publication = publicationOf(row);
      else if (name.startsWith('members/')) {
        const { createRevision: createdIndex, revision: modifiedIndex } = row;
        const id = name.slice('members/'.length);
        members.push({ id, value: row.text(), createdIndex, modifiedIndex });
      }
    }
    if (!Number.isInteger(size) || size < 1) return { index, record: null, lease };
    members.sort((a, b) => a.createdIndex - b.createdIndex);
    times = renewedTimes(times, publication);
    return {
      index,
      record: { token, size, sizeIndex, ...times, removedIndex, members, publication },
      lease,
    };
  }

  async #commit(
    conditions: Condition[],
    changes: Operation[],
  ): Promise<{ readonly ok: boolean; readonly index: number }> {
    const { kv } = this.#ports.client;
    const { succeeded, revision } = await withErrorMapping(() =>
      kv.txn({ if: conditions, do: changes }),
    );
    return { ok: succeeded, index: revision };
  }

  /** Only a publication renews the lease. */
  async #grant(seconds: number): Promise<bigint> {
    const { client } = this.#ports;
    const request = { TTL: seconds, ID: 0n };
    return (await withErrorMapping(() => client.request(LeaseService.leaseGrant, request))).ID;
  }

  /** Ignores errors, because the lease expires anyway. */
  async #revoke(lease: bigint): Promise<void> {
    if (lease === 0n) return;
    await this.#ports.client.leases.revoke(lease).catch(() => undefined);
  }

  /**
   * Keeps one watch on all tokens open until the store is closed. After each reconnection, all
   * listeners are notified.
   */
  async #followChanges(): Promise<void> {
    const { probe } = this.#ports;
    let failed = 0;
    while (!this.#sleeper.isClosed) {
      try {
        await this.#follow(() => (failed = 0));
      } catch (error) {
        if (!(error instanceof ClientError)) throw error;
        if (this.#sleeper.isClosed) return;
        const fields = { error: error.message };
        if (failed === 0) probe.log('warn', 'lost the watch on the backend', fields);
      }
      if (this.#sleeper.isClosed) return;
      await this.#sleeper.sleep(RETRY_MS[Math.min(failed++, RETRY_MS.length - 1)] ?? 0);
    }
  }

  async #follow(onStarted: () => void): Promise<void> {
    const root = `${this.#prefix}/`;
    const watch = this.#ports.client.watch(prefix(root));
    await watch.started;
    onStarted();
    this.#ports.probe.log('debug', 'watching the backend');
    this.#hub.notifyAll();
    for await (const { events } of watch.batches()) {
      const tokens = events.map(({ entry }) => entry.key.slice(root.length).split('/')[0] ?? '');
      for (const token of new Set(tokens)) this.#hub.notify(token);
    }
  }
}

async function withErrorMapping<T>(send: () => Promise<T>): Promise<T> {
  try {
    return await send();
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    throw new StoreError(`backend request failed: ${error.message}`);
  }
}

type Times = Pick<TokenRecord, 'createdMs' | 'expiresMs'>;

/** Estimates the expiry after the last renewal, which v3 discovery makes without this service. */
function renewedTimes(times: Times, publication: Publication | null): Times {
  const { createdMs, expiresMs } = times;
  const publishedMs = parsePublishedCluster(publication)?.publishedMs;
  if (createdMs === null || expiresMs === null || publishedMs === undefined) return times;
  return { createdMs, expiresMs: expiresMs + Math.max(0, publishedMs - createdMs) };
}

/** The times are informational, so invalid JSON is ignored. */
function parseTimes(json: string): Times {
  const numberOf = (value: unknown): number | null => (typeof value === 'number' ? value : null);
  try {
    const parsed = JSON.parse(json) as { createdMs?: unknown; expiresMs?: unknown } | null;
    return { createdMs: numberOf(parsed?.createdMs), expiresMs: numberOf(parsed?.expiresMs) };
  } catch {
    return { createdMs: null, expiresMs: null };
  }
}
