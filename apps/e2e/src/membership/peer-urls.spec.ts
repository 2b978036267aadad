/** Changes peer URLs with `member update`, and restarts the members on the new addresses. */
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { changeMembership, memberIds } from '../testing/cluster/membership.js';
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

test('a member rejoins on a new peer URL, and its vote counts', async () => {
  const [first, second, third] = cluster.members as [MemberSlot, MemberSlot, MemberSlot];
  await restart(await update(first, third));
  await second.process.stop('SIGKILL');
  await until('two of three write', async () => {
    return (await cluster.etcdctl(['put', 'a', 'b', '--command-timeout=2s'])).code === 0;
  });
});
