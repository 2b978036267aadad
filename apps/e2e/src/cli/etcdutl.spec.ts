/**
 * Runs etcdutl's file operations with conclavectl on etcd and Conclave files. Also covers the
 * behavior of conclavectl when it is invoked as etcdctl or etcdutl.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { type MemberSlot, TestCluster, etcdctl } from '../testing/cluster/cluster.js';
import { type CommandResult, bundle, healthy, run, runApp } from '../testing/process.js';
import { StockEtcd } from '../testing/etcd/stock-etcd.js';

const conclavectl = (...args: string[]): Promise<CommandResult> =>
  runApp('cli', args, { timeoutMs: 60_000 });

async function hashAt(endpoint: string, revision = 0): Promise<string> {
  const { stdout } = await conclavectl(
    'endpoint',
    'hashkv',
    '--rev',
    String(revision),
    '-w',
    'json',
    '--endpoints',
    endpoint,
  );
  return /"hash":(\d+)/.exec(stdout)?.[1] ?? `no hash: ${stdout}`;
}

/** Writes versions and deletions around a compaction, and returns the latest revision. */
async function write(endpoint: string): Promise<number> {
  for (let i = 0; i < 12; i++) await etcdctl(endpoint, ['put', `k${i % 5}`, `v${i}`.repeat(500)]);
  await etcdctl(endpoint, ['del', 'k1']);
  await etcdctl(endpoint, ['compaction', '9']);
  await etcdctl(endpoint, ['put', 'k6', 'last']);
  return 15;
}

describe('etcd files', () => {
  let etcd: StockEtcd;
  beforeAll(async () => (etcd = await StockEtcd.start()));
  afterAll(() => etcd?.remove());

  it('hashkv of a snapshot matches the endpoint at each retained revision', async () => {
    const newest = await write(etcd.endpoints);
    const file = join(etcd.directory, 'snapshot.db');
    await etcd.etcdctl('snapshot', 'save', file);
    for (const revision of [0, 10, 12, newest]) {
      const hash = await hashAt(etcd.endpoints, revision);
      const reported = `${hash}, ${revision === 0 ? newest : revision}, 9\n`;
      const found = await conclavectl('hashkv', file, '--rev', String(revision));
      expect(found).toEqual({ code: 0, stdout: reported, stderr: '' });
    }
    expect(await conclavectl('hashkv', file, '--rev', '8')).toMatchObject({
      code: 1,
      stdout: '',
      stderr: 'Error: mvcc: required revision has been compacted\n',
    });
  });

  it('defrag --data-dir shrinks the database, and etcd restarts with the same state', async () => {
    const [member] = etcd.members;
    const dataDir = member?.dataDir ?? '';
    const running = await conclavectl('defrag', '--data-dir', dataDir);
    expect(running).toMatchObject({ code: 1, stdout: '' });
    expect(running.stderr).toContain('is in use by a running etcd');
    const before = await hashAt(etcd.endpoints);
    await etcd.stop();
    const file = join(dataDir, 'member/snap/db');
    const size = fs.statSync(file).size;
    expect(await conclavectl('defrag', '--data-dir', dataDir)).toMatchObject({
      code: 0,
      stdout: '',
    });
    expect(fs.statSync(file).size).toBeLessThan(size);
    await etcd.start();
    expect(await hashAt(etcd.endpoints)).toBe(before);
    await etcd.etcdctl('put', 'more', '1');
    expect((await etcd.etcdctl('get', 'more')).stdout).toBe('more\n1\n');
  });
});

describe('a Conclave cluster', () => {
  let cluster: TestCluster;
  beforeAll(async () => (cluster = await TestCluster.start({ members: 1 })));
  afterAll(() => cluster?.stop());

  it('a backup is restored with a separate WAL directory, and a member starts on it', async () => {
    await write(cluster.endpoints);
    const hash = await hashAt(cluster.endpoints);
    const file = join(cluster.directory, 'backup.db');
    await conclavectl('snapshot', 'save', file, '--endpoints', cluster.endpoints);
    expect((await conclavectl('hashkv', file)).stdout).toBe(`${hash}, 15, 9\n`);
    const walDir = join(cluster.directory, 'wal');
    const other = await TestCluster.start({
      members: 1,
      before: async ({ members: [member] }) => {
        const { name, dataDir, peerUrl } = member as MemberSlot;
        const flags = ['--data-dir', dataDir, '--name', name, '--wal-dir', walDir];
        const urls = ['--initial-cluster', `${name}=${peerUrl}`];
        const made = await conclavectl(
          'snapshot',
          'restore',
          file,
          ...flags,
          ...urls,
          `--initial-advertise-peer-urls=${peerUrl}`,
        );
        expect(made).toMatchObject({
          code: 0,
          stderr: '',
        });
        expect(fs.readdirSync(walDir)).toContain('mark');
      },
    });
    try {
      expect(await hashAt(other.endpoints)).toBe(hash);
      const taken = await conclavectl('snapshot', 'restore', file, '--wal-dir', walDir);
      expect(taken).toMatchObject({ code: 1, stdout: '' });
      expect(taken.stderr).toContain(`wal-dir "${walDir}" exists`);
    } finally {
      await other.stop();
    }
  });

  it('invoked as etcdctl, also through a symbolic link, it adds a voter without waiting', async () => {
    const link = join(cluster.directory, 'etcdctl');
    fs.symlinkSync(bundle('cli'), link);
    const linked = await run(process.execPath, [link, 'version']);
    expect(linked.stdout).toMatch(/^etcdctl version: 3\.\d+\.\d+\nAPI version: 3\.\d+\n$/);
    expect(await conclavectl('etcdctl', 'version')).toEqual(linked);
    const member = await cluster.newMember('m2');
    const urls = ['--peer-urls', member.peerUrl, '--endpoints', cluster.endpoints];
    const added = await conclavectl('etcdctl', 'member', 'add', 'm2', ...urls);
    expect(added).toMatchObject({ code: 0, stderr: '' });
    expect(added.stdout).toMatch(
      /^Member +[\da-f]+ added to cluster +[\da-f]+\n\nETCD_NAME="m2"\n/,
    );
    cluster.startMember(member, ['--initial-cluster-state', 'existing']);
    await healthy(member);
  });
});
