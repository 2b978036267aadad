/** The chaos workload. Every response is recorded in the history checker. */
import { setTimeout as pause } from 'node:timers/promises';
import { type Random, decodeUtf8, encodeUtf8 } from '@conclave/base';
import {
  type KeyValue,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseService,
} from '@conclave/wire';
import {
  type RequestContext,
  COUNTER_PREFIX,
  type HistoryChecker,
  LEASE_PREFIX,
  PAIR,
  type ObservedKey,
} from './history-checker.js';
import { SteadyClient, modRevisionEquals, putOp, rangeOp } from '../cluster/steady-client.js';

const DEADLINE_MS = 4_000;
const HOT_KEYS = Array.from({ length: 10 }, (_, i) => `hot/${i}`);
const HOT_PREFIX = 'hot/';
const HOT_END = 'hot0';
const COUNTERS = [0, 1].map((i) => `${COUNTER_PREFIX}${i}`);
const LEASE_TTL = 3;

const bytes = encodeUtf8;

export function toObservedKey(kv: KeyValue): ObservedKey {
  return {
    key: decodeUtf8(kv.key),
    value: decodeUtf8(kv.value),
    version: kv.version,
    createRevision: kv.createRevision,
    modRevision: kv.modRevision,
  };
}

/** Receives the start and end time of an acknowledged write. */
export type OnAck = (startMs: number, endMs: number) => void;

/** Sends weighted random requests to one endpoint, one at a time. */
export class RecordedClient extends SteadyClient {
  readonly errors = new Map<string, number>();
  incremented = 0;
  unknownIncrements = 0;
  readonly #checker: HistoryChecker;
  readonly #random: Random;
  readonly #onAck: OnAck;

  constructor(
    endpoint: string,
    checker: HistoryChecker,
    random: Random,
    onAck: OnAck,
    pauseMs: number,
  ) {
    super(endpoint, pauseMs, { deadlineMs: DEADLINE_MS });
    this.#checker = checker;
    this.#random = random;
    this.#onAck = onAck;
  }

  protected override failed(error: unknown): void {
    const text = String(error).replace(
      /^RawCallError: \S+ |127\.0\.0\.1:\d+| Resolution .*| after \d.*/g,
      '',
    );
    this.errors.set(text, (this.errors.get(text) ?? 0) + 1);
  }

  protected once(): Promise<void> {
    const dice = this.#random.below(100);
    if (dice < 30) return this.#put(this.#random.pick(HOT_KEYS));
    if (dice < 38) return this.#delete(this.#random.pick(HOT_KEYS));
    if (dice < 52) return this.#increment(this.#random.pick(COUNTERS));
    if (dice < 58) return this.#putPair();
    if (dice < 75) return this.#get([this.#random.pick([...HOT_KEYS, ...PAIR])], {});
    if (dice < 85) return this.#get([this.#random.pick(HOT_KEYS)], { serializable: true });
    if (dice < 95) return this.#list();
    return this.#getOld(this.#random.pick(HOT_KEYS));
  }

