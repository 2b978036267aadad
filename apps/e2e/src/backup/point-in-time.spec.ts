/** `conclavectl backup` and `--restore-from`, on the archive of a real cluster in a directory. */
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { assertDefined } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { RawClient } from '../testing/clients/raw-client.js';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { archived, markAsNew } from '../testing/cluster/continuous-backup.js';
import { hashesAt } from '../testing/cluster/load.js';
import { putOf } from '../testing/cluster/steady-client.js';
import { ROOT, addUsers, observeState, writeSampleState } from '../testing/etcd/sample-state.js';
import { StockEtcd } from '../testing/etcd/stock-etcd.js';
import { type CommandResult, runApp, startApp, until } from '../testing/process.js';
import { ETCD_RELEASES } from '../testing/etcd/releases.js';

const SEED = testSeed(process.env);
const WAIT_MS = 90_000;
const directory = fs.mkdtempSync(join(tmpdir(), 'point-in-time-'));
const original = join(directory, 'archive');
const keyFile = join(directory, 'backup.key');
const KEY = ['--backup-key-file', keyFile];
const cleanups: (() => Promise<void>)[] = [];

/** The state before a prefix was deleted by mistake, and the revision of that deletion. */
let before: { revision: number; time: string; state: unknown };
let deletion: number;

function backup(args: readonly string[], archive = original): Promise<CommandResult> {
  const all = ['backup', ...args, '--from', `file://${archive}`, ...KEY];
  return runApp('cli', all, { timeoutMs: WAIT_MS });
}

async function json(result: Promise<CommandResult>) {
  const { code, stdout, stderr } = await result;
  expect([code, stderr]).toEqual([0, '']);
  return JSON.parse(stdout);
}

async function start(...options: Parameters<typeof TestCluster.start>): Promise<TestCluster> {
  const cluster = await TestCluster.start(...options);
  cleanups.push(() => cluster.stop());
  return cluster;
}

function copyArchive(name: string): string {
  fs.cpSync(original, join(directory, name), { recursive: true });
  return join(directory, name);
}

function lastSegment(archive: string): string {
  const names = fs.readdirSync(archive, { recursive: true }) as string[];
  return names
    .filter((name) => /changes\/.*-/.test(name))
    .sort()
    .at(-1) as string;
}

beforeAll(async () => {
  fs.mkdirSync(original);
  fs.writeFileSync(keyFile, randomBytes(32).toString('base64'));
  const cluster = await start({
    members: 1,
    flags: ['--backup-url', `file://${original}`, ...KEY, '--bcrypt-cost=4'],
  });
  await archived(cluster, 1);
  await writeSampleState(cluster.endpoints, 200, SEED);
  await addUsers(cluster.endpoints);
  const revisionOf = async (...args: string[]): Promise<number> =>
    (await json(cluster.etcdctl([...ROOT, ...args, '-w', 'json']))).header.revision;
  const revision = await revisionOf('put', 'key-last', 'value');
  const state = await observeState(cluster.endpoints, ROOT);
  await archived(cluster, revision);
  before = { revision, state, time: new Date().toISOString() };
  deletion = await revisionOf('del', '--prefix', 'key-');
  await archived(cluster, deletion);
  await cluster.stop();
});

afterEach(() => Promise.all(cleanups.splice(0).map((cleanup) => cleanup())));

