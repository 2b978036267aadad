/**
 * A service that runs during administration and records everything that disturbs it. It has a password,
 * a watch, a lease and a lock, and writes continuously.
 *
 * It never repeats a request, replaces its token, reopens a stream or changes its endpoint, because each
 * of those would hide an error. To cover several gateways, start one for each.
 */
import { strict as assert } from 'node:assert';
import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { decodeUtf8, encodeUtf8 } from '@conclave/base';
import {
  AuthService,
  KvService,
  LeaseService,
  LockService,
  type MethodDescriptor,
  type WatchResponse,
} from '@conclave/wire';
import { RawClient } from '../clients/raw-client.js';
import { type ClientTls, until } from '../process.js';

export interface BystanderOptions {
  /** The client URL of a gateway, or of a member that keeps running. */
  readonly endpoint: string;
  /** Omit both if authentication is disabled. */
  readonly user?: string;
  readonly password?: string;
  /** The user must be able to read and write this prefix. Bystanders can share it. */
  readonly prefix: string;
  /** Called for each new connection, so it can return renewed files. The default is plaintext. */
  readonly tls?: () => ClientTls;
}

export type Activity = 'password' | 'writes' | 'watch' | 'lease' | 'lock';
/** The first error of each activity that has failed. An activity ends at its first error. */
export type Disturbances = Partial<Record<Activity, string>>;

/** Detects a hang. A slow response is not a disturbance, because the machine may be busy. */
const DEADLINE_MS = 30_000;
const LEASE_SECONDS = 30;
/** A login is expensive: it has a TLS handshake and runs bcrypt. */
const PAUSE_MS = { password: 1000, writes: 100, watch: 100, lease: 500, lock: 500 } as const;

export class Bystander {
  /** The key that it writes and watches. Each value equals the key's version. */
  readonly key: string;
  lockKey = '';
  leaseId = 0n;
  readonly #options: BystanderOptions;
  readonly #client: RawClient;
  readonly #disturbances: Disturbances = {};
  /** For each activity, the start time of its last successful iteration. */
  readonly #verifiedMs = new Map<Activity, number>();
  readonly #loops: Promise<void>[] = [];
  readonly #streams: { close(): void }[] = [];
  #metadata: Record<string, string> = {};
  #writes = 0;
  #isRunning = true;

  private constructor(options: BystanderOptions) {
    this.#options = options;
    this.#client = this.#connect();
    this.key = `${options.prefix}bystander-${randomUUID()}`;
  }

  /** Resolves once every activity has succeeded. */
  static async start(options: BystanderOptions): Promise<Bystander> {
    const bystander = new Bystander(options);
    try {
      await bystander.#start();
      assert.deepEqual(await bystander.disturbances(), {});
      return bystander;
    } catch (error) {
      await bystander.stop();
      throw error;
    }
  }

