/** Members that start without their data, while the continuous backup holds it. */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@conclave/sdk';
import { requiring } from '@conclave/testkit/prerequisites';
import { AUTO_JOIN, logged, wipe } from '../testing/cluster/auto-join.js';
import { type MemberSlot, TestCluster, memberAddressFlags } from '../testing/cluster/cluster.js';
import { archived, markAsNew } from '../testing/cluster/continuous-backup.js';
import { runApp } from '../testing/process.js';

const WAIT_MS = 90_000;
const EXISTS = 'holds the backup of an existing cluster';

let archive: string;
let url: string;
let cluster: TestCluster;

beforeEach(() => {
  archive = fs.mkdtempSync(join(tmpdir(), 'lost-volumes-'));
  url = `file://${archive}`;
});

afterEach(async () => {
  await cluster?.stop();
  fs.rmSync(archive, { recursive: true, force: true });
});

function withClient<T>(use: (client: Client) => Promise<T>): Promise<T> {
  const client = new Client({ endpoints: cluster.endpoints, timeoutMs: WAIT_MS });
  return use(client).finally(() => client.close());
}

async function putAndArchive(key: string): Promise<void> {
  await archived(cluster, (await withClient(({ kv }) => kv.put(key, 'value'))).revision);
}

const has = (key: string): Promise<boolean> =>
  withClient(async ({ kv }) => (await kv.get(key)) !== null);

async function restart(flags: readonly string[] = []): Promise<void> {
  await Promise.all(cluster.members.map(({ process }) => process.stop('SIGKILL')));
  for (const member of cluster.members) cluster.startMember(member, flags);
}

test('members with --auto-join wait beside their backup, and restore it on request', async () => {
  cluster = await TestCluster.start({ members: 2, flags: [...AUTO_JOIN, '--backup-url', url] });
  await putAndArchive('key');
  await Promise.all(cluster.members.map(wipe));
  await restart();
  for (const member of cluster.members) await logged(member, EXISTS);

  await restart(['--restore-from', url]);
  await cluster.ready(WAIT_MS);
  expect(await has('key')).toBe(true);
});

test('a member without --auto-join starts empty only beside an unused, reachable location', async () => {
  cluster = await TestCluster.start({ members: 1, flags: ['--backup-url', url] });
  const [member] = cluster.members as [MemberSlot];
  await putAndArchive('key');
  await wipe(member);
  await restart();
  expect(await member.process.ended).toMatchObject({ code: 1 });
  expect(member.process.output).toContain(EXISTS);

  const unmounted = ['--backup-url', `${url}/new`];
  fs.symlinkSync(join(cluster.directory, 'volume'), join(archive, 'new'));
  await restart(unmounted);
  await logged(member, 'mount the disk');
  fs.mkdirSync(join(cluster.directory, 'volume'));
  await cluster.ready(WAIT_MS);
  expect(await has('key')).toBe(false);
});

test('a restore follows the volume that returned, and asks if both timelines have writes', async () => {
  const flags = ['--backup-url', url, '--restore-from', url];
  await markAsNew(url);
  cluster = await TestCluster.start({ members: 1, flags });
  const [member] = cluster.members as [MemberSlot];
  /** Replaces the data directory with the named one, or with an empty one. */
  const mount = async (name: string, unmountAs: string): Promise<void> => {
    await member.process.stop('SIGKILL');
    fs.renameSync(member.dataDir, join(cluster.directory, unmountAs));
    if (name !== '') fs.renameSync(join(cluster.directory, name), member.dataDir);
    cluster.startMember(member);
  };
  await putAndArchive('first');
  await mount('', 'original');
  await archived(cluster, 2);
  await mount('original', 'second');
  await logged(member, 'the backup has a newer timeline than this cluster');
  expect(fs.readdirSync(archive, { recursive: true })).toContainEqual(
    expect.stringMatching(/^000001-\w+\/overlaps\/\w+$/),
  );
  await putAndArchive('later');

  await mount('', 'original');
  await cluster.ready(WAIT_MS);
  expect(await has('later')).toBe(true);
  await putAndArchive('third');
  await mount('original', 'third');
  await cluster.ready(WAIT_MS);
  await putAndArchive('last');

  await mount('', 'original');
  await logged(member, '--restore-timeline 1-of-3 or --restore-timeline 3-of-3');
  member.flags = ['--restore-timeline', '1-of-3'];
  await restart();
  await cluster.ready(WAIT_MS);
  expect([await has('last'), await has('third')]).toEqual([true, false]);

  await putAndArchive('chosen');
  await mount('', 'fourth');
  await cluster.ready(WAIT_MS);
  expect(await has('chosen')).toBe(true);
});

