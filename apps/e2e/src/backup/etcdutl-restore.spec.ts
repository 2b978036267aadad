/** Members start on directories that etcd's own tools restored. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { testSeed } from '@conclave/testkit';
import { sampledEach } from '@conclave/testkit/exhaustive';
import { TestCluster } from '../testing/cluster/cluster.js';
import { StockEtcd } from '../testing/etcd/stock-etcd.js';
import { ROOT, addUsers, observeState, writeSampleState } from '../testing/etcd/sample-state.js';
import { NEWEST_ETCD, OLDER_ETCDS } from '../testing/etcd/releases.js';

const seed = testSeed(process.env);

sampledEach(
  describe,
  [NEWEST_ETCD],
  OLDER_ETCDS,
)(`a restore by etcd $name (SEED=${seed})`, (release) => {
  let etcd: StockEtcd;
  let conclave: TestCluster | undefined;
  let file = '';
  let expected: { hashes: number[][]; kvs: unknown };

  beforeAll(async () => {
    etcd = await StockEtcd.start(1, [], release);
    await writeSampleState(etcd.endpoints, 40, seed);
    await addUsers(etcd.endpoints);
    file = join(etcd.directory, 'snapshot');
    expect(await etcd.etcdctl(...ROOT, 'snapshot', 'save', file)).toMatchObject({ code: 0 });
    expected = (await observeState(etcd.endpoints, ROOT)) as typeof expected;
    await etcd.stop();
  });
  afterEach(() => conclave?.stop());
  afterAll(() => etcd.remove());

  /** The last of several members has a separate WAL directory. */
  async function startRestored(members: number, flags: readonly string[]): Promise<TestCluster> {
    conclave = await TestCluster.start({
      members,
      flags: ['--bcrypt-cost=4'],
      before: async (cluster) => {
        const initial = cluster.members.map((m) => `${m.name}=${m.peerUrl}`).join();
        for (const member of cluster.members) {
          if (member.name === 'm3') member.flags = ['--wal-dir', `${member.dataDir}-wal`];
          await etcd.snapshotCommand(
            'restore',
            file,
            '--data-dir',
            member.dataDir,
            '--name',
            member.name,
            ...flags,
            `--initial-cluster=${initial}`,
            `--initial-advertise-peer-urls=${member.peerUrl}`,
            '--initial-cluster-token',
            'not-given-to-the-members',
            ...member.flags,
          );
        }
      },
    });
    return conclave;
  }

  test('forms a three-member cluster with the same data, which survives a restart', async () => {
    const cluster = await startRestored(3, []);
    const last = cluster.members[2] as TestCluster['members'][number];
    await last.process.stop('SIGKILL');
    cluster.startMember(last);
    await cluster.ready();
    const hashes = Array(3).fill(expected.hashes[0]) as unknown;
    expect(await observeState(cluster.endpoints, ROOT)).toEqual({ ...expected, hashes });
    expect(await cluster.etcdctl([...ROOT, 'put', 'new', 'key'])).toMatchObject({ code: 0 });
    expect(fs.existsSync(join(last.dataDir, 'member.etcd', 'snap', 'db'))).toBe(true);
    expect(fs.readdirSync(`${last.dataDir}-wal`)).toContain(
      `${'0'.repeat(16)}-${'0'.repeat(16)}.wal`,
    );
  });

  // Debian's etcd 3.4 has no --bump-revision.
  (release.etcdutl === null ? test.skip : test)('keeps a bumped revision', async () => {
    const cluster = await startRestored(1, ['--bump-revision', '1000', '--mark-compacted']);
    const revision = (expected.hashes[0]?.[2] as number) + 1000;
    const all = await cluster.etcdctl([...ROOT, 'get', '', '--from-key', '-w', 'json']);
    expect(JSON.parse(all.stdout)).toMatchObject({ header: { revision }, kvs: expected.kvs });
    const old = await cluster.etcdctl([...ROOT, 'get', 'last', '--rev', `${revision - 1}`]);
    expect(old.stderr).toContain('compacted');
  });
});
