/** `conclavectl recover` with the data directory of a real member. */
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { type MemberSlot, TestCluster, memberAddressFlags } from '../testing/cluster/cluster.js';
import { healthy, runApp } from '../testing/process.js';

let cluster: TestCluster;
let member: MemberSlot;

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 1 });
  member = cluster.members[0] as MemberSlot;
  await member.process.stop();
});
afterAll(() => cluster?.stop());

function recover(action: string, slot: Parameters<typeof memberAddressFlags>[0]) {
  return runApp('cli', [
    'recover',
    ...action.split(' '),
    '--',
    ...memberAddressFlags(slot),
    '--auto-join',
  ]);
}

test('a mistyped data directory of a stopped member is refused, unless it is created first', async () => {
  const mistyped = { ...member, dataDir: join(cluster.directory, 'ml') };
  for (const action of ['rejoin', 'continue', 'cancel']) {
    const stderr = expect.stringContaining(`but ${member.dataDir} has the data of m1`);
    expect(await recover(action, mistyped)).toMatchObject({ code: 1, stderr });
    expect(existsSync(mistyped.dataDir)).toBe(false);
  }
  mkdirSync(mistyped.dataDir);
  const stdout = expect.stringContaining('treated as a member that has lost its disk');
  expect(await recover('rejoin', mistyped)).toMatchObject({ code: 0, stdout });
});

test("another member's data next to a lost directory is no reason to refuse", async () => {
  expect(await recover('rejoin', await cluster.reserve('m2'))).toMatchObject({ code: 0 });
});

test('the only member continues once, unless it may need another recovery', async () => {
  const at = (name: string): string => join(member.dataDir, name);
  const outcome = async (args = 'continue --dry-run') =>
    /nothing to do|continues alone/.exec((await recover(args, member)).stdout)?.[0];
  // Its disk may have been reverted.
  expect(await outcome('continue')).toBe('continues alone');
  cluster.startMember(member);
  await healthy(member);
  await member.process.stop('SIGKILL');
  expect(await outcome('continue')).toBe('nothing to do');
  expect(existsSync(at('recovery-request'))).toBe(false);
  for (const flag of ['accept=needless', 'revision-gap=finalize', 'unsafe-skip-entry=9-9f3c01aa'])
    expect(await outcome(`continue --dry-run --${flag}`)).toBe('continues alone');

  const saved = at(readdirSync(member.dataDir).find((name) => name.includes('saved')) ?? '');
  const old = at('member.saved-20250301T093000000Z');
  renameSync(saved, old);
  expect(await outcome()).toBe('continues alone');
  renameSync(old, saved);

  // The recovery is undone.
  rmSync(at('member'), { recursive: true });
  cpSync(saved, at('member'), { recursive: true });
  expect(await outcome()).toBe('continues alone');
});

test('a needless recovery explains every other risk that its override accepts', async () => {
  cluster.startMember(member);
  await healthy(member);
  const { stdout } = await recover('rejoin --dry-run', member);
  await member.process.stop();
  expect(stdout).toMatch(
    /add --accept needless,no-quorum\nif you proceed \(no-quorum\): no quorum/,
  );
});

test('a restore names compression, and accepts the flag that it advises', async () => {
  const file = join(cluster.directory, 'backup');
  cluster.startMember(member);
  await healthy(member);
  await cluster.etcdctl(['put', 'k', 'saved']);
  await cluster.etcdctl(['snapshot', 'save', file]);
  await cluster.etcdctl(['put', 'k', 'later']);
  await member.process.stop();
  const bytes = readFileSync(file);
  const restore = (contents: Uint8Array, flag = '') => {
    writeFileSync(file, contents);
    return recover(`restore ${file} --accept lost-writes ${flag}`.trim(), member);
  };
  expect((await restore(gzipSync(bytes))).stderr).toContain('compressed with gzip');
  const flag = /--[a-z-]+/.exec((await restore(bytes.subarray(0, -32))).stderr)?.[0];
  expect(await restore(bytes.subarray(0, 8192), flag)).toMatchObject({ code: 1 });
  expect(await restore(bytes.subarray(0, -32), flag)).toMatchObject({ code: 0 });
  cluster.startMember(member);
  await healthy(member);
  expect((await cluster.etcdctl(['get', 'k'])).stdout).toBe('k\nsaved\n');
});
