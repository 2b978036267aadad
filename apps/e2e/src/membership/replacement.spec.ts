/** Removes the leader, and replaces a failed member with one command, under load. */
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { SLOW_PAUSE_MS, Writer } from '../testing/cluster/load.js';
import {
  EXISTING,
  address,
  changeMembership,
  conclavectl,
  verifyWrites,
  leaderOf,
  memberIds,
  waitForRemoval,
} from '../testing/cluster/membership.js';
import { healthy, until } from '../testing/process.js';

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start({ members: 3, failover: true });
});
afterAll(() => cluster.stop());

test('one command replaces a failed member, and resumes after an interruption', async () => {
  const [first, second, dead] = cluster.members as [MemberSlot, MemberSlot, MemberSlot];
  const writers = [first, second].map((m) =>
    new Writer(m.name, m.clientUrl, SLOW_PAUSE_MS).start(),
  );
  const ids = await memberIds(cluster.endpoints);
  const id = ids.get(dead.name) as string;
  const replace = (slot: MemberSlot, more: readonly string[] = [], which = id) =>
    conclavectl(address(first), [
      'member',
      'replace',
      which,
      '--name',
      slot.name,
      '--peer-urls',
      slot.peerUrl,
      ...more,
    ]);
  const slot = await cluster.newMember('m4');
  const refused = await replace(slot);
  expect(refused).toMatchObject({ code: 1 });
  expect(refused.stderr).toMatch(/^Error: member [\da-f]+ is still running at http:\S+; stop it/);
  const mistyped = await replace(slot, [], 'abc');
  expect(mistyped).toMatchObject({ code: 1 });
  expect(mistyped.stderr).toMatch(/^Error: member abc not found\. Current members:\n {2}/);
  expect(await memberIds(address(first))).toEqual(ids);

  await dead.process.stop('SIGKILL');
  cluster.forget(dead);
  const cut = await replace(slot, ['--wait-timeout', '100ms']);
  expect(cut.code).toBe(1);
  expect(cut.stderr).toMatch(/timed out waiting for the learner .* member promote [\da-f]+`\n$/);
  // If the failed member was the leader, the first attempt may report a leader change, and the
  // retry finds it already removed.
  expect(cut.stdout + cut.stderr).toMatch(/removed from cluster|skipping its removal/);
  expect(cut.stdout).toContain(`conclave-node --name m4 --data-dir DIR`);
  expect(cut.stdout).toContain(`--initial-cluster m4=${slot.peerUrl},`);
  cluster.startMember(slot, EXISTING);
  const done = await replace(slot);
  expect(done).toMatchObject({ code: 0 });
  expect(done.stdout).toMatch(/Member +[\da-f]+ promoted in cluster +[\da-f]+\n$/);
  await healthy(slot);
  const again = await replace(slot);
  expect(again).toMatchObject({ code: 0 });
  expect(again.stdout).toContain('nothing to do');
  // The failed member detects its removal when it restarts.
  cluster.startMember(dead);
  await waitForRemoval(dead);
  await verifyWrites(cluster, writers);
});

test('after the leader is removed, another member leads and nothing is lost', async () => {
  const leader = await leaderOf(cluster);
  const others = cluster.members.filter((m) => m !== leader);
  const writers = others.map((m) =>
    new Writer(`after-${m.name}`, m.clientUrl, SLOW_PAUSE_MS).start(),
  );
  const ids = await memberIds(cluster.endpoints);
  const result = await changeMembership(leader, [
    'member',
    'remove',
    ids.get(leader.name) as string,
  ]);
  expect(result.stdout).toMatch(/^Member +[\da-f]+ removed from cluster +[\da-f]+\n$/);
  await waitForRemoval(leader);
  cluster.forget(leader);
  const before = writers.map((w) => w.acknowledged.size);
  await until('writes go on', () =>
    writers.every((w, i) => w.acknowledged.size > (before[i] ?? 0)),
  );
  await verifyWrites(cluster, writers);
});
