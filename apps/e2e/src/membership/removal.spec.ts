/** A successful removal is reported as successful, whichever member serves the request. */
import { sampledEach } from '@conclave/testkit/exhaustive';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import {
  address,
  changeMembership,
  leaderOf,
  memberIds,
  waitForRemoval,
} from '../testing/cluster/membership.js';

let cluster: TestCluster;
afterEach(async () => cluster?.stop());

sampledEach<[number, string, string]>(
  test,
  [
    [2, 'leader', 'the removed member'],
    [2, 'leader', 'a gateway'],
  ],
  [
    [2, 'leader', 'another member'],
    [2, 'follower', 'the removed member'],
    [3, 'leader', 'another member'],
  ],
)('with %i members, the %s is removed through %s', async (members, role, who) => {
  cluster = await TestCluster.start({ members, gateways: who === 'a gateway' ? 1 : 0 });
  const ids = await memberIds(cluster.endpoints);
  const leader = await leaderOf(cluster);
  const follower = cluster.members.find((m) => m !== leader) as MemberSlot;
  const leaving = role === 'leader' ? leader : follower;
  const staying = role === 'leader' ? follower : leader;
  const [gateway] = cluster.gateways;
  const asked = gateway ?? (who === 'the removed member' ? leaving : staying);
  const result = await changeMembership(asked, [
    'member',
    'remove',
    ids.get(leaving.name) as string,
  ]);
  expect(result.stdout).toMatch(/^Member +[\da-f]+ removed from cluster/);
  await waitForRemoval(leaving);
  expect((await memberIds(address(staying))).size).toBe(members - 1);
});
