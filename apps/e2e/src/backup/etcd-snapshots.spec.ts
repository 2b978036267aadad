/**
 * Snapshots move between Conclave and etcd in both directions, with equal keys, revisions, leases,
 * users, roles and HashKV.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { assertDefined, encodeUtf8 } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { sampledEach } from '@conclave/testkit/exhaustive';
import { TestCluster, etcdctl } from '../testing/cluster/cluster.js';
import { REPO_ROOT } from '../testing/paths.js';
import { type CommandResult, runApp } from '../testing/process.js';
import { RawClient } from '../testing/clients/raw-client.js';
import { StockEtcd } from '../testing/etcd/stock-etcd.js';
import {
  ANN,
  ROOT,
  addUsers,
  observeState,
  writeSampleState,
} from '../testing/etcd/sample-state.js';
import { type EtcdRelease, NEWEST_ETCD, OLDER_ETCDS } from '../testing/etcd/releases.js';

const seed = testSeed(process.env);

/** Written by a release that stored cluster version 3.7 in its backups. */
const OLD_BACKUP = join(REPO_ROOT, 'libs/optional/migration/testdata/format-2.backup.gz');

const cleanups: (() => Promise<void>)[] = [];

afterEach(async () => {
  await Promise.all(cleanups.splice(0).map((cleanup) => cleanup()));
});

async function ok(result: Promise<CommandResult>): Promise<string> {
  const { code, stdout, stderr } = await result;
  expect([code, code === 0 ? '' : stderr]).toEqual([0, '']);
  return stdout;
}

async function startEtcd(release?: EtcdRelease): Promise<StockEtcd> {
  const etcd = await StockEtcd.start(1, [], release);
  cleanups.push(() => etcd.remove());
  return etcd;
}

/** An empty cluster, or one restored from `snapshot`. */
async function startConclave(snapshot?: string, ...restoreFlags: string[]): Promise<TestCluster> {
  const restore = async ({ members }: TestCluster): Promise<void> => {
    if (snapshot === undefined) return;
    const { name, dataDir, peerUrl } = assertDefined(members[0], 'there is a member');
    const args = [
      'snapshot',
      'restore',
      snapshot,
      '--data-dir',
      dataDir,
      '--name',
      name,
      `--initial-cluster=${name}=${peerUrl}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
    ];
    await ok(runApp('cli', [...args, ...restoreFlags]));
  };
  const flags = ['--bcrypt-cost=4'];
  const cluster = await TestCluster.start({ members: 1, flags, before: restore });
  cleanups.push(() => cluster.stop());
  return cluster;
}

/** Saves a snapshot of either server as root, and returns its path. */
async function save({ directory, endpoints }: TestCluster | StockEtcd): Promise<string> {
  const file = join(directory, 'snapshot.db');
  await ok(etcdctl(endpoints, [...ROOT, 'snapshot', 'save', file]));
  return file;
}

sampledEach(
  describe,
  [NEWEST_ETCD],
  OLDER_ETCDS,
)(`etcd $name (SEED=${seed})`, (release) => {
  test('restores a backup and writes to it, and Conclave restores the result', async () => {
    const [conclave, etcd] = [await startConclave(), await startEtcd(release)];
    await writeSampleState(conclave.endpoints, 400, seed);
    await addUsers(conclave.endpoints);
    const file = await save(conclave);
    await etcd.snapshotCommand('status', file);
    await etcd.restore(file);
    expect(await observeState(etcd.endpoints, ROOT)).toEqual(
      await observeState(conclave.endpoints, ROOT),
    );
    expect((await etcd.etcdctl(...ANN, 'put', 'other', 'no')).stderr).toContain(
      'permission denied',
    );

    // Make etcd rewrite pages throughout the file, then validate it again at a restart.
    await ok(etcd.etcdctl(...ROOT, 'del', 'key-1', 'key-4'));
    const { header } = JSON.parse(await ok(etcd.etcdctl(...ROOT, 'get', 'x', '-w', 'json')));
    await ok(etcd.etcdctl(...ROOT, 'compact', String(header.revision)));
    await ok(etcd.etcdctl(...ROOT, 'defrag'));
    await etcd.stop();
    await etcd.start();
    await ok(etcd.etcdctl(...ROOT, 'put', 'key-2', 'of etcd'));
    const back = await startConclave(await save(etcd));
    expect(await observeState(back.endpoints, ROOT)).toEqual(
      await observeState(etcd.endpoints, ROOT),
    );
  });

  test('saves a snapshot that Conclave restores', async () => {
    const etcd = await startEtcd(release);
    await writeSampleState(etcd.endpoints, 400, seed);
    await addUsers(etcd.endpoints);
    const file = await save(etcd);
    const hashAndRevision = async (status: Promise<CommandResult>): Promise<string[]> =>
      (await ok(status)).split(', ').slice(0, 2);
    expect(await hashAndRevision(runApp('cli', ['snapshot', 'status', file]))).toEqual(
      await hashAndRevision(etcd.etcdctl('snapshot', 'status', file)),
    );
    const conclave = await startConclave(file);
    expect(await observeState(conclave.endpoints, ROOT)).toEqual(
      await observeState(etcd.endpoints, ROOT),
    );
  });

  test('restores a backup of an earlier release once it has been saved again', async () => {
    const etcd = await startEtcd(release);
    const old = join(etcd.directory, 'old.backup');
    fs.writeFileSync(old, gunzipSync(fs.readFileSync(OLD_BACKUP)));
    const conclave = await startConclave(old, '--revision-gap=off');
    await etcd.restore(await save(conclave));
    const restored = await observeState(etcd.endpoints, ROOT);
    expect(restored).toMatchObject({ hashes: [[1_336_826_177, 5, 12]] });
    // Only etcd 3.6 and later list the implicit permission of the root role.
    const roles = [expect.stringContaining('prefix app/'), expect.stringContaining('Role root')];
    expect(restored).toEqual({
      ...((await observeState(conclave.endpoints, ROOT)) as object),
      roles,
    });
  });
});

test('a backup taken while clients write is consistent at one revision', async () => {
  const conclave = await startConclave();
  const etcd = await startEtcd();
  const client = new RawClient(conclave.endpoints);
  const value = new Uint8Array(2_000).fill(7);
  for (let at = 0; at < 2_000; at += 100) {
    const keys = Array.from({ length: 100 }, (_, i) => encodeUtf8(`old-${at + i}`));
    await Promise.all(keys.map((key) => client.put({ key, value })));
  }
  let writes = 0;
  let isOver = false;
  const writing = (async () => {
    while (!isOver) await client.put({ key: encodeUtf8(`new-${writes++ % 50}`), value });
  })();
  const file = join(conclave.directory, 'backup');
  await ok(conclave.etcdctl(['snapshot', 'save', file]));
  const during = writes;
  isOver = true;
  await writing;
  client.close();
  expect(during).toBeGreaterThan(0);
  const { revision } = JSON.parse(await etcd.snapshotCommand('status', file, '-w', 'json')) as {
    revision: number;
  };
  await etcd.restore(file);
  const hashAt = async (endpoints: string): Promise<unknown> => {
    const args = ['endpoint', 'hashkv', '--rev', String(revision), '-w', 'json'];
    return JSON.parse(await ok(etcdctl(endpoints, args)))[0].HashKV.hash;
  };
  expect(await hashAt(etcd.endpoints)).toBe(await hashAt(conclave.endpoints));
});
