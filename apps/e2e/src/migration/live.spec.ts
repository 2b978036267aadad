/**
 * Live migration from etcd to a three-member Conclave cluster and back, while clients write. Covers
 * leases, users, a resumed watch and killed processes.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { Random } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { AuthService, EventType, LeaseService, type RequestOp } from '@conclave/wire';
import { TestCluster, etcdctl } from '../testing/cluster/cluster.js';
import { leaderOf } from '../testing/cluster/membership.js';
import { type TestProcess, runApp, startApp, until } from '../testing/process.js';
import { RawClient } from '../testing/clients/raw-client.js';
import { ReferenceEtcd, STOCK_LIMITS } from '../testing/etcd/reference-etcd.js';

const SEED = testSeed(process.env);
const LEASE = 0x7000_0000_0000_0001n;
const LASTING = 0x7000_0000_0000_0002n;
const PAUSE_MS = 50;
const ALL = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

/** Sends random puts, transactions, deletes and lease revocations until it is stopped. */
class Writer {
  readonly client: RawClient;
  readonly #random: Random;
  readonly #done: Promise<void>;
  #isStopped = false;
  #written = 0;
  /** The writer pauses between writes unless the test waits for this count. */
  #awaited = 0;
  #failure: Error | null = null;

  constructor(endpoint: string, random: Random) {
    this.client = new RawClient(endpoint);
    this.#random = random;
    this.#done = this.#run().catch((error: Error) => void (this.#failure = error));
  }

