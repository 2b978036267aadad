/**
 * The `membership` fault: etcdctl adds and removes members while others are killed, paused or
 * partitioned. The cluster has three to five members. A new member joins as a voter, or as a
 * learner that is then promoted.
 *
 * etcdctl can exit without knowing the outcome of its request, so the member list decides.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { type FaultInjector, PLAIN_FAULTS, partition, pickMember } from './faults.js';
import type { ChaosCluster } from './chaos-cluster.js';
import { type MemberSlot, etcdctl } from '../cluster/cluster.js';
import { EXISTING, address } from '../cluster/membership.js';
import { httpGet } from '../process.js';

const MEMBERS_MIN = 3;
const MEMBERS_MAX = 5;
/** Timeout of one membership change, including concurrent faults. */
const CHANGE_MS = 120_000;
const RETRY_MS = 500;

interface MemberRow {
  readonly id: string;
  readonly peerUrl: string;
  readonly isLearner: boolean;
}

export const membership: FaultInjector = async (chaos) => {
  const { random, cluster } = chaos;
  const count = cluster.members.length;
  const grows = count <= MEMBERS_MIN || (count < MEMBERS_MAX && random.chance(0.5));
  // The fault starts at about the same time as the change, and can end before it.
  const injection = pause(random.below(1_500)).then(() => injectRandomFault(chaos));
  const change = grows ? add(chaos) : remove(chaos);
  const outcomes = await Promise.allSettled([change, injection]);
  cluster.mesh.heal(false);
  for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
};

/** Injects one random fault during a membership change. */
async function injectRandomFault(chaos: ChaosCluster): Promise<void> {
  const { random } = chaos;
  const dice = random.below(4);
  if (dice === 0) return partition(['isolate', 'one-way', 'bridge'])(chaos);
  if (dice === 1) return (PLAIN_FAULTS['delay'] as FaultInjector)(chaos);
  const { m } = await pickMember(chaos);
  if (dice === 2) {
    m.process.kill('SIGSTOP');
    await pause(200 + random.below(3_000));
    m.process.kill('SIGCONT');
    return;
  }
  await m.process.stop('SIGKILL');
  await pause(random.below(1_500));
  // If this member was removed in the meantime, it logs that and exits.
  chaos.cluster.startMember(m);
}

/** Runs etcdctl against random members until the member list satisfies `done`. */
async function retryUntil(
  chaos: ChaosCluster,
  args: readonly string[],
  done: (rows: readonly MemberRow[]) => boolean,
): Promise<readonly MemberRow[]> {
  const { random, cluster } = chaos;
  const deadlineMs = performance.now() + CHANGE_MS;
  let last = '';
  for (;;) {
    const rows = await list(chaos);
    if (rows !== null && done(rows)) return rows;
    if (performance.now() > deadlineMs) {
      throw new Error(`etcdctl ${args.join(' ')}: not within ${CHANGE_MS} ms: ${last}`);
    }
    if (rows !== null) {
      const result = await etcdctl(address(random.pick(cluster.members)), args);
      last = result.stderr;
    }
    await pause(RETRY_MS);
  }
}

/** Returns the member list, or null if the cluster is unavailable. */
async function list(chaos: ChaosCluster): Promise<MemberRow[] | null> {
  const { random, cluster } = chaos;
  // In etcd 3.4 the list is the member's local view. A preceding linearizable read makes it
  // current.
  const at = address(random.pick(cluster.members));
  const read = await etcdctl(at, ['get', 'membership', '--command-timeout', '3s']);
  if (read.code !== 0) return null;
  const result = await etcdctl(at, ['member', 'list']);
  if (result.code !== 0) return null;
  const lines = result.stdout.trim().split('\n');
  return lines.map((line) => {
    const [id = '', , , peerUrl = '', , learner = ''] = line.split(', ');
    return { id, peerUrl, isLearner: learner === 'true' };
  });
}

async function add(chaos: ChaosCluster): Promise<void> {
  const { random, cluster } = chaos;
  const learner = random.chance(0.5);
  const member = await cluster.reserve(`n${cluster.members.length}-${random.below(1_000_000)}`);
  member.flags = EXISTING;
  const url = member.peerUrl;
  const isListed = (rows: readonly MemberRow[]): boolean => rows.some((row) => row.peerUrl === url);
  const args = ['member', 'add', member.name, '--peer-urls', url];
  await retryUntil(chaos, learner ? [...args, '--learner'] : args, isListed);
  cluster.members.push(member);
  cluster.startMember(member);
  await waitUntilServing(member, () => cluster.startMember(member));
  const rows = await retryUntil(chaos, ['member', 'list'], isListed);
  const own = rows.find((row) => row.peerUrl === url);
  if (own?.isLearner === true) {
    await retryUntil(chaos, ['member', 'promote', own.id], (now) =>
      now.some((row) => row.id === own.id && !row.isLearner),
    );
  }
  await waitUntilServing(member, () => cluster.startMember(member), '/health');
  chaos.join(member);
  chaos.notes.push(`${member.name} joined${learner ? ' as a learner' : ''}`);
}

/**
 * Waits until a new member serves `path`. As in etcd, a new member exits if it cannot reach the
 * cluster, so this function restarts it.
 */
async function waitUntilServing(
  member: MemberSlot,
  start: () => void,
  path = '/version',
): Promise<void> {
  const deadlineMs = performance.now() + CHANGE_MS;
  while ((await httpGet(`${member.clientUrl}${path}`)).status !== 200) {
    if (performance.now() > deadlineMs) {
      throw new Error(`${member.name} does not start: ${member.process.output.slice(-2_000)}`);
    }
    if (member.process.exit !== null) start();
    await pause(RETRY_MS);
  }
}

async function remove(chaos: ChaosCluster): Promise<void> {
  const { cluster } = chaos;
  const { m: victim } = await pickMember(chaos);
  const url = victim.peerUrl;
  const present = await retryUntil(chaos, ['member', 'list'], () => true);
  const id = present.find((row) => row.peerUrl === url)?.id ?? '0';
  await retryUntil(chaos, ['member', 'remove', id], (rows) => rows.every((row) => row.id !== id));
  cluster.forget(victim);
  const deadlineMs = performance.now() + CHANGE_MS;
  while (victim.process.exit === null || victim.process.exit.signal !== null) {
    if (performance.now() > deadlineMs) {
      throw new Error(`${victim.name} does not stop: ${victim.process.output.slice(-2_000)}`);
    }
    await pause(100);
  }
  if (victim.process.exit.code !== 0) {
    const { exit, output } = victim.process;
    throw new Error(`${victim.name} ended with ${JSON.stringify(exit)}: ${output.slice(-4_000)}`);
  }
  await chaos.leave(victim);
  chaos.notes.push(`${victim.name} was removed`);
}
