/** Changes peer URLs with `member update`, and restarts the members on the new addresses. */
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import {
  address,
  changeMembership,
  conclavectl,
  memberIds,
} from '../testing/cluster/membership.js';
import { freePorts } from '../testing/ports.js';
import { healthy, until } from '../testing/process.js';

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start({ members: 3 });
});
afterAll(() => cluster.stop());

/** Sends a new peer URL for `member` to the member `at`. It takes effect at the next start. */
async function update(at: MemberSlot, member: MemberSlot): Promise<MemberSlot> {
  const [port] = await freePorts(1);
  const peerUrl = `http://127.0.0.1:${port}`;
  const id = (await memberIds(cluster.endpoints)).get(member.name) as string;
  const result = await changeMembership(at, ['member', 'update', id, '--peer-urls', peerUrl]);
  expect(result).toMatchObject({ code: 0 });
  const moved = { ...member, peerUrl };
  cluster.members.splice(cluster.members.indexOf(member), 1, moved);
  return moved;
}

async function restart(member: MemberSlot): Promise<void> {
  await member.process.stop('SIGTERM');
  cluster.startMember(member);
  await healthy(member);
}

test('a member that was down while all others moved finds them', async () => {
  const [away, second, third] = cluster.members as [MemberSlot, MemberSlot, MemberSlot];
  await away.process.stop('SIGTERM');
  const moved = [await update(second, second), await update(second, third)];
  for (const member of moved) await member.process.stop('SIGTERM');
  for (const member of moved) cluster.startMember(member);
  for (const member of moved) await healthy(member);
  expect((await cluster.etcdctl(['put', 'while', 'away'])).code).toBe(0);
  cluster.startMember(away);
  await healthy(away);
});

test('a member that stays at its old peer URL is reported until the update is reverted', async () => {
  const [first, , old] = cluster.members as [MemberSlot, MemberSlot, MemberSlot];
  const doctor = async () => (await conclavectl(address(old), ['doctor', '-w', 'json'])).stdout;
  const warning = 'cannot reach itself at its registered peer URL';
  const logged = () => until('the warning is logged', () => old.process.output.includes(warning));
  for (const member of cluster.members) expect(member.process.output).not.toContain(warning);
  const moved = await update(first, old);
  cluster.members[2] = old;
  await logged();
  await restart(old);
  await logged();
  const id = (await memberIds(cluster.endpoints)).get(old.name) as string;
  const revert = ['member', 'update', id, '--peer-urls', old.peerUrl];
  for (const text of [old.process.output, await doctor()]) {
    expect(text).toContain(`--initial-advertise-peer-urls ${moved.peerUrl}`);
    expect(text).toContain(revert.join(' '));
  }
  expect(await changeMembership(old, revert)).toMatchObject({ code: 0 });
  expect(await doctor()).not.toContain(warning);
});

test('a member rejoins on a new peer URL, and its vote counts', async () => {
  const [first, second, third] = cluster.members as [MemberSlot, MemberSlot, MemberSlot];
  await restart(await update(first, third));
  await second.process.stop('SIGKILL');
  await until('two of three write', async () => {
    return (await cluster.etcdctl(['put', 'a', 'b', '--command-timeout=2s'])).code === 0;
  });
});
