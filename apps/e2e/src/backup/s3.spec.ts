/** The S3 store, and continuous backup under faults, against SeaweedFS. */
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { type ObjectStore, openObjectStore, withStore } from '@conclave/backup/store';
import { Random, assertDefined, encodeUtf8 } from '@conclave/base';
import { ArchiveState, planRestoreTo, withArchive } from '@conclave/backup/restore';
import { MemoryEngine, testSeed } from '@conclave/testkit';
import { sampledEach } from '@conclave/testkit/exhaustive';
import { RawClient } from '../testing/clients/raw-client.js';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { archived, markAsNew, metric, untilState } from '../testing/cluster/continuous-backup.js';
import { hashesAt } from '../testing/cluster/load.js';
import { leaderOf } from '../testing/cluster/membership.js';
import { SteadyClient, modRevisionEquals, putOf, putOp } from '../testing/cluster/steady-client.js';
import { runApp, until } from '../testing/process.js';
import { S3Server } from '../testing/s3-server.js';

jest.setTimeout(600_000);

const SEED = testSeed(process.env);
const MIB = 1024 * 1024;
const WAIT_MS = 90_000;

let s3: S3Server;

beforeAll(async () => {
  s3 = await S3Server.start();
  Object.assign(process.env, s3.env);
});

afterAll(() => s3.stop());

/** Repeats a request, which can fail during an election. */
async function eventually<T>(what: string, attempt: () => Promise<T | null>): Promise<T> {
  let result: T | null = null;
  await until(what, async () => (result = await attempt().catch(() => null)) !== null, WAIT_MS);
  return result as T;
}

/** Verifies an archive, and returns its timelines. */
async function verify(url: string, ...flags: string[]): Promise<unknown> {
  const args = ['backup', 'verify', '--from', url, ...flags, '-w', 'json'];
  const { code, stdout, stderr } = await runApp('cli', args, { timeoutMs: 200_000 });
  expect([code, stderr]).toEqual([0, '']);
  return JSON.parse(stdout).timelines;
}

describe('the S3 store', () => {
  let store: ObjectStore;

  beforeAll(async () => {
    store = openObjectStore(s3.url('store'));
    // The first write to a new server can take almost as long as the store's timeout.
    const write = (): Promise<boolean> =>
      store.create('first', Uint8Array.of(1)).then(
        () => true,
        () => false,
      );
    await until('the first write ends', write, 2 * WAIT_MS);
  });
  afterAll(() => store.close());
  afterEach(() => s3.limitResponses(Infinity));

  test('creates an object once, lists in name order, and deletes', async () => {
    const names = async (prefix: string, options = {}): Promise<string[]> =>
      (await store.list(prefix, options)).map(({ name }) => name);
    for (const name of ['a/2', 'a/1', 'a/3', 'a-b']) {
      expect(await store.create(name, encodeUtf8(name))).toBe(true);
    }
    expect(await store.create('a/1', encodeUtf8('other'))).toBe(false);
    expect(String(await buffer(store.read('a/1')))).toBe('a/1');
    expect(await names('a')).toEqual(['a-b', 'a/1', 'a/2', 'a/3']);
    expect(await names('a/', { after: 'a/1', limit: 1 })).toEqual(['a/2']);
    for (const name of ['a/1', 'a/1']) await store.delete(name);
    await expect(buffer(store.read('a/1'))).rejects.toThrow('backup object "a/1" is missing');
  });

  test('resumes a download whose connection breaks', async () => {
    const sent = randomBytes(9 * MIB);
    expect(await store.create('large', sent)).toBe(true);
    s3.limitResponses(2 * MIB);
    expect(sent.equals(await buffer(store.read('large')))).toBe(true);
  });

  test.each([
    ['s3://absent/x', {}, 'NoSuchBucket'],
    ['s3://backups/x', { AWS_SECRET_ACCESS_KEY: 'wrong' }, 'method; check AWS_ACCESS_KEY_ID'],
    ['s3://backups/x', {}, 'there is no backup at s3://backups/x'],
  ])('explains why %s cannot be listed with %j', async (url, env, message) => {
    const result = await runApp('cli', ['backup', 'list', '--from', url], { env });
    expect(result).toEqual({ code: 1, stdout: '', stderr: expect.stringContaining(message) });
    expect(result.stderr.trimEnd().split('\n')).toHaveLength(1);
  });
});

