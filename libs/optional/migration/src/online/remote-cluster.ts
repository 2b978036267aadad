/**
 * The source or the target of a migration: a running etcd or Conclave cluster, accessed through
 * etcd's API.
 *
 * Idempotent requests are retried indefinitely, because a migration may run for days, through
 * restarts and leader elections.
 */
import { createHash } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { CLIENT_MEMORY_FULL, Status, toByteString } from '@conclave/base';
import { type Client, ClientError, type RequestOptions } from '@conclave/sdk';
import { OUTAGE, isTransient } from '@conclave/sdk/transient';
import {
  AlarmAction,
  type AlarmType,
  AuthService,
  EtcdError,
  type HashKVResponse,
  KeyValue,
  KvService,
  LeaseService,
  MIGRATED_ALARM_ID,
  MaintenanceService,
  type MethodDescriptor,
  WatchResponse,
} from '@conclave/wire';

/**
 * A connection to a running etcd or Conclave cluster, owned by the caller. Every call logs in first
 * if necessary. A failed call rejects with a `ClientError`; a failed login rejects with any other error,
 * so that it is never retried.
 */
export interface ClusterConnection {
  readonly urls: readonly string[];
  /** Sends a unary request, and tries each endpoint at most once. */
  request<Q, R>(
    method: MethodDescriptor<Q, R>,
    request: Partial<Q>,
    options?: RequestOptions,
  ): Promise<R>;
  requestStream<Q, R>(
    method: MethodDescriptor<Q, R>,
    request: Partial<Q>,
    options: RequestOptions,
  ): AsyncIterable<R>;
  openStream(url: string, method: string): Promise<BidirectionalStream>;
  client(): Promise<Client>;
  close(): void;
}

export interface BidirectionalStream extends AsyncIterable<Uint8Array> {
  /** Resolves when the stream can accept the next message. */
  send(message: Uint8Array): Promise<void>;
  cancel(): void;
}

const RETRY_MS = 500;
/** The retry limit for a cluster that has never responded, whose address is probably wrong. */
const FIRST_CONTACT_RETRIES = 20;
const HASH_TIMEOUT_MS = 300_000;
const PAGE_KEYS = 500;
const PROBE_TIMEOUT_MS = 2_000;
const PROBE_TTL = 60;
/** The number of lease requests in flight. */
const CONCURRENCY = 32;

/** The lowest possible key. As a range end, it means no upper bound. */
const FIRST_KEY = Uint8Array.of(0);

export class RemoteCluster {
  readonly endpoints: ClusterConnection;
  /** The cluster's name in messages, such as `--from`. */
  readonly name: string;
  readonly #log: (text: string) => void;
  #nextEndpointIndex = 0;
  #hasResponded = false;

  constructor(name: string, endpoints: ClusterConnection, log: (text: string) => void) {
    this.name = name;
    this.endpoints = endpoints;
    this.#log = log;
  }

  /** Retries until the request succeeds or fails permanently. The request must be idempotent. */
  async request<Q, R>(
    method: MethodDescriptor<Q, R>,
    request: Partial<Q>,
    timeoutMs?: number,
  ): Promise<R> {
    const options = timeoutMs === undefined ? {} : { timeoutMs };
    for (let attempt = 0; ; attempt++) {
      try {
        const response = await this.endpoints.request(method, request, options);
        this.#hasResponded = true;
        return response;
      } catch (error) {
        await this.backOff(error, attempt);
      }
    }
  }

  /** Like `request`, but returns null if `isExpected` accepts the error. */
  requestOrNull<Q, R>(
    method: MethodDescriptor<Q, R>,
    request: Partial<Q>,
    isExpected: (error: ClientError) => boolean,
  ): Promise<R | null> {
    return this.request(method, request).catch((error: unknown) => {
      if (error instanceof ClientError && isExpected(error)) return null;
      throw error;
    });
  }

  /** Waits before a retry, or rethrows `error` if a retry would not help. */
  async backOff(error: unknown, attempt: number): Promise<void> {
    if (!mayRetryTransfer(error)) throw error;
    if (!this.#hasResponded && attempt === FIRST_CONTACT_RETRIES) {
      throw new Error(`${this.name} is unavailable: ${(error as Error).message}`);
    }
    if (attempt === 2) this.#log(`${this.name}: ${(error as Error).message}; retrying`);
    await pause(RETRY_MS);
  }

