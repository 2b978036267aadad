/** Recovery from a committed entry that stops every member, as the troubleshooting guide describes it. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type MemberSlot, TestCluster, etcdctl } from '../testing/cluster/cluster.js';
import { archived } from '../testing/cluster/continuous-backup.js';
import { EXISTING, address, changeMembership } from '../testing/cluster/membership.js';
import { bundleFailpoints, healthy, runApp, until } from '../testing/process.js';

const WAIT_MS = 60_000;
const archive = mkdtempSync(join(tmpdir(), 'bad-entry-'));
let cluster: TestCluster;
let member: MemberSlot;
let index: string;
let id: string;

async function failedStart(flags: readonly string[]): Promise<string> {
  cluster.startMember(member, flags);
  await until('the member exits', () => member.process.exit !== null, WAIT_MS);
  expect(member.process.exit?.code).not.toBe(0);
  return member.process.output;
}

async function keysAt(slot: MemberSlot): Promise<string[]> {
  const { stdout } = await etcdctl(address(slot), ['get', '', '--prefix', '--keys-only']);
  return stdout.split('\n').filter((line) => line !== '');
}

beforeAll(async () => {
  await bundleFailpoints();
  cluster = await TestCluster.start({
    members: 3,
    build: 'node-failpoints',
    flags: ['--backup-url', `file://${archive}`],
    env: { GOFAIL_FAILPOINTS: 'applyThrow=return("poison")' },
  });
  await archived(cluster, 1);
  for (const key of ['a', 'b', 'c']) expect((await cluster.etcdctl(['put', key, ''])).code).toBe(0);
  await archived(cluster, 4);
  await cluster.etcdctl(['put', 'poison', 'value', '--command-timeout', '3s']);
  const failed = () => cluster.members.find(({ process }) => process.exit !== null);
  await until('a member exits', () => failed() !== undefined, WAIT_MS);
  member = failed() as MemberSlot;
  await Promise.all(cluster.members.map(({ process }) => process.stop('SIGKILL')));
  const line = /cannot apply entry (\d+) \(Put, \d+ bytes, ID ([\w-]+)\)/.exec(
    member.process.output,
  );
  [, index = '', id = ''] = line ?? [];
});

afterAll(async () => {
  await cluster.stop();
  rmSync(archive, { recursive: true });
});

test('the fatal log line names the entry', () => {
  expect(id).toMatch(new RegExp(`^${index}-[0-9a-f]{8}$`));
});

test('the continuous backup restores the writes before the entry', async () => {
  const restore = async (before: number): Promise<unknown> => {
    const file = join(cluster.directory, `${before}.db`);
    const flags = ['--from', `file://${archive}`, '--snapshot', file, '-w', 'json'];
    const args = ['backup', 'restore', ...flags, '--before-entry', `${before}`];
    const { stdout, stderr } = await runApp('cli', args, { timeoutMs: WAIT_MS });
    return stdout === '' ? stderr : JSON.parse(stdout);
  };
  expect(await restore(Number(index))).toMatchObject({ revision: 4 });
  expect(await restore(1)).toEqual({ error: expect.stringMatching(/already includes entry 1/) });
});

test('a wrong ID or a missing --force-new-cluster is refused', async () => {
  expect(await failedStart(['--unsafe-skip-entry', id])).toMatch(/requires --force-new-cluster/);
  const wrong = id.replace(index, `${Number(index) - 1}`);
  const flags = ['--force-new-cluster', '--unsafe-skip-entry', wrong];
  expect(await failedStart(flags)).toMatch(/the log has no such entry/);
});

test('skipping the entry retains every earlier write, and a new member can join', async () => {
  const flags = ['--force-new-cluster', '--unsafe-skip-entry', id];
  cluster.startMember(member, flags);
  await healthy(member);
  await member.process.stop('SIGKILL');
  expect(await failedStart(flags)).toMatch(/remove this flag/);
  cluster.startMember(member);
  await healthy(member);
  expect(await keysAt(member)).toEqual(['a', 'b', 'c']);

  const [joiner, third] = cluster.members.filter((other) => other !== member) as MemberSlot[];
  cluster.forget(third as MemberSlot);
  const { name, peerUrl, dataDir } = joiner as MemberSlot;
  rmSync(dataDir, { recursive: true });
  const add = ['member', 'add', name, '--peer-urls', peerUrl];
  expect(await changeMembership(member, add)).toMatchObject({ code: 0 });
  cluster.startMember(joiner as MemberSlot, EXISTING);
  await healthy(joiner as MemberSlot);
  expect(await keysAt(joiner as MemberSlot)).toEqual(['a', 'b', 'c']);
});