  async #put(key: string): Promise<void> {
    const { request, tag } = this.#begin(`put ${key} at ${this.endpoint}`);
    const startMs = performance.now();
    const response = await this.client.put({ key: bytes(key), value: bytes(`v#${tag}`) });
    this.#onAck(startMs, performance.now());
    this.#checker.wrote(request, tag, response.header?.revision ?? 0);
  }

  async #putPair(): Promise<void> {
    const { request, tag } = this.#begin(`put both at ${this.endpoint}`);
    const success = PAIR.map((key) => putOp(key, `p#${tag}`));
    const response = await this.client.txn({ success });
    this.#checker.wrote(request, tag, response.header?.revision ?? 0);
  }

  async #delete(key: string): Promise<void> {
    const request = this.#checker.begin(`delete ${key} at ${this.endpoint}`);
    const response = await this.client.deleteRange({ key: bytes(key), prevKv: true });
    const revision = response.header?.revision ?? 0;
    const [before] = response.prevKvs;
    if (before !== undefined) {
      this.#checker.deleted(request, key, revision, toObservedKey(before));
    } else {
      this.#checker.read(request, [key], { header: revision, at: revision, found: [] }, false);
    }
  }

  /** Increments a counter by compare-and-swap. A failed comparison is recorded as a read. */
  async #increment(key: string): Promise<void> {
    const before = (await this.client.range({ key: bytes(key) })).kvs[0];
    const { request, tag } = this.#begin(`increment ${key} at ${this.endpoint}`);
    const next = before === undefined ? 1 : Number.parseInt(decodeUtf8(before.value), 10) + 1;
    let known = false;
    try {
      const response = await this.client.txn({
        compare: [modRevisionEquals(key, before?.modRevision ?? 0)],
        success: [putOp(key, `${next}#${tag}`)],
        failure: [rangeOp(key)],
      });
      known = true;
      const revision = response.header?.revision ?? 0;
      if (response.succeeded) {
        this.incremented++;
        this.#checker.wrote(request, tag, revision);
        return;
      }
      const read = response.responses[0]?.response;
      const kvs = read?.$case === 'responseRange' ? read.responseRange.kvs : [];
      const found = kvs.map(toObservedKey);
      this.#checker.read(request, [key], { header: revision, at: revision, found }, false);
    } finally {
      if (!known) this.unknownIncrements++;
    }
  }

  async #get(keys: readonly [string], options: { serializable?: boolean }): Promise<void> {
    const stale = options.serializable ?? false;
    const what = `${stale ? 'stale get' : 'get'} ${keys[0]} at ${this.endpoint}`;
    const request = this.#checker.begin(what);
    const response = await this.client.range({ key: bytes(keys[0]), serializable: stale });
    const header = response.header?.revision ?? 0;
    const found = response.kvs.map(toObservedKey);
    this.#checker.read(request, keys, { header, at: header, found }, stale);
  }

  async #list(): Promise<void> {
    const request = this.#checker.begin(`list at ${this.endpoint}`);
    const response = await this.client.range({ key: bytes(HOT_PREFIX), rangeEnd: bytes(HOT_END) });
    const header = response.header?.revision ?? 0;
    const found = response.kvs.map(toObservedKey);
    this.#checker.read(request, HOT_KEYS, { header, at: header, found }, false);
  }

  async #getOld(key: string): Promise<void> {
    const request = this.#checker.begin(`get ${key} of old at ${this.endpoint}`);
    const at = Math.max(1, request.seen - this.#random.below(200));
    const response = await this.client
      .range({ key: bytes(key), revision: at })
      .catch((error: Error) => {
        if (error.message.includes('future revision')) this.#checker.future(request, at);
        throw error;
      });
    const header = response.header?.revision ?? 0;
    this.#checker.read(
      request,
      [key],
      { header, at, found: response.kvs.map(toObservedKey) },
      false,
    );
  }

  #begin(what: string): { request: RequestContext; tag: number } {
    const request = this.#checker.begin(what);
    return { request, tag: this.#checker.tag(request) };
  }
}

/**
 * Repeatedly grants a lease, attaches a key, keeps the lease alive for a while, and then revokes it
 * or lets it expire. Every acknowledged keepalive is recorded.
 */
export class LeaseKeeper extends SteadyClient {
  readonly #checker: HistoryChecker;
  readonly #random: Random;

  constructor(endpoint: string, checker: HistoryChecker, random: Random) {
    super(endpoint, 0, { deadlineMs: DEADLINE_MS });
    this.#checker = checker;
    this.#random = random;
  }

  protected async once(): Promise<void> {
    const id = this.#random.uint64() & 0x7fff_ffff_ffff_ffffn;
    const key = `${LEASE_PREFIX}${id.toString(16)}`;
    const grantedMs = performance.now();
    const granted = await this.client.leaseGrant(id, LEASE_TTL);
    this.#checker.renewed(key, grantedMs, granted.TTL);
    const request = this.#checker.begin(`put ${key}`);
    const tag = this.#checker.tag(request);
    const put = { key: bytes(key), value: bytes(`l#${tag}`), lease: id };
    const response = await this.client.put(put);
    this.#checker.wrote(request, tag, response.header?.revision ?? 0);
    const lifeMs = performance.now() + 2_000 + this.#random.below(10_000);
    while (this.isRunning && performance.now() < lifeMs) {
      await this.#keepAlive(id, key, granted.TTL);
      await pause(500);
    }
    if (!this.#random.chance(0.3)) return;
    this.#checker.revoked(key);
    await this.client.leaseRevoke(id);
  }

  /** Sends one keepalive on a new stream. */
  #keepAlive(id: bigint, key: string, ttl: number): Promise<void> {
    return new Promise((resolve) => {
      const stream = this.client.streamBytes(LeaseService.leaseKeepAlive.path);
      const sentMs = performance.now();
      const timer = setTimeout(() => stream.cancel(), DEADLINE_MS);
      stream.on('data', (message: Uint8Array) => {
        const response = LeaseKeepAliveResponse.decode(message);
        if (response.TTL > 0) this.#checker.renewed(key, sentMs, Math.min(ttl, response.TTL));
        stream.end();
      });
      const over = (): void => {
        clearTimeout(timer);
        resolve();
      };
      stream.on('error', over);
      stream.on('end', over);
      stream.write(LeaseKeepAliveRequest.encode(LeaseKeepAliveRequest.create({ ID: id })));
    });
  }
}