describe(`conclavectl backup (SEED=${SEED})`, () => {
  test('lists and verifies the restorable range', async () => {
    const listed = await json(backup(['list', '-w', 'json']));
    const ranges = [{ first: { revision: 1 }, last: { revision: deletion } }];
    expect(listed).toMatchObject({ problems: [], timelines: [{ timeline: 1, ranges }] });
    const { code, stdout } = await backup(['verify']);
    expect(code).toBe(0);
    expect(stdout).toMatch(new RegExp(`\\| +${deletion} \\|[^]*verified`));
  });

  test('restores a member with the keys, leases, users and roles of a point in time', async () => {
    const restore = async ({ members }: TestCluster): Promise<void> => {
      const { name, dataDir, peerUrl } = members[0] as MemberSlot;
      const args = [
        'restore',
        '--to-time',
        before.time,
        '--data-dir',
        dataDir,
        '--name',
        name,
        '-w',
        'json',
        `--initial-cluster=${name}=${peerUrl}`,
        `--initial-advertise-peer-urls=${peerUrl}`,
      ];
      expect(await json(backup(args))).toMatchObject({ timeline: 1, revision: before.revision });
    };
    const cluster = await start({ members: 1, before: restore });
    expect(await observeState(cluster.endpoints, ROOT)).toEqual(before.state);
  });

  test.each(ETCD_RELEASES)('writes a snapshot that etcd $name restores', async (release) => {
    const file = join(directory, 'point.db');
    const args = [
      'restore',
      '--to-revision',
      `${before.revision}`,
      '--snapshot',
      file,
      '-w',
      'json',
    ];
    await json(backup(args));
    const etcd = await StockEtcd.start(1, [], release);
    cleanups.push(() => etcd.remove());
    await etcd.restore(file);
    expect(await observeState(etcd.endpoints, ROOT)).toEqual(before.state);
  });

  test('a cluster that etcd restored from a snapshot of the archive continues it', async () => {
    const archive = copyArchive('continued');
    const file = join(directory, 'continued.db');
    await json(backup(['restore', '--snapshot', file, '-w', 'json']));
    const etcd = await StockEtcd.start(1);
    cleanups.push(() => etcd.remove());
    const restore = async ({ members }: TestCluster): Promise<void> => {
      const { name, dataDir, peerUrl } = members[0] as MemberSlot;
      const flags = [
        `--initial-cluster=${name}=${peerUrl}`,
        `--initial-advertise-peer-urls=${peerUrl}`,
      ];
      await etcd.snapshotCommand('restore', file, '--data-dir', dataDir, '--name', name, ...flags);
    };
    const flags = ['--backup-url', `file://${archive}`, ...KEY];
    await archived(await start({ members: 1, flags, before: restore }), deletion);
    const { timelines } = await json(backup(['list', '-w', 'json'], archive));
    expect(timelines).toMatchObject([{ timeline: 1 }, { timeline: 2, parent: 1 }]);
  });

  test('names a truncated object and the last restorable point, and creates nothing', async () => {
    const archive = copyArchive('truncated');
    const object = lastSegment(archive);
    fs.truncateSync(join(archive, object), 40);
    const dataDir = join(directory, 'absent', 'data');
    const result = await backup(['restore', '--data-dir', dataDir, '-w', 'json'], archive);
    expect(result).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(`${object}" is truncated`),
    });
    const { lastRestorable, ...error } = JSON.parse(result.stdout);
    expect(error).toMatchObject({ object, code: 'truncated' });
    expect(lastRestorable.revision).toBeGreaterThanOrEqual(before.revision);
    expect(fs.existsSync(join(directory, 'absent'))).toBe(false);
    expect((await backup(['verify'], archive)).code).toBe(1);
  });

  test('leaves nothing behind when it is interrupted', async () => {
    // Opening a named pipe blocks until it has a writer, which stalls the restore.
    const archive = copyArchive('stalled');
    const pipe = join(archive, lastSegment(archive));
    fs.rmSync(pipe);
    expect(spawnSync('mkfifo', [pipe]).status).toBe(0);
    const dataDir = join(directory, 'interrupted');
    const args = [
      'backup',
      'restore',
      '--from',
      `file://${archive}`,
      ...KEY,
      '--data-dir',
      dataDir,
    ];
    const restore = startApp('cli', args);
    cleanups.push(async () => void (await restore.stop()));
    await until('the restore starts', () => fs.existsSync(join(dataDir, 'restoring')), WAIT_MS);
    restore.kill('SIGINT');
    await until('the restore stops', () => restore.output.includes('interrupted'), WAIT_MS);
    expect(fs.existsSync(dataDir)).toBe(false);
    const writer = fs.openSync(pipe, 'r+');
    expect((await restore.ended).code).toBe(130);
    fs.closeSync(writer);
  });
});

