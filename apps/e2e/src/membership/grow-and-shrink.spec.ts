/** Grows and shrinks a cluster under load, and checks that no acknowledged write is lost. */
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { Writer, nextWrite } from '../testing/cluster/load.js';
import {
  address,
  changeMembership,
  grow,
  verifyWrites,
  leaderOf,
  memberIds,
  waitForRemoval,
} from '../testing/cluster/membership.js';

let cluster: TestCluster;
afterEach(async () => cluster?.stop());

test('a cluster grows from one member to five and shrinks again under load, and removed members log why they exit', async () => {
  cluster = await TestCluster.start({ members: 1 });
  const first = cluster.members[0] as MemberSlot;
  const writer = new Writer('grow', first.clientUrl, 100).start();
  for (const name of ['m2', 'm3', 'm4', 'm5']) {
    await grow(cluster, name, first);
    await nextWrite(writer);
  }
  // Remove both leaders and followers, through the member itself or through another one.
  for (let left = 5; left > 1; left--) {
    const leader = await leaderOf(cluster);
    const victim = left % 2 === 0 && leader !== first ? leader : cluster.members[left - 1];
    if (victim === undefined) throw new Error('no member to remove');
    const ids = await memberIds(address(first));
    const via = left === 3 ? victim : first;
    const result = await changeMembership(via, [
      'member',
      'remove',
      ids.get(victim.name) as string,
    ]);
    if (via === first) expect(result).toMatchObject({ code: 0 });
    await waitForRemoval(victim);
    cluster.forget(victim);
    expect((await memberIds(address(first))).size).toBe(left - 1);
    await nextWrite(writer);
  }
  await verifyWrites(cluster, [writer]);
});