test('after an outage of S3, a new leader uploads the changes that its predecessor held', async () => {
  const url = s3.url('outage');
  // Without retention for the backup, these flags would cut the log after every flush.
  const flags = ['--backup-url', url, '--snapshot-count', '1', '--snapshot-catchup-entries', '1'];
  const cluster = await TestCluster.start({ members: 3, flags });
  /** Retries during an election. Returns the revision of the write. */
  const put = async ({ clientUrl }: MemberSlot, value = 'v'): Promise<number> => {
    const client = new RawClient(clientUrl);
    const written = eventually('a write', () => client.put(putOf('k', value)));
    return (await written.finally(() => client.close())).header?.revision ?? 0;
  };
  try {
    const first = cluster.members[0] as MemberSlot;
    await archived(cluster, await put(first));
    s3.setAvailable(false);
    // A small state is flushed every 16 MiB.
    for (let i = 0; i < 20; i++) await put(first, 'x'.repeat(MIB));
    await untilState(cluster, 'failing');
    const isLagging = async () => (await metric(cluster, 'conclave_archive_lag_seconds')) > 1;
    await until('the lag is reported', isLagging, WAIT_MS);

    const leader = await leaderOf(cluster);
    await leader.process.stop('SIGKILL');
    const revision = await put(cluster.members.find((m) => m !== leader) as MemberSlot);
    s3.setAvailable(true);
    await archived(cluster, revision);
    await until('the lag ends', async () => !(await isLagging()), WAIT_MS);
    expect(await verify(url)).toMatchObject([{ gaps: [], ranges: [{ last: { revision } }] }]);
  } finally {
    s3.setAvailable(true);
    await cluster.stop();
  }
});

/** Puts, deletions, transactions that often fail their comparison, and leases that expire. */
class MixedLoad extends SteadyClient {
  acknowledged = 0;
  readonly #random: Random;

  constructor(endpoint: string, random: Random) {
    super(endpoint, 100, { deadlineMs: 2_000 });
    this.#random = random;
  }