  /**
   * Returns the disturbances since the start. It first waits for a new iteration of every activity, so
   * the result includes the lasting effects of a step that has just ended.
   */
  async disturbances(): Promise<Disturbances> {
    await this.#nextIteration('writes');
    // The watch must deliver that write.
    await this.#nextIteration('watch', 'password', 'lease', 'lock');
    return { ...this.#disturbances };
  }

  /** Leaves its key, and lets its lease expire. */
  async stop(): Promise<void> {
    this.#isRunning = false;
    await Promise.all(this.#loops);
    for (const one of [...this.#streams, this.#client]) one.close();
  }

  async #start(): Promise<void> {
    if (this.#options.user !== undefined) this.#metadata = { token: await this.#logIn() };
    const { ID, header } = await this.#call(LeaseService.leaseGrant, { TTL: LEASE_SECONDS });
    this.leaseId = ID;
    this.#keepLeaseAlive();
    await this.#holdLock();
    this.#watch((header?.revision ?? 0) + 1);
    this.#repeat('writes', () => this.#writeAndRead());
    this.#repeat('password', () => this.#logIn());
  }

  /** Uses a new connection, as a restarted instance of the service would. */
  async #logIn(): Promise<string> {
    const { user: name, password = '' } = this.#options;
    if (name === undefined) return '';
    const client = this.#connect();
    try {
      return (await client.call(AuthService.authenticate, { name, password })).token;
    } finally {
      client.close();
    }
  }

  async #writeAndRead(): Promise<void> {
    const [key, version] = [encodeUtf8(this.key), this.#writes + 1];
    await this.#call(KvService.put, { key, value: encodeUtf8(String(version)) });
    this.#writes = version;
    const [read] = (await this.#call(KvService.range, { key })).kvs;
    assert.equal(read?.version, version, `write ${version} left version ${read?.version}`);
  }

  #watch(startRevision: number): void {
    let received = 0;
    const response = ({ canceled, cancelReason, compactRevision, events }: WatchResponse): void => {
      if (canceled) this.#fail('watch', cancelReason || `compacted at ${compactRevision}`);
      for (const { kv } of events) {
        const value = kv && decodeUtf8(kv.value);
        if (value !== String(++received)) this.#fail('watch', `event ${received} has "${value}"`);
      }
    };
    const end = (error: Error | null): void => this.#fail('watch', error ?? 'the stream ended');
    const watch = this.#client.watch({ response, end }, this.#metadata);
    this.#streams.push(watch);
    watch.create({ key: encodeUtf8(this.key), startRevision });
    this.#repeat('watch', () => {
      const writes = this.#writes;
      return this.#waitFor('watch', `event ${writes}`, () => received >= writes);
    });
  }

  #keepLeaseAlive(): void {
    const { path, request, response } = LeaseService.leaseKeepAlive;
    const stream = this.#client.streamBytes(path, this.#metadata);
    this.#streams.push({ close: () => stream.cancel() });
    let isPending = false;
    stream.on('error', (error) => this.#fail('lease', error));
    stream.on('end', () => this.#fail('lease', 'the stream ended'));
    stream.on('data', (bytes: Uint8Array) => {
      if (response.decode(bytes).TTL <= 0) this.#fail('lease', 'the lease no longer exists');
      isPending = false;
    });
    this.#repeat('lease', () => {
      isPending = true;
      stream.write(request.encode({ ID: this.leaseId }));
      return this.#waitFor('lease', 'a renewal', () => !isPending);
    });
  }

  async #holdLock(): Promise<void> {
    const name = encodeUtf8(`${this.key}/lock`);
    const { key } = await this.#call(LockService.lock, { name, lease: this.leaseId });
    this.lockKey = decodeUtf8(key);
    const read = async () => (await this.#call(KvService.range, { key })).kvs;
    const acquired = await read();
    assert.equal(acquired.length, 1, 'the lock has no key');
    this.#repeat('lock', async () => assert.deepEqual(await read(), acquired, 'the lock is lost'));
  }

  #repeat(activity: Activity, iterate: () => Promise<unknown>): void {
    const loop = async (): Promise<void> => {
      while (this.#isActive(activity)) {
        const startMs = performance.now();
        await iterate();
        this.#verifiedMs.set(activity, startMs);
        await pause(PAUSE_MS[activity]);
      }
    };
    this.#loops.push(loop().catch((error: Error) => this.#fail(activity, error)));
  }

  #nextIteration(...activities: Activity[]): Promise<void> {
    assert.ok(this.#isRunning, 'the bystander has stopped');
    const nowMs = performance.now();
    const isDone = (one: Activity): boolean =>
      !this.#isActive(one) || (this.#verifiedMs.get(one) ?? 0) > nowMs;
    return until(`the bystander's ${activities.join(', ')}`, () => activities.every(isDone));
  }

  #waitFor(activity: Activity, what: string, check: () => boolean): Promise<void> {
    return until(what, () => check() || !this.#isActive(activity), DEADLINE_MS);
  }

  #isActive(activity: Activity): boolean {
    return this.#isRunning && this.#disturbances[activity] === undefined;
  }

  #fail(activity: Activity, error: Error | string): void {
    this.#disturbances[activity] ??= typeof error === 'string' ? error : error.message;
  }

  #connect(): RawClient {
    const { endpoint, tls } = this.#options;
    return new RawClient(endpoint, { deadlineMs: DEADLINE_MS, ...(tls && { tls: tls() }) });
  }

  #call<Request, Response>(
    method: MethodDescriptor<Request, Response>,
    fields: Partial<Request>,
  ): Promise<Response> {
    return this.#client.call(method, fields, this.#metadata);
  }
}
