/** What members with `--backup-url` write to the archive. The simulator covers the races. */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  type TimelineCatalog,
  buildCatalog,
  parseAll,
  parseTimeline,
  timelinePrefix,
} from '@conclave/archive';
import { openObjectStore, readObject } from '@conclave/backup/store';
import { RawClient } from '../testing/clients/raw-client.js';
import { type ClusterOptions, type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { archived, metric, untilState } from '../testing/cluster/continuous-backup.js';
import { putOf } from '../testing/cluster/steady-client.js';
import { httpGet, runApp, until } from '../testing/process.js';

const WAIT_MS = 90_000;
const cleanups: (() => Promise<void> | void)[] = [];
let directory: string;
let fileUrl: string;

beforeEach(() => {
  directory = fs.mkdtempSync(join(tmpdir(), 'uploading-'));
  fileUrl = `file://${directory}/archive`;
  fs.mkdirSync(join(directory, 'archive'));
});

afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
  fs.rmSync(directory, { recursive: true, force: true });
});

async function start(url: string, options: Partial<ClusterOptions> = {}): Promise<TestCluster> {
  const flags = ['--backup-url', url, ...(options.flags ?? [])];
  const cluster = await TestCluster.start({ members: 1, ...options, flags });
  cleanups.push(() => cluster.stop());
  return cluster;
}

const first = ({ members }: TestCluster): MemberSlot => members[0] as MemberSlot;

/** Returns the revision of the write. */
async function put({ clientUrl }: MemberSlot): Promise<number> {
  const client = new RawClient(clientUrl);
  const { header } = await client.put(putOf('k', 'v')).finally(() => client.close());
  return header?.revision ?? 0;
}

async function names(url: string, prefix = ''): Promise<string[]> {
  const store = openObjectStore(url);
  const objects = await store.list(prefix).finally(() => store.close());
  return objects.map(({ name }) => name);
}

async function catalogs(url: string): Promise<TimelineCatalog[]> {
  const all = await names(url);
  return parseAll(all, parseTimeline).map((timeline) => {
    const own = all.filter((name) => name.startsWith(timelinePrefix(timeline)));
    return buildCatalog(timeline, own);
  });
}

async function expectCli(args: readonly string[]): Promise<void> {
  expect(await runApp('cli', args, { timeoutMs: WAIT_MS })).toMatchObject({ code: 0 });
}

async function restart(cluster: TestCluster, flags: readonly string[] = []): Promise<void> {
  cluster.startMember(first(cluster), flags);
  await cluster.ready(WAIT_MS);
}

test('logins and keepalives upload nothing, and the archive holds no password or token', async () => {
  const cluster = await start(fileUrl, { flags: ['--bcrypt-cost=4'] });
  await archived(cluster, 1);
  const password = 'correct-horse-battery';
  for (const args of [`user add root:${password}`, 'user grant-role root root', 'auth enable']) {
    expect(await cluster.etcdctl(args.split(' '))).toMatchObject({ code: 0 });
  }
  const asRoot = async (...args: string[]): Promise<string> => {
    const result = await cluster.etcdctl(['--user', `root:${password}`, ...args]);
    expect(result).toMatchObject({ code: 0 });
    return result.stdout;
  };
  const lease = (await asRoot('lease', 'grant', '3600')).split(' ')[1] as string;
  await asRoot('put', 'a', 'visible-value');
  await archived(cluster, 2);
  const before = await names(fileUrl);
  const login = await fetch(`${first(cluster).clientUrl}/v3/auth/authenticate`, {
    method: 'POST',
    body: JSON.stringify({ name: 'root', password }),
  });
  const [token] = ((await login.json()) as { token: string }).token.split('.');
  await asRoot('lease', 'keep-alive', '--once', lease);
  // A shutdown uploads everything that is pending.
  await first(cluster).process.stop('SIGTERM');
  expect(await names(fileUrl)).toEqual(before);

  await restart(cluster);
  await asRoot('put', 'a', 'later');
  await archived(cluster, 3);
  const store = openObjectStore(fileUrl);
  const objects = await Promise.all((await names(fileUrl)).map((n) => readObject(store, n, null)));
  const text = Buffer.concat(objects).toString('latin1');
  const isArchived = (secret = ''): boolean => text.includes(secret);
  expect(['visible-value', password, token].map(isArchived)).toEqual([true, false, false]);
  await expectCli(['backup', 'verify', '--from', fileUrl]);
});

test('a shutdown uploads the last changes', async () => {
  const cluster = await start(fileUrl);
  await archived(cluster, 1);
  await put(first(cluster));
  const revision = await put(first(cluster));
  const { process: member } = first(cluster);
  await member.stop('SIGTERM');
  // On an overloaded machine, the member may give up and report that.
  const isReported = member.output.includes('shutting down before all changes were backed up');
  const last = (await catalogs(fileUrl))[0]?.ranges.at(-1)?.last.revision;
  expect([revision, 'reported']).toContain(isReported ? 'reported' : last);
});