describe('conclave-node --restore-from', () => {
  test('restores one point on all members, and a wiped member rejoins instead', async () => {
    const archive = join(directory, 'reused');
    fs.mkdirSync(archive);
    const url = `file://${archive}`;
    const flags = ['--backup-url', url, '--restore-from', url, '--restore-bump-revision', '1000'];
    const write = async (cluster: TestCluster, key: string): Promise<number> => {
      const client = new RawClient((cluster.members[0] as MemberSlot).clientUrl);
      let revision = 0;
      const put = async (): Promise<boolean> => {
        revision = (await client.put(putOf(key, 'value')).catch(() => null))?.header?.revision ?? 0;
        return revision > 0;
      };
      await until('a write succeeds', put, WAIT_MS).finally(() => client.close());
      await archived(cluster, revision);
      return revision;
    };
    await markAsNew(url);
    const first = await start({ members: 1, flags });
    const lost = await write(first, 'old');
    await first.stop();

    const second = await start({ members: 3, flags: [...flags, '--auto-join'] });
    for (const { process } of second.members)
      expect(process.output).toContain('restored from a backup');
    const revision = await write(second, 'new');
    expect(revision).toBeGreaterThan(lost + 1_000);

    const wiped = assertDefined(second.members[2], 'a third member');
    await wiped.process.stop();
    fs.rmSync(wiped.dataDir, { recursive: true });
    second.startMember(wiped);
    await second.ready(WAIT_MS);
    expect(wiped.process.output).not.toContain('restoring from a backup');
    const clients = second.members.map(({ clientUrl }) => new RawClient(clientUrl));
    cleanups.push(async () => clients.forEach((client) => client.close()));
    expect(new Set(await hashesAt(clients, revision, WAIT_MS)).size).toBe(1);
    const { kvs } = await (clients[2] as RawClient).range({
      ...putOf('old', ''),
      serializable: true,
    });
    expect(kvs).toHaveLength(1);

    const { timelines } = await json(
      runApp('cli', ['backup', 'list', '--from', url, '-w', 'json']),
    );
    expect(timelines).toMatchObject([
      { timeline: 1, ranges: [{ last: { revision: lost } }] },
      { timeline: 2, parent: 1 },
    ]);
  });

  test('restores a revision, but not a second time without a confirmation', async () => {
    const url = `file://${copyArchive('revision')}`;
    const target = ['--restore-to-revision', `${before.revision}`];
    const flags = ['--backup-url', url, '--restore-from', url, ...target, ...KEY];
    const cluster = await start({ members: 1, flags });
    expect(await observeState(cluster.endpoints, ROOT)).toEqual(before.state);
    const { header } = await json(
      cluster.etcdctl([...ROOT, 'put', 'first', 'write', '-w', 'json']),
    );
    await archived(cluster, header.revision);
    await cluster.stop();
    await expect(start({ members: 1, flags })).rejects.toThrow('--restore-timeline 2-of-2');
    // The revision just before the first write is the end of the gap.
    const undo = [
      '--to-revision',
      `${header.revision - 1}`,
      '--snapshot',
      join(directory, 'undone.db'),
    ];
    const restored = backup(['restore', ...undo, '-w', 'json'], join(directory, 'revision'));
    expect(await json(restored)).toMatchObject({ timeline: 2, revision: before.revision });
  });

  test.each([
    ['there is no backup at', 1, join(directory, 'typo')],
    ['is encrypted; specify its key with --backup-key-file', 1, original],
  ])('fails to start with "%s"', async (message, members, archive) => {
    const failed = TestCluster.start({ members, flags: ['--restore-from', `file://${archive}`] });
    await expect(failed).rejects.toThrow(message);
  });
});
