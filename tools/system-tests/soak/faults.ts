/**
 * The faults of the soak test. Each resolves when all three members serve again. The first member is never
 * killed, because a restart would hide a memory leak.
 */
import { ClusterService, MaintenanceService } from '@conclave/wire';
import type { Cluster, Member } from '../../bench/cluster.js';

export const FAULTS = {
  'follower kill': async (cluster, downtime) => crash(cluster, await follower(cluster), downtime),
  'leader kill': async (cluster, downtime) => crash(cluster, await leader(cluster), downtime),
  replacement: replace,
} satisfies Record<string, (cluster: Cluster, downtime: () => Promise<void>) => Promise<string>>;

export type FaultName = keyof typeof FAULTS;

/** Kills alternate, and one replacement takes place in the middle of the run. */
export function faultAt(index: number, count: number): FaultName {
  const middle = Math.floor(count / 2);
  if (index === middle) return 'replacement';
  return (index < middle ? index : index - 1) % 2 === 0 ? 'leader kill' : 'follower kill';
}

async function crash(cluster: Cluster, member: Member, downtime: () => Promise<void>) {
  await cluster.kill(member);
  await downtime();
  await cluster.restart(member);
  return member.name;
}

/** The new member reuses the addresses of the old one, so that its clients reconnect to it. */
async function replace(cluster: Cluster): Promise<string> {
  const old = await follower(cluster);
  await cluster.remove(old, (await old.connection.status()).id);
  const { member, id } = await cluster.addLearner(old);
  await cluster.caughtUp(member);
  await cluster.retry(`promoting ${member.name}`, async () => {
    if (!(await member.connection.status()).isLearner) return;
    await cluster.first.connection.call(ClusterService.memberPromote, { ID: id });
  });
  return `${old.name} by ${member.name}`;
}

async function candidates(cluster: Cluster) {
  const members = cluster.members.slice(1);
  return Promise.all(
    members.map(async (member) => ({ member, ...(await member.connection.status()) })),
  );
}

function follower(cluster: Cluster): Promise<Member> {
  return cluster.retry('finding a follower', async () => {
    const followers = (await candidates(cluster)).filter((one) => !one.isLeader);
    return followers[Math.floor(Math.random() * followers.length)]!.member;
  });
}

function leader(cluster: Cluster): Promise<Member> {
  return cluster.retry('finding the leader', async () => {
    const others = await candidates(cluster);
    const found = others.find((one) => one.isLeader);
    if (found !== undefined) return found.member;
    await cluster.first.connection.call(MaintenanceService.moveLeader, { targetID: others[0]!.id });
    throw new Error('the first member is the leader');
  });
}
