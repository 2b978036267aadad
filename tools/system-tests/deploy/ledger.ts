/**
 * Writes through all gateways with the npm client `etcd3`, records each acknowledged put, and verifies that
 * none of them is lost.
 */
import * as assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { Etcd3, type IOptions } from 'etcd3';
import { type StoredKey, WriteLedger } from '../../../apps/e2e/src/testing/cluster/write-ledger.js';
import { messageOf } from '../../command.js';
import { until } from './engine.js';

/** The CA, the certificate and the key in PEM format. */
export type ClientSecrets = Readonly<Record<'ca' | 'cert' | 'key', Buffer>>;

const WRITERS_PER_GATEWAY = 4;
/** Limits each gateway to 100 writes per second, which leaves two cores enough time for the scenarios. */
const PAUSE_MS = 40;
const FAILURE_PAUSE_MS = 100;
/** A host without power closes no connection. */
const DEADLINE_MS = 30_000;
const PAGE = 1000;
/** A fault-handling policy for `etcd3` that neither retries nor opens a circuit breaker. */
const ONE_ATTEMPT = { execute: async (call: (context: object) => unknown) => call({}) } as never;

export class Ledger {
  failures = 0;
  lastFailure = '';
  /** The longest time between two responses since `mark`. */
  longestGapMs = 0;
  /** When that gap ended. */
  resumedAtMs = 0;
  #acknowledged = new WriteLedger();
  #clients: Etcd3[] = [];
  #writers: Promise<void>[] = [];
  #isStopping = false;
  #next = 0;
  #lastResponseMs = 0;

  /** A put counts as failed after `attempts` attempts, each with the next endpoint. */
  constructor(
    readonly endpoints: readonly string[],
    readonly attempts: number,
    readonly pauseMs = PAUSE_MS,
  ) {}

  /** Starts the writers on new connections. They must not be running. */
  start(tls: ClientSecrets | null): void {
    const options: Omit<IOptions, 'hosts'> = {
      dialTimeout: 2000,
      defaultCallOptions: ({ isStream }) =>
        isStream ? {} : { deadline: Date.now() + DEADLINE_MS },
      faultHandling: { global: ONE_ATTEMPT, host: () => ONE_ATTEMPT },
      ...(tls && {
        credentials: { rootCertificate: tls.ca, certChain: tls.cert, privateKey: tls.key },
      }),
    };
    for (const client of this.#clients) client.close();
    this.#clients = this.endpoints.map((hosts) => new Etcd3({ hosts, ...options }));
    this.#isStopping = false;
    this.mark();
    this.#writers = this.#clients.flatMap((_, gateway) =>
      Array.from({ length: WRITERS_PER_GATEWAY }, () => this.#write(gateway)),
    );
  }

  /** Returns a ledger that continues this stopped one at other gateways, and tries each of them. */
  movedTo(endpoints: readonly string[], pauseMs: number): Ledger {
    const next = new Ledger(endpoints, endpoints.length, pauseMs);
    for (const client of this.#clients) client.close();
    next.#acknowledged = this.#acknowledged;
    next.#next = this.#next;
    return next;
  }

  /** Begins a new measurement of the longest gap. */
  mark(): void {
    this.longestGapMs = 0;
    this.#lastResponseMs = Date.now();
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#writers);
  }

  get count(): number {
    return this.#acknowledged.size;
  }

  /** Call after a recovery that may lose all but the first `count` acknowledged puts. */
  forgetAfter(count: number): void {
    this.#acknowledged.forgetAfter(count);
  }

  /** Resolves when `count` more puts have been acknowledged. */
  async more(count: number, seconds = 60): Promise<void> {
    const goal = this.#acknowledged.size + count;
    await until(`${count} acknowledged writes`, seconds, () => this.#acknowledged.size >= goal);
  }

  /** Throws unless every gateway returns every acknowledged key with its value. */
  async check(): Promise<void> {
    const { count } = this;
    for (const client of this.#clients) {
      const lost = await this.#acknowledged.violations(() => readAll(client));
      assert.ok(lost.length === 0, `${lost.length} acknowledged writes are not stored: ${lost[0]}`);
    }
    console.log(`  all ${count} acknowledged writes are stored`);
  }

  async #put(gateway: number, key: string, value: string, attempts: number): Promise<void> {
    try {
      await this.#clients[gateway % this.#clients.length]!.put(key).value(value);
    } catch (error) {
      if (attempts === 1) throw error;
      await this.#put(gateway + 1, key, value, attempts - 1);
    }
  }

  async #write(gateway: number): Promise<void> {
    for (; !this.#isStopping; await sleep(this.pauseMs)) {
      const n = this.#next++;
      const [key, value] = [`deploy/${gateway}/${String(n).padStart(8, '0')}`, `value ${n}`];
      try {
        await this.#put(gateway, key, value, this.attempts);
        this.#acknowledged.record(key, value);
        const gapMs = Date.now() - this.#lastResponseMs;
        this.#lastResponseMs += gapMs;
        if (gapMs > this.longestGapMs) [this.longestGapMs, this.resumedAtMs] = [gapMs, Date.now()];
      } catch (error) {
        this.failures++;
        this.lastFailure = messageOf(error);
        await sleep(FAILURE_PAUSE_MS);
      }
    }
  }
}

/** Reads all keys with the prefix `deploy/`, one page at a time. */
async function readAll(client: Etcd3): Promise<StoredKey[]> {
  const stored: StoredKey[] = [];
  for (let start = 'deploy/'; ;) {
    const page = await client.getAll().inRange({ start, end: 'deploy0' }).limit(PAGE).exec();
    for (const kv of page.kvs) {
      const [version, modRevision] = [Number(kv.version), Number(kv.mod_revision)];
      stored.push({ key: kv.key.toString(), value: kv.value.toString(), version, modRevision });
    }
    if (!page.more) return stored;
    start = `${page.kvs.at(-1)!.key.toString()}\0`;
  }
}
