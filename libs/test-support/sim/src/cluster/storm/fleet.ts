/** Services that renew leases and retry requests, a bystander and a watcher. */
import { Random, decodeUtf8, encodeUtf8 } from '@conclave/base';
import {
  EtcdError,
  KvService,
  LeaseService,
  WatchCreateRequest,
  WatchService,
  prefixRange,
} from '@conclave/wire';
import { type StormClient, type StormCluster, TIMEOUT_MS } from './storm-cluster.js';

export const LEASE_MS = 10_000;
const SERVICES = 10;
const ATTEMPTS = 3;
export const RETRY_MS = 200;
const CLOSED_LOOP_REQUESTS = 100;
/** This is at most half of a fair share. */
const BYSTANDER_MS = 250;
const [WRITTEN, LISTED] = [prefixRange('w/'), prefixRange('l/')];

export type Workload = 'writes' | 'lists';

export interface Attempt {
  readonly isBystander: boolean;
  readonly startMs: number;
  endMs: number;
  outcome: string;
  /** When a store read the list, or the watcher received the write. */
  effectMs: number | null;
}

export class Fleet {
  /** The index of an attempt is in its key, or is its limit, so a gateway cannot combine lists. */
  readonly attempts: Attempt[] = [];
  readonly #cluster: StormCluster;
  readonly #workload: Workload;
  readonly #random: Random;
  readonly #services: readonly StormClient[];
  readonly #renewals = new Map<StormClient, { readonly id: bigint; renewedMs: number }>();
  #renewalGapMs = 0;

  constructor(cluster: StormCluster, workload: Workload, seed: number) {
    this.#cluster = cluster;
    this.#workload = workload;
    this.#random = new Random(seed);
    this.#services = Array.from({ length: SERVICES }, () => this.addService());
    const bystander = cluster.connect();
    const tookEffect = (index: number): void => {
      (this.attempts[index] as Attempt).effectMs = cluster.time.nowMs;
    };
    cluster.onRead = tookEffect;
    bystander.stream(WatchService.watch, ({ events }) => {
      for (const { kv } of events) tookEffect(Number(decodeUtf8(kv!.key, 2)));
    })({
      requestUnion: { $case: 'createRequest', createRequest: WatchCreateRequest.create(WRITTEN) },
    });
    bystander.host.every(BYSTANDER_MS, () => this.#attempt(bystander, () => {}));
    cluster.advance(200);
  }

  /** The longest time for which a running service had no successful renewal. */
  get renewalGapMs(): number {
    const running = [...this.#renewals].filter(([{ host }]) => host.isUp);
    const oldestMs = Math.min(...running.map(([, { renewedMs }]) => renewedMs));
    return Math.max(this.#renewalGapMs, this.#cluster.time.nowMs - oldestMs);
  }

  get suspensions(): number {
    return this.#services.reduce((sum, { suspensions }) => sum + suspensions, 0);
  }

  get rejected(): Attempt[] {
    return this.attempts.filter(({ outcome }) => outcome === EtcdError.TOO_MANY_REQUESTS);
  }

  /** Starts a client that holds a lease. */
  addService(): StormClient {
    const [client, { time }] = [this.#cluster.connect(), this.#cluster];
    const lease = { id: BigInt(this.#renewals.size + 1), renewedMs: time.nowMs };
    this.#renewals.set(client, lease);
    const renew = client.stream(LeaseService.leaseKeepAlive, ({ TTL }) => {
      if (TTL === 0) return;
      this.#renewalGapMs = Math.max(this.#renewalGapMs, time.nowMs - lease.renewedMs);
      lease.renewedMs = time.nowMs;
    });
    client.call(LeaseService.leaseGrant, { ID: lease.id, TTL: LEASE_MS / 1_000 }, () =>
      client.host.every(LEASE_MS / 3, () => renew({ ID: lease.id })),
    );
    return client;
  }

  hasLease(client: StormClient): boolean {
    const id = this.#renewals.get(client)?.id ?? 0n;
    return this.#cluster.members.some(({ machine }) => machine?.leases.exists(id));
  }

  /** Runs a closed loop, and returns the attempts that ended within `ms`. */
  saturate(ms: number): Attempt[] {
    const { time } = this.#cluster;
    const endMs = time.nowMs + ms;
    const next = (): void => {
      if (time.nowMs < endMs) this.#attempt(this.#random.pick(this.#services), next);
    };
    for (let i = 0; i < CLOSED_LOOP_REQUESTS; i++) next();
    const ended = this.#run(ms);
    this.#cluster.advance(TIMEOUT_MS);
    return ended;
  }

  /** Runs an open loop, and returns the attempts that ended within `ms`. */
  offer(perSecond: number, ms: number): Attempt[] {
    for (let atMs = 0; atMs < ms; atMs += 1_000 / perSecond)
      this.#cluster.time.after(atMs, () => this.#request(this.#random.pick(this.#services), 1));
    return this.#run(ms);
  }

  #run(ms: number): Attempt[] {
    const { nowMs } = this.#cluster.time;
    this.#cluster.advance(ms);
    return this.attempts.filter(({ endMs }) => endMs > nowMs);
  }

  #request(client: StormClient, number: number): void {
    this.#attempt(client, (outcome) => {
      if (outcome === 'ok' || number === ATTEMPTS) return;
      client.host.after(number * RETRY_MS, () => this.#request(client, number + 1));
    });
  }

  #attempt(client: StormClient, done: (outcome: string) => void): void {
    const { time } = this.#cluster;
    const isBystander = !this.#renewals.has(client);
    const attempt = { isBystander, startMs: time.nowMs, endMs: 0, outcome: '', effectMs: null };
    const index = this.attempts.push(attempt) - 1;
    const ended = (outcome: string): void => {
      [attempt.outcome, attempt.endMs] = [outcome, time.nowMs];
      done(outcome);
    };
    if (this.#workload === 'lists')
      client.call(KvService.range, { ...LISTED, limit: index }, ended);
    else client.call(KvService.put, { key: encodeUtf8(`w/${index}`) }, ended);
  }
}
