import { TestCluster } from '../testing/cluster/cluster.js';
import { leaderOf } from '../testing/cluster/membership.js';
import { until } from '../testing/process.js';

test('leadership moves to a follower that restarts with --leader-priority', async () => {
  const cluster = await TestCluster.start({ members: 3, failover: true });
  try {
    const leader = await leaderOf(cluster);
    const preferred = cluster.members.find((member) => member !== leader);
    if (preferred === undefined) throw new Error('the cluster has no follower');
    await preferred.process.stop('SIGTERM');
    cluster.startMember(preferred, ['--leader-priority', '7']);
    await until('it leads', async () => (await cluster.leader()) === preferred, 180_000);
    const metrics = await (await fetch(`${preferred.clientUrl}/metrics`)).text();
    expect(metrics).toContain('\nconclave_leader_priority 7\n');
  } finally {
    await cluster.stop();
  }
});
