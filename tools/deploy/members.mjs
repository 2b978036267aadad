// Queries the members and the leader from inside the containers, which the host may be unable to
// reach.
import { until } from './engine.mjs';

export const NODES = ['node1', 'node2', 'node3'];

const PRINT_METRICS = `fetch('http://127.0.0.1:2381/metrics').then((a) => a.text()).then(console.log)`;

/** Returns the value of a metric that has no labels, or NaN. */
export async function metricOf(project, node, metric) {
  const text = await project.compose('exec', '-T', node, 'node', '-e', PRINT_METRICS);
  return Number(new RegExp(`^${metric} (.+)$`, 'm').exec(text)?.[1]);
}

/** Returns the leader's service. Rejects if there is no leader within 30 s. */
export async function leaderOf(project) {
  const end = Date.now() + 30_000;
  while (Date.now() < end) {
    for (const node of NODES) {
      const isLeader = await metricOf(project, node, 'etcd_server_is_leader').catch(() => 0);
      if (isLeader === 1) return node;
    }
  }
  throw new Error('no leader within 30 s');
}

/** Rows of the member list: `{id, name, peerUrls, isLearner}`; ids in hexadecimal. */
export async function memberTable(project, node) {
  const text = await project.compose('exec', '-T', node, 'conclavectl', 'member', 'list');
  return text
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => {
      const [id, , name, peerUrls, , isLearner] = line.split(', ');
      return { id, name, peerUrls, isLearner: isLearner === 'true' };
    });
}

/** Deletes a member's container and volume, and checks that `up` alone makes the cluster whole. */
export async function wipeMember(project, node, memberName = node) {
  const old = (await memberTable(project, node)).find(({ name }) => name === memberName);
  await project.removeWithVolume(node);
  const from = Date.now();
  await project.compose('up', '-d');
  await until(`${node} votes again`, 90, async () => {
    const members = await memberTable(project, node);
    return (
      members.length === 3 && members.every(({ id, isLearner }) => id !== old.id && !isLearner)
    );
  });
  const seconds = ((Date.now() - from) / 1000).toFixed(1);
  await until(`${node} is healthy`, 60, async () => (await project.health(node)) === 'healthy');
  return `${memberName} voted again after ${seconds} s`;
}