test('a new cluster with the same flags and cluster ID is refused, and keeps serving', async () => {
  const cluster = await start(fileUrl);
  await archived(cluster, await put(first(cluster)));
  await first(cluster).process.stop('SIGKILL');
  const before = await names(fileUrl);
  fs.rmSync(first(cluster).dataDir, { recursive: true });
  await restart(cluster, ['--backup-url', '']);
  await first(cluster).process.stop('SIGKILL');
  await restart(cluster);
  await put(first(cluster));
  await untilState(cluster, 'refused');
  const isLogged = () => first(cluster).process.output.includes('belongs to a different cluster');
  await until('the refusal is logged', isLogged, WAIT_MS);
  expect(await names(fileUrl)).toEqual(before);
});

test('a restore, a forced new cluster and an older disk each start a new timeline', async () => {
  const cluster = await start(fileUrl);
  const member = first(cluster);
  const { name, dataDir, peerUrl } = member;
  const [snapshot, image] = [join(directory, 'saved.db'), join(directory, 'image')];
  const writeAndStop = async (): Promise<void> => {
    await archived(cluster, await put(member));
    await member.process.stop('SIGKILL');
  };
  await archived(cluster, 1);
  await expectCli(['--endpoints', cluster.endpoints, 'snapshot', 'save', snapshot]);
  await writeAndStop();
  const [original] = await catalogs(fileUrl);

  fs.rmSync(dataDir, { recursive: true });
  await expectCli([
    'snapshot',
    'restore',
    snapshot,
    '--data-dir',
    dataDir,
    '--name',
    name,
    `--initial-cluster=${name}=${peerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
  ]);
  await restart(cluster);
  await writeAndStop();

  await restart(cluster, ['--force-new-cluster']);
  await writeAndStop();
  // The restore superseded its parent, and the forced member had all writes.
  await expectCli(['backup', 'verify', '--latest', '--from', fileUrl]);

  // Both runs from this image use the same term, and write at the same index.
  fs.cpSync(dataDir, image, { recursive: true });
  await restart(cluster);
  await writeAndStop();
  fs.rmSync(dataDir, { recursive: true });
  fs.renameSync(image, dataDir);
  await restart(cluster, ['--backup-url', '']);
  for (let i = 0; i < 3; i++) await put(member);
  await member.process.stop('SIGKILL');
  await restart(cluster);
  await until('the abandoned timeline is reported', async () =>
    (await httpGet(`${member.clientUrl}/metrics`)).body.includes('_conflicting_timelines 1\n'),
  );
  await writeAndStop();

  const all = await catalogs(fileUrl);
  expect(all[0]).toEqual(original);
  expect(all.map(({ timeline }) => timeline.parentId)).toEqual([
    null,
    ...all.slice(0, 3).map(({ timeline }) => timeline.id),
  ]);
  const verify = (...flags: string[]) =>
    runApp('cli', ['backup', 'verify', '--from', fileUrl, ...flags], { timeoutMs: WAIT_MS });
  expect(await verify()).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('a restore needs --timeline'),
  });
  expect(await verify('--latest')).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/^conclavectl: a restore of the latest point would fail: .*\n$/),
  });
});

test('a forced survivor reports the writes of the backup that it lacks', async () => {
  const cluster = await start(fileUrl);
  const member = first(cluster);
  const image = join(directory, 'image');
  await archived(cluster, await put(member));
  await member.process.stop('SIGKILL');
  fs.cpSync(member.dataDir, image, { recursive: true });
  await restart(cluster);
  await archived(cluster, await put(member));
  await member.process.stop('SIGKILL');
  fs.rmSync(member.dataDir, { recursive: true });
  fs.renameSync(image, member.dataDir);
  await restart(cluster, ['--force-new-cluster', '--backup-url', '']);
  await member.process.stop('SIGTERM');
  await restart(cluster);
  const isReported = async () =>
    (await metric(cluster, 'conclave_archive_conflicting_timelines')) === 1;
  await until('the abandoned writes are reported', isReported, WAIT_MS);
  expect(member.process.output).toContain('an earlier backup timeline may hold writes');

  await archived(cluster, await put(member));
  await member.process.stop('SIGKILL');
  const cli = (...args: string[]) =>
    runApp('cli', [...args, '--from', fileUrl], { timeoutMs: WAIT_MS });
  const sources = ['--endpoints', member.clientUrl, '--data-dir', member.dataDir];
  expect((await cli('doctor', ...sources)).stdout).toMatch(
    /timeline 2 of the backup: [^]*timeline 1 of the backup: /,
  );
  const expire = (timeline: string) => cli('backup', 'expire', '--yes', '--timeline', timeline);
  expect((await expire('2')).stderr).toContain('its cluster may be running');
  expect(await expire('1')).toMatchObject({ code: 0 });
});

test('retention deletes old objects, and the last point stays restorable', async () => {
  const flags = ['--backup-interval', '1s', '--backup-max-age', '1s', '--backup-min-count', '1'];
  const cluster = await start(fileUrl, { flags });
  await archived(cluster, 1);
  const revision = await put(first(cluster));
  const isExpired = async (): Promise<boolean> => {
    const [catalog] = await catalogs(fileUrl);
    const oldest = catalog?.fullBackups[0];
    if (catalog === undefined || oldest?.revision !== revision) return false;
    const parts = await names(fileUrl, timelinePrefix(catalog.timeline, 'parts'));
    return parts.length === 1 && catalog.segments.every(({ index }) => index > oldest.index);
  };
  await until('nothing before the last full backup remains', isExpired, WAIT_MS);
  await expectCli(['backup', 'verify', '--from', fileUrl]);
});