test.each([[AUTO_JOIN], [[]]])(
  'with --restore-from, no empty cluster starts without the backup volume (%j)',
  async (more) => {
    const [volume, aside] = [join(archive, 'volume'), join(archive, 'aside')];
    const location = `${url}/volume/backups/prod`;
    const flags = [...more, '--backup-url', location, '--restore-from', `${location}/`];
    await markAsNew(location);
    cluster = await TestCluster.start({ members: 1, flags });
    const [member] = cluster.members as [MemberSlot];
    await putAndArchive('key');
    await expect(markAsNew(location)).rejects.toThrow('already has a backup');
    await wipe(member);
    fs.renameSync(volume, aside);
    await restart();
    await logged(member, `conclavectl backup init --from ${location}/`);

    fs.renameSync(aside, volume);
    if (more.length === 0) {
      expect(await member.process.ended).toMatchObject({ code: 1 });
      await restart();
    }
    await cluster.ready(WAIT_MS);
    expect(await has('key')).toBe(true);
  },
);

test('waiting members start once the location is marked, and use the mark up', async () => {
  const flags = [...AUTO_JOIN, '--backup-url', url, '--restore-from', url];
  await markAsNew(url);
  cluster = await TestCluster.start({ members: 2, flags });
  await Promise.all(cluster.members.map(wipe));
  // This leaves the location as a cluster does that is lost before its first upload.
  for (const name of fs.readdirSync(archive).filter((one) => one !== 'first-start.json'))
    fs.rmSync(join(archive, name), { recursive: true });
  await restart();
  for (const member of cluster.members) await logged(member, 'conclavectl backup init');

  await markAsNew(url);
  await cluster.ready(WAIT_MS);
});

requiring(
  test,
  'root',
  process.getuid?.() === 0,
)("root's mark belongs to the owner of the directory, who runs the members", async () => {
  const owner = { uid: 54_321, gid: 54_322 };
  // The test run's own temporary directory may be private to root.
  const volume = fs.mkdtempSync('/tmp/backup-volume-');
  try {
    fs.chownSync(volume, owner.uid, owner.gid);
    await markAsNew(`file://${volume}/prod`);
    for (const name of ['prod', 'prod/.tmp', 'prod/first-start.json'])
      expect({ name, ...fs.statSync(join(volume, name)) }).toMatchObject({ name, ...owner });
  } finally {
    fs.rmSync(volume, { recursive: true });
  }
});

test('a cluster without --restore-from uses the mark up too', async () => {
  await markAsNew(url);
  cluster = await TestCluster.start({ members: 1, flags: ['--backup-url', url] });
  expect(fs.readdirSync(archive)).not.toContain('first-start.json');
});

test('after an empty start, a restore is refused until the member stops, and can then be repeated', async () => {
  const [location, aside] = [join(archive, 'prod'), join(archive, 'aside')];
  const flags = [...AUTO_JOIN, '--backup-url', `file://${location}`];
  cluster = await TestCluster.start({ members: 1, flags });
  const [member] = cluster.members as [MemberSlot];
  const restore = (...args: string[]): ReturnType<typeof runApp> =>
    runApp('cli', ['recover', 'restore', ...args, '--', ...memberAddressFlags(member), ...flags]);
  await putAndArchive('key');
  await wipe(member);
  fs.renameSync(location, aside);
  await restart();
  await cluster.ready(WAIT_MS);
  await putAndArchive('other');
  fs.renameSync(location, join(archive, 'empty'));
  fs.renameSync(aside, location);
  const stderr = expect.stringContaining('was not restored from it');
  expect(await restore()).toMatchObject({ code: 1, stderr });

  await member.process.stop('SIGTERM');
  expect(await restore('--accept', 'lost-writes')).toMatchObject({ code: 0 });
  await restart();
  await cluster.ready(WAIT_MS);
  expect(await has('key')).toBe(true);
  const stdout = expect.stringContaining('was not compared');
  expect(await restore()).toMatchObject({ code: 0, stdout });
  fs.writeFileSync(join(location, 'archive'), 'damaged');
  expect(await restore()).toMatchObject({ code: 0, stdout });
});

test('a restart just after a restore drill starts no recovery', async () => {
  cluster = await TestCluster.start({ members: 1, flags: ['--backup-url', url] });
  const [member] = cluster.members as [MemberSlot];
  await putAndArchive('key');
  const drill = await TestCluster.start({
    members: 1,
    flags: ['--backup-url', url, '--restore-from', url],
  });
  try {
    await logged(drill.members[0] as MemberSlot, 'uploaded full backup');
  } finally {
    await drill.stop();
  }
  await member.process.stop('SIGTERM');
  await restart();
  await logged(member, 'the backup has a newer timeline than this cluster');
  expect(member.process.output).not.toContain('has returned to older data');
});

test('doctor reports a restore that did not take place, but not --restore-from alone', async () => {
  cluster = await TestCluster.start({ members: 1, flags: ['--backup-url', url] });
  await putAndArchive('key');
  const [member] = cluster.members as [MemberSlot];
  const findingsWith = async (...flags: string[]): Promise<string> => {
    await restart(['--restore-from', url, ...flags]);
    await cluster.ready(WAIT_MS);
    return (await runApp('cli', ['doctor', '--endpoints', member.clientUrl])).stdout;
  };
  expect(await findingsWith('--restore-to-revision', '1')).toContain('warning restore-skipped');
  expect(await findingsWith()).not.toContain('restore-skipped');
});