  protected async once(): Promise<void> {
    const [random, { client }] = [this.#random, this];
    const key = `key/${random.below(200)}`;
    const value = String(random.uint64()).repeat(1 + random.below(100));
    const kind = random.below(10);
    if (kind === 0)
      await client.deleteRange({ key: encodeUtf8(key), rangeEnd: encodeUtf8(`${key}~`) });
    else if (kind === 1) await client.put(putOf(key, value, (await client.leaseGrant(0n, 2)).ID));
    else if (kind < 5) {
      await client.txn({ compare: [modRevisionEquals(key, 0)], success: [putOp(key, value)] });
    } else await client.put(putOf(key, value));
    this.acknowledged++;
  }
}

const underLoad = sampledEach<{ writes: number; revisions: number }>(
  describe,
  [{ writes: 40, revisions: 20 }],
  [{ writes: 150, revisions: 100 }],
);

underLoad(`with $writes writes during each fault (SEED=${SEED})`, ({ writes, revisions }) => {
  const random = new Random(SEED);
  const keyFile = join(tmpdir(), 'backup.key');
  const hashes = new Map<number, number>();
  let cluster: TestCluster;
  let front: RawClient;
  let loads: MixedLoad[] = [];

  afterAll(async () => {
    await Promise.all(loads.map((load) => load.stop()));
    front?.close();
    await cluster?.stop();
  });

  const leader = (): Promise<MemberSlot> => eventually('a leader', () => cluster.leader());
  const revision = (): Promise<number> =>
    eventually('a read', async () => (await front.range(putOf('x', ''))).header?.revision ?? null);

  async function moreWrites(): Promise<void> {
    const count = (): number => loads.reduce((sum, load) => sum + load.acknowledged, 0);
    const wanted = count() + writes;
    await until('more writes are acknowledged', () => count() >= wanted, WAIT_MS);
  }

  async function killLeader(): Promise<void> {
    const member = await leader();
    await member.process.stop('SIGKILL');
    await moreWrites();
    cluster.startMember(member);
    await cluster.ready(WAIT_MS);
  }

  /** The isolated leader can still reach the store. */
  async function isolateLeader(): Promise<void> {
    const { name } = await leader();
    for (const other of [...cluster.members, ...cluster.gateways]) {
      cluster.mesh.set(name, other.name, { blocked: true });
      cluster.mesh.set(other.name, name, { blocked: true });
    }
    await moreWrites();
    cluster.mesh.heal(random.chance(0.5));
    await cluster.ready(WAIT_MS);
  }

  async function duringOutage(fault: () => Promise<void>): Promise<void> {
    s3.setAvailable(false);
    await moreWrites();
    await fault();
    s3.setAvailable(true);
  }

  /**
   * HashKV depends on the compact revision, so the hashes are read before the next compaction. The last
   * revision is left out, because it may still be current after that compaction.
   */
  async function sampleHashes(after: number): Promise<number> {
    const last = await revision();
    for (const wanted = hashes.size + revisions / 2; hashes.size < wanted;) {
      const at = after + 1 + random.below(last - after - 1);
      hashes.set(at, assertDefined((await hashesAt([front], at, WAIT_MS))[0], 'a hash') >>> 0);
    }
    return last;
  }

  async function compact(at: number): Promise<void> {
    const isDone = (error: Error): boolean => error.message.includes('has been compacted');
    await until(
      'a compaction',
      () => front.compact({ revision: at }).then(() => true, isDone),
      WAIT_MS,
    );
  }

  test(`${revisions} random revisions restore with the hash that the cluster had`, async () => {
    fs.writeFileSync(keyFile, randomBytes(32).toString('base64'));
    const url = s3.url(`cluster-${writes}`);
    const flags = ['--backup-url', url, '--backup-key-file', keyFile, '--backup-interval', '3s'];
    cluster = await TestCluster.start({ members: 3, gateways: 1, flags, proxied: random });
    front = new RawClient(cluster.endpoints);
    await archived(cluster, 1);
    const fronts = [...cluster.gateways, ...cluster.gateways, ...cluster.members];
    loads = fronts.map(({ clientUrl }) => new MixedLoad(clientUrl, random.fork()).start());

    await killLeader();
    await duringOutage(isolateLeader);
    await compact((await sampleHashes(1)) - 20);
    const compactedAt = await revision();
    await isolateLeader();
    await duringOutage(killLeader);
    await moreWrites();
    await Promise.all(loads.splice(0).map((load) => load.stop()));
    await archived(cluster, await sampleHashes(compactedAt));
    await cluster.stop();

    const restored = new Map<number, number>();
    await withArchive({ url, keyFile }, async (archive) => {
      for (const at of hashes.keys()) {
        const plan = await planRestoreTo(archive, { type: 'revision', revision: at });
        const engine = new MemoryEngine({ yieldTo: (task) => void setImmediate(task) });
        const { point } = await ArchiveState.restore(archive, plan, (state) =>
          state.fill(engine, { show: () => undefined, end: () => undefined }),
        );
        restored.set(point.revision, point.hash);
      }
    });
    expect(restored.size).toBe(revisions);
    expect(restored).toEqual(hashes);

    expect(await verify(url, '--backup-key-file', keyFile)).toMatchObject([
      { gaps: [], ranges: [{ first: { revision: 1 } }] },
    ]);
  });
});

test('with --restore-from, an empty prefix starts one empty cluster after it was marked', async () => {
  const url = s3.url('first-start');
  const flags = ['--backup-url', url, '--restore-from', url];
  await expect(TestCluster.start({ members: 1, flags })).rejects.toThrow('conclavectl backup init');
  await markAsNew(url);
  const cluster = await TestCluster.start({ members: 1, flags });
  try {
    await archived(cluster, 1);
    await expect(markAsNew(url)).rejects.toThrow('already has a backup');
    expect(await withStore(url, (store) => store.list('first-start'))).toEqual([]);
  } finally {
    await cluster.stop();
  }
});
