/** Restores a backup with a revision gap, and follows the gap into other backups and back to etcd. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { type MemberSlot, TestCluster, etcdctl } from '../testing/cluster/cluster.js';
import { StockEtcd } from '../testing/etcd/stock-etcd.js';
import { type CommandResult, runApp } from '../testing/process.js';

jest.setTimeout(200_000);

const COMPACTED = 'required revision has been compacted';

let cluster: TestCluster;
let etcd: StockEtcd;

beforeAll(async () => {
  [cluster, etcd] = await Promise.all([TestCluster.start({ members: 1 }), StockEtcd.start()]);
});

afterAll(async () => {
  await Promise.all([cluster?.stop(), etcd?.remove()]);
});

async function cli(...args: string[]): Promise<CommandResult> {
  const result = await runApp('cli', args, { timeoutMs: 90_000 });
  expect(result).toMatchObject({ code: 0 });
  return result;
}

async function save(name: string): Promise<string> {
  const file = join(cluster.directory, name);
  await cli('snapshot', 'save', file, '--endpoints', cluster.endpoints);
  return file;
}

async function restore(file: string, ...flags: string[]): Promise<CommandResult> {
  const member = cluster.members[0] as MemberSlot;
  const { name, dataDir, peerUrl } = member;
  await member.process.stop('SIGKILL');
  rmSync(dataDir, { recursive: true });
  const identity = [`--name=${name}`, `--initial-cluster=${name}=${peerUrl}`];
  const place = [`--data-dir=${dataDir}`, `--initial-advertise-peer-urls=${peerUrl}`];
  const result = await cli('snapshot', 'restore', file, ...identity, ...place, ...flags);
  cluster.startMember(member);
  await cluster.ready();
  return result;
}

/** Returns the revision of the write. */
async function put(endpoints: string, value: string): Promise<number> {
  const { stdout } = await etcdctl(endpoints, ['put', 'k', value, '-w', 'json']);
  return (JSON.parse(stdout) as { header: { revision: number } }).header.revision;
}

async function get(endpoints: string, revision: number): Promise<string> {
  const args = ['get', 'k', '--print-value-only', `--rev=${revision}`];
  const { stdout, stderr } = await etcdctl(endpoints, args);
  return stderr.includes(COMPACTED) ? COMPACTED : stdout.trim();
}

test('no revision is reused, through repeated restores and the move back to etcd', async () => {
  const { endpoints } = cluster;
  await put(endpoints, 'old');
  await put(endpoints, 'saved');
  const original = await save('original.db');
  const lost = await put(endpoints, 'lost');

  const plain = await restore(original, '--revision-gap=off');
  expect(plain.stderr).toContain('--revision-gap=on');
  expect(await put(endpoints, 'reused')).toBe(lost);

  expect((await restore(original)).stderr).not.toContain('Warning');
  const first = await put(endpoints, 'first');
  expect(first).toBeGreaterThan(lost);
  const crossed = await save('crossed.db');

  await restore(crossed, '--revision-gap=off');
  const reads = await Promise.all([2, lost, first].map((revision) => get(endpoints, revision)));
  expect(reads).toEqual(['old', COMPACTED, 'first']);
  await etcd.restore(crossed);
  expect(await get(etcd.endpoints, lost)).toBe(COMPACTED);
  expect(await put(etcd.endpoints, 'etcd')).toBe(first + 1);

  // No write crosses this gap, so the backup has the revision, hash and history of the original.
  await restore(original);
  const uncrossed = await save('uncrossed.db');
  expect((await restore(uncrossed, '--revision-gap=off')).stdout).toBe(plain.stdout);
  await etcd.restore(uncrossed);
  const migration = ['migrate', 'switch', '--from', endpoints, '--to', etcd.endpoints];
  const { stdout, stderr } = await cli(...migration, '--keep-source-writable');
  const [, end = ''] = /keys match at revision (\d+)/.exec(stdout + stderr) ?? [];
  expect(Number(end)).toBeGreaterThan(first);
  expect(await get(endpoints, 2)).toBe('old');
  expect(await get(etcd.endpoints, first)).toBe(COMPACTED);
  expect(await put(etcd.endpoints, 'last')).toBe(Number(end) + 1);
});

test('a migration continues on a target that was restored without a gap, and refuses one with a gap', async () => {
  const { endpoints } = cluster;
  const source = await StockEtcd.start();
  try {
    await put(source.endpoints, 'saved');
    const file = join(cluster.directory, 'source.db');
    await cli('snapshot', 'save', file, '--endpoints', source.endpoints);
    const later = await put(source.endpoints, 'later');
    const migration = [
      'migrate',
      'switch',
      '--stop-writes',
      '--from',
      source.endpoints,
      '--to',
      endpoints,
    ];

    await restore(file);
    expect(await runApp('cli', migration, { timeoutMs: 90_000 })).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('--revision-gap=off'),
    });
    expect(await get(endpoints, 0)).toBe('saved');

    await restore(file, '--revision-gap=off');
    await cli(...migration);
    expect(await get(endpoints, later)).toBe('later');
  } finally {
    await source.remove();
  }
});