  /** Returns the current revision, with a linearizable read. */
  async revision(): Promise<number> {
    const { header } = await this.request(KvService.range, { key: FIRST_KEY, countOnly: true });
    return header?.revision ?? 0;
  }

  /** The number of keys at a revision that has not been compacted. */
  async keyCount(revision: number): Promise<number> {
    const all = { key: FIRST_KEY, rangeEnd: FIRST_KEY, countOnly: true, revision };
    return (await this.request(KvService.range, all, HASH_TIMEOUT_MS)).count;
  }

  /** Hashes the keys at a revision, with their values and metadata but without their history. */
  async keysDigest(revision: number): Promise<string> {
    const hash = createHash('sha256');
    for (let key: Uint8Array = FIRST_KEY; ;) {
      const range = { key, rangeEnd: FIRST_KEY, limit: PAGE_KEYS, revision };
      const { kvs, more } = await this.request(KvService.range, range, HASH_TIMEOUT_MS);
      for (const kv of kvs) hash.update(KeyValue.encode(kv));
      const last = kvs.at(-1);
      if (!more || last === undefined) return hash.digest('hex');
      key = Buffer.concat([last.key, Uint8Array.of(0)]);
    }
  }

  /** Whether a revision, at most the current one, can no longer be read. */
  async #isCompacted(revision: number): Promise<boolean> {
    const request = { key: FIRST_KEY, countOnly: true, revision };
    const isOutOfRange = ({ status }: ClientError): boolean => status === Status.OUT_OF_RANGE;
    return (await this.requestOrNull(KvService.range, request, isOutOfRange)) === null;
  }

  /** Returns HashKV at a revision that has not been compacted. 0 means the current revision. */
  async hash(revision: number): Promise<HashKVResponse> {
    for (;;) {
      try {
        return await this.request(MaintenanceService.hashKV, { revision }, HASH_TIMEOUT_MS);
      } catch (error) {
        // The member that received the request is lagging.
        const isEarly = error instanceof Error && error.message.includes('future revision');
        if (!isEarly) throw error;
        await pause(RETRY_MS);
      }
    }
  }

  /**
   * Returns the compacted revision, or 0 if there is none. `known` is the previous result.
   *
   * No RPC returns it, but a watch that starts below it is canceled with it. A watch that starts
   * above it would make etcd scan its history, so a read first checks whether it has changed.
   */
  async compactRevision(known: number): Promise<number> {
    const revision = Math.max(1, known);
    if (!(await this.#isCompacted(revision))) return known;
    const signal = AbortSignal.timeout(PROBE_TIMEOUT_MS);
    try {
      for await (const { canceled, compactRevision } of this.watch(revision, signal)) {
        if (canceled) return compactRevision;
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    }
    return known;
  }

  /** Whether a revision gap follows `revision`. */
  async skipsAfter(revision: number): Promise<boolean> {
    let isSkipped = false;
    const request = { key: FIRST_KEY, countOnly: true, revision: revision + 1 };
    await this.requestOrNull(KvService.range, request, ({ status, message }) => {
      isSkipped = message.includes('been compacted');
      return status === Status.OUT_OF_RANGE;
    });
    return isSkipped;
  }

  /**
   * Makes a recovered Conclave cluster advance to the end of its revision gap, if no write has done
   * so. Its snapshots are at that revision for etcd, so a copy would otherwise be ahead of it.
   */
  async crossRevisionGap(): Promise<void> {
    const revision = await this.revision();
    if (!(await this.skipsAfter(revision))) return;
    const signal = AbortSignal.timeout(PROBE_TIMEOUT_MS);
    for await (const { canceled } of this.watch(revision + 2, signal)) if (canceled) return;
  }

  /** Watches all keys from `revision` on. Throws the signal's reason when it aborts. */
  async *watch(revision: number, signal: AbortSignal): AsyncGenerator<WatchResponse> {
    const request = { key: FIRST_KEY, rangeEnd: FIRST_KEY, progressNotify: true, fragment: true };
    const client = await this.endpoints.client();
    yield* client.requestWatch({ ...request, startRevision: revision }, { signal });
  }

  async leases(): Promise<Set<bigint>> {
    const { leases } = await this.request(LeaseService.leaseLeases, {});
    return new Set(leases.map(({ ID }) => ID));
  }

  /** Returns the granted TTLs in seconds, by ID. Leases that no longer exist are omitted. */
  async ttlsOf(ids: readonly bigint[]): Promise<Map<bigint, number>> {
    const found = new Map<bigint, number>();
    for (let at = 0; at < ids.length; at += CONCURRENCY) {
      const some = ids.slice(at, at + CONCURRENCY);
      const responses = await Promise.all(
        some.map((ID) => this.request(LeaseService.leaseTimeToLive, { ID })),
      );
      for (const { ID, TTL, grantedTTL } of responses) if (TTL >= 0) found.set(ID, grantedTTL);
    }
    return found;
  }

  /**
   * Returns the auth revision, which changes with users and roles. Returns null for etcd before
   * 3.5, which lacks AuthStatus.
   */
  async authState(): Promise<{ readonly enabled: boolean; readonly revision: number } | null> {
    const state = await this.requestOrNull(AuthService.authStatus, {}, isUnimplemented);
    return state && { enabled: state.enabled, revision: Math.max(1, state.authRevision) };
  }

  /**
   * Detects whether `other` is the same cluster, by granting a lease there and looking for it here.
   */
  async isSameAs(other: RemoteCluster): Promise<boolean> {
    const { ID } = await other.request(LeaseService.leaseGrant, { TTL: PROBE_TTL });
    const found = await this.ttlsOf([ID]);
    await other.request(LeaseService.leaseRevoke, { ID });
    return found.size > 0;
  }

  /**
   * Returns all users, roles and permissions as text for comparison. Passwords are not included.
   */
  async usersText(): Promise<string> {
    const lines: string[] = [];
    const { users } = await this.request(AuthService.userList, {});
    for (const name of [...users].sort()) {
      const { roles } = await this.request(AuthService.userGet, { name });
      lines.push(`user ${name}: ${[...roles].sort().join(' ')}`);
    }
    const { roles } = await this.request(AuthService.roleList, {});
    for (const role of [...roles].sort()) {
      const { perm } = await this.request(AuthService.roleGet, { role });
      const permissions = perm.map(({ permType, key, rangeEnd }) => {
        return `${permType} ${toByteString(key)}..${toByteString(rangeEnd)}`;
      });
      lines.push(`role ${role}: ${permissions.sort().join(' ')}`);
    }
    return lines.join('\n');
  }

  /** Returns a function that clears the alarm. */
  async raiseAlarm(alarm: AlarmType): Promise<() => Promise<unknown>> {
    const send = (action: AlarmAction): Promise<unknown> =>
      this.request(MaintenanceService.alarm, { memberID: MIGRATED_ALARM_ID, alarm, action });
    await send(AlarmAction.ACTIVATE);
    return () => send(AlarmAction.DEACTIVATE);
  }

  /** Returns the endpoint for the next stream, in round-robin order. */
  async nextEndpoint(): Promise<string> {
    // A restarted member may reject the token, and only a unary request logs in again.
    await this.revision();
    const { urls } = this.endpoints;
    return urls[this.#nextEndpointIndex++ % urls.length] as string;
  }
}

/** Whether a request exceeded the server's --max-request-bytes, or its gRPC message limit. */
export function isTooLarge({ message }: ClientError): boolean {
  return /request is too large|message larger than max/.test(message);
}

/** Returns true if a retry may succeed, for example after a lost connection or an election. */
export function mayRetryTransfer(error: unknown): boolean {
  if (!(error instanceof ClientError) || isTooLarge(error)) return false;
  if (error.message.includes(CLIENT_MEMORY_FULL)) return true;
  return error.origin !== 'handler' || isTransient(error, [...OUTAGE, EtcdError.TOO_MANY_REQUESTS]);
}

export function isUnimplemented({ status }: ClientError): boolean {
  return status === Status.UNIMPLEMENTED;
}