  /** Waits until `writes` more writes are acknowledged. */
  async waitForWrites(writes: number): Promise<void> {
    this.#awaited = this.#written + writes;
    await until(`${writes} more writes`, () => {
      if (this.#failure !== null) throw this.#failure;
      return this.#written >= this.#awaited;
    });
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#done;
    this.client.close();
    if (this.#failure !== null) throw this.#failure;
  }

  async #run(): Promise<void> {
    for (; !this.#isStopped; this.#written++) {
      if (this.#written >= this.#awaited) await pause(PAUSE_MS);
      await this.#write();
    }
  }

  async #write(): Promise<void> {
    const kind = this.#random.below(20);
    const value = Buffer.alloc(this.#random.below(400), 'v');
    if (kind < 12) await this.client.put({ key: this.#key(), value });
    else if (kind < 14) await this.client.deleteRange({ key: this.#key() });
    else if (kind < 15) await this.client.deleteRange({ key: this.#key(), rangeEnd: this.#key() });
    else if (kind < 16) await this.#lease();
    else await this.client.txn({ success: this.#ops(value) });
  }

  async #lease(): Promise<void> {
    await this.client.leaseGrant(LEASE, 600);
    const keys = Array.from({ length: 5 }, () => this.#key());
    for (const key of keys) await this.client.put({ key, lease: LEASE });
    await this.client.leaseRevoke(LEASE);
  }

  #ops(value: Uint8Array): RequestOp[] {
    const names = new Set(Array.from({ length: 6 }, () => this.#key().toString()));
    return [...names].map((name) => putOf(Buffer.from(name), value, LASTING));
  }

  #key(): Buffer {
    return Buffer.from(`key/${this.#random.below(300)}`);
  }
}

function putOf(key: Uint8Array, value: Uint8Array, lease: bigint): RequestOp {
  const flags = { prevKv: false, ignoreValue: false, ignoreLease: false };
  return { request: { $case: 'requestPut', requestPut: { key, value, lease, ...flags } } };
}

/** Returns the watch events from `revision` to `last`. */
async function eventsOf(endpoint: string, revision: number, last: number): Promise<string[]> {
  const client = new RawClient(endpoint);
  const seen: string[] = [];
  let reached = 0;
  const watch = client.watch({
    response: ({ events }) => {
      for (const { type, kv } of events) {
        reached = kv?.modRevision ?? 0;
        const name = Buffer.from(kv?.key ?? []).toString();
        seen.push(`${reached} ${EventType.PUT === type ? 'put' : 'delete'} ${name} ${kv?.version}`);
      }
    },
    end: () => undefined,
  });
  watch.create({ ...ALL, startRevision: revision });
  await until(`revision ${last} is watched`, () => reached >= last);
  watch.close();
  client.close();
  return seen;
}

async function hashOf(endpoint: string): Promise<string> {
  const client = new RawClient(endpoint);
  const { hash, compactRevision, header } = await client.hashKv();
  client.close();
  return `${hash} at ${header?.revision}, compacted ${compactRevision}`;
}

function migrate(...args: string[]): TestProcess {
  return startApp('cli', ['migrate', ...args]);
}

async function waitForOutput(process: TestProcess, text: string): Promise<void> {
  await until(`the migration prints "${text}"`, () => {
    if (process.exit !== null && !process.output.includes(text)) {
      throw new Error(`it ended: ${process.output}`);
    }
    return process.output.includes(text);
  });
}

async function ended(process: TestProcess): Promise<string> {
  const { code } = await process.ended;
  return `${process.output}exit ${code}`;
}

describe(`a live migration (SEED=${SEED})`, () => {
  const directory = mkdtempSync(join(tmpdir(), 'conclave-migrate-e2e-'));
  const random = new Random(SEED);
  let source: ReferenceEtcd;
  let cluster: TestCluster;
  const running: { stop(): Promise<unknown> }[] = [];

  beforeAll(async () => {
    source = await ReferenceEtcd.start(STOCK_LIMITS);
    cluster = await TestCluster.start({ members: 3 });
  });

  afterAll(async () => {
    await Promise.allSettled(running.map((one) => one.stop()));
    await Promise.all([source.stop(), cluster.stop()]);
    rmSync(directory, { recursive: true, force: true });
  });

  const members = (): string[] => cluster.members.map(({ clientUrl }) => clientUrl);

  it('copies an etcd to Conclave under writes and kills, and switches over', async () => {
    const users = (...args: string[]): Promise<unknown> => etcdctl(source.endpoint, args);
    await users('user', 'add', 'ann:secret');
    await users('role', 'add', 'reader');
    await users('role', 'grant-permission', 'reader', 'read', 'a', 'b');
    await source.client.leaseGrant(LASTING, 500);
    const writer = new Writer(source.endpoint, random.fork());
    running.push(writer);
    await writer.waitForWrites(500);
    const { header } = await source.client.range({ key: ALL.key });
    await source.client.compact({ revision: (header?.revision ?? 0) - 200 });

    const sides = ['--from', source.endpoint, '--to', members().join(',')];
    const first = migrate(...sides, '--temp-dir', directory);
    running.push(first);
    await waitForOutput(first, 'copied up to revision');
    const watchedFrom = (await source.client.range({ key: ALL.key })).header?.revision ?? 0;
    const refused = await cluster.etcdctl(['put', 'a', 'b']);
    expect(refused.stderr).toContain('rejects writes until you run conclavectl migrate switch');

    const leader = await leaderOf(cluster);
    await leader.process.stop('SIGKILL');
    await writer.waitForWrites(300);
    await first.stop('SIGKILL');
    cluster.startMember(leader);
    const second = migrate(...sides);
    running.push(second);
    await waitForOutput(second, 'resuming after revision');

    // Watches do not report a password change or a lease without keys.
    await etcdctl(source.endpoint, ['user', 'passwd', 'ann', '--interactive=false'], 'other\n');
    const grantedMs = performance.now();
    await source.client.leaseGrant(7n, 300);
    const last = migrate('switch', ...sides, '--keep-source-writable');
    running.push(last);
    await waitForOutput(last, 'stop the clients');
    await writer.stop();
    expect(await ended(last)).toMatch(
      /hashes match at revision (\d+): HashKV \d+\nswitched at revision \1: .*\n--from still .*\nexit 0$/,
    );
    expect(await ended(second)).toMatch(/another command completed the migration.*\nexit 0$/);

    await cluster.ready();
    const hash = await hashOf(source.endpoint);
    await until('every member has it', async () => {
      const hashes = await Promise.all(members().map(hashOf));
      return hashes.every((one) => one === hash);
    });
    const end = (await source.client.range({ key: ALL.key })).header?.revision ?? 0;
    const expected = await eventsOf(source.endpoint, watchedFrom, end);
    expect(await eventsOf(members()[0] as string, watchedFrom, end)).toEqual(expected);
    const client = new RawClient(members()[1] as string);
    const lease = await client.call(LeaseService.leaseTimeToLive, { ID: 7n });
    expect(lease.grantedTTL).toBe(300);
    expect(lease.TTL).toBeGreaterThanOrEqual(299 - (performance.now() - grantedMs) / 1_000);
    expect((await client.call(AuthService.userList, {})).users).toEqual(['ann']);
    client.close();
    expect((await cluster.etcdctl(['put', 'a', 'b'])).stdout).toBe('OK\n');
  });

  it('migrates back to an etcd that was restored from a snapshot', async () => {
    const file = join(directory, 'out.db');
    expect((await etcdctl(members()[0] as string, ['snapshot', 'save', file])).code).toBe(0);
    const writer = new Writer(members()[0] as string, random.fork());
    running.push(writer);
    const restored = await ReferenceEtcd.restore(file, STOCK_LIMITS);
    running.push(restored);
    const sides = ['--from', members().join(','), '--to', restored.endpoint];
    // A switch would take a pause of two seconds in these writes for their end, so it runs later.
    const follower = migrate(...sides);
    running.push(follower);
    await waitForOutput(follower, '--to already has the history');
    await writer.waitForWrites(300);
    await writer.stop();
    // One lease revocation deletes more non-adjacent keys than fit in an etcd transaction.
    const client = new RawClient(members()[0] as string);
    await client.leaseGrant(9n, 600);
    for (let at = 0; at < 300; at += 100) {
      const success = Array.from({ length: 100 }, (_, i) => {
        const key = Buffer.from(`scattered/${String(at + i).padStart(3, '0')}`);
        const lease = i % 2 === 0 ? 9n : 0n;
        return putOf(key, key, lease);
      });
      await client.txn({ success });
    }
    const { header } = await client.leaseRevoke(9n);
    client.close();
    const isCopied = async (): Promise<boolean> => {
      if (follower.exit !== null) throw new Error(`the migration exited: ${follower.output}`);
      return (await restored.client.range({ key: ALL.key })).header?.revision === header?.revision;
    };
    await until('etcd has the revocation', isCopied);
    await follower.stop();
    const last = migrate('switch', ...sides, '--keep-source-writable');
    running.push(last);
    expect(await ended(last)).toMatch(
      /hashes match at revision .*\nswitched at revision .*\n--from still .*\nexit 0$/,
    );
    expect(await hashOf(restored.endpoint)).toBe(await hashOf(members()[0] as string));
    const lease = await restored.client.call(LeaseService.leaseTimeToLive, { ID: LASTING });
    expect(lease.grantedTTL).toBe(500);
  });

  it('migrates from one Conclave cluster to another', async () => {
    const next = await TestCluster.start({ members: 1 });
    running.push(next);
    const sides = ['--from', members().join(','), '--to', next.endpoints];
    const switched = await ended(migrate('switch', ...sides, '--stop-writes'));
    expect(switched).toMatch(/\nswitched at revision .*\n--from now rejects .*\n.*\nexit 0$/);
    expect(await hashOf(next.endpoints)).toBe(await hashOf(members()[0] as string));
    expect((await cluster.etcdctl(['del', '--from-key', 'a'])).stderr).toContain('corrupt cluster');
    const doctor = await runApp('cli', ['doctor', '--endpoints', members().join(',')]);
    expect(doctor.stdout).toContain('a migration has replaced this cluster');
    expect(doctor.stdout).not.toMatch(/different data|removed member/);
    expect(await cluster.etcdctl(['alarm', 'disarm'])).toMatchObject({ code: 0 });
  });

  it('rejects a target that holds other data or is in use', async () => {
    const other = await ReferenceEtcd.start();
    running.push(other);
    await other.client.put({ key: ALL.key });
    const sides = ['--from', source.endpoint, '--to', other.endpoint];
    const refused = await runApp('cli', ['migrate', ...sides]);
    expect(refused.stderr).toContain('Restore --to from a snapshot of --from');
    expect(refused.code).toBe(1);
  });
});
