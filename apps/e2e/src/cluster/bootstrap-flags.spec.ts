/**
 * Bootstrap flags are validated before the data directory is created, and ignored once it has data.
 */
import { existsSync } from 'node:fs';
import { logged } from '../testing/cluster/auto-join.js';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { healthy } from '../testing/process.js';

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start({ members: 1 });
  expect((await cluster.etcdctl(['put', 'a', 'b'])).code).toBe(0);
});
afterAll(async () => cluster?.stop());

test.each([
  ['a different name, as in a new container', ['--name', '0f3a9c1d2e4b']],
  ['an outdated member list', ['--initial-cluster', 'old=http://127.0.0.1:1']],
  ['another address', ['--initial-advertise-peer-urls', 'http://127.0.0.1:9']],
  ['another state', ['--initial-cluster-state', 'existing']],
  ['no URL at all', ['--initial-cluster', 'm1=m1:2380']],
])('a member with data starts with %s', async (_, flags) => {
  const [member] = cluster.members as [MemberSlot];
  await member.process.stop('SIGTERM');
  cluster.startMember(member, flags);
  await healthy(member);
  expect((await cluster.etcdctl(['get', 'a'])).stdout).toBe('a\nb\n');
});

test.each([
  [['--initial-cluster', 'm2=m2:2380'], 'URL scheme must be http, https, unix, or unixs: m2:2380'],
  [
    ['--initial-cluster', 'm2=http://127.0.0.1:9'],
    '--initial-cluster has m2=http://127.0.0.1:9 but',
  ],
])('a first start with %j is rejected and creates no directory', async (flags, text) => {
  const member = await cluster.newMember('m2');
  cluster.startMember(member, flags);
  expect(await member.process.ended).toEqual({ code: 1, signal: null });
  expect(member.process.output).toContain(text);
  expect(existsSync(member.dataDir)).toBe(false);
  cluster.forget(member);
});

test('a host name and its IP address count as the same peer URL', async () => {
  const member = await cluster.newMember('m3');
  const { peerUrl } = member;
  cluster.startMember(member, [
    `--initial-cluster=m3=${peerUrl.replace('127.0.0.1', 'LocalHost')}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
  ]);
  await healthy(member);
  cluster.forget(member);
});

test('an added member with the flags of a new cluster logs how to join', async () => {
  const member = await cluster.newMember('m4');
  const added = await cluster.etcdctl(['member', 'add', 'm4', '--peer-urls', member.peerUrl]);
  expect(added.code).toBe(0);
  const [first] = cluster.members as [MemberSlot];
  const all = `m1=${first.peerUrl},m4=${member.peerUrl}`;
  cluster.startMember(member, ['--initial-cluster', all, '--initial-cluster-state', 'new']);
  await logged(member, 'start it with --initial-cluster-state existing');
  await member.process.stop();
  cluster.startMember(member, ['--initial-cluster', all, '--initial-cluster-state', 'existing']);
  await healthy(member);
  cluster.forget(member);
});
