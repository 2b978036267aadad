/**
 * Crashes one of three members at a failpoint under load and restarts it. No write may be lost, and
 * all hashes must match.
 *
 * Each failpoint takes seconds, so only a few run by default. Set `ALL=1` to run all of them, or
 * `ONLY=walBeforeSync,afterCommit` to choose.
 */
import { Random } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { isExhaustive, listOmittedCases, sampledEach } from '@conclave/testkit/exhaustive';
import { type MemberSlot, type TestCluster, etcdctl } from '../testing/cluster/cluster.js';
import { ChaosCluster } from '../testing/chaos/chaos-cluster.js';
import { RawClient } from '../testing/clients/raw-client.js';
import { address, conclavectl, memberIds } from '../testing/cluster/membership.js';
import { bundleFailpoints, httpGet, until } from '../testing/process.js';

const SEED = testSeed(process.env);
/** Detects a hang. On a busy machine, the writes that fill four WAL segments can take a minute. */
const HIT_MS = 200_000;
const PANIC_EXIT_CODE = 2;
/** Small segments and early log truncation, so that a member that was down needs a snapshot. */
const FLAGS = [
  '--log-segment-bytes=65536',
  '--snapshot-count=100',
  '--snapshot-catchup-entries=50',
  '--experimental-compaction-batch-limit=10',
];

/** The failpoints that a member reaches while it receives a snapshot. */
const OF_SNAPSHOTS = [
  'raftBeforeSaveSnap',
  'raftAfterSaveSnap',
  'raftBeforeApplySnap',
  'raftAfterApplySnap',
  'applyBeforeOpenSnapshot',
  'applyAfterOpenSnapshot',
];
const OF_MEMBERSHIP = ['beforeApplyOneConfChange'];
const OF_COMPACTIONS = [
  'compactBeforeCommitScheduledCompact',
  'compactAfterCommitScheduledCompact',
  'compactBeforeCommitBatch',
  'compactAfterCommitBatch',
  'compactBeforeSetFinishedCompact',
  'compactAfterSetFinishedCompact',
];
const OF_ALL_LOAD = [
  'raftBeforeSave',
  'raftAfterSave',
  'raftBeforeLeaderSend',
  'raftBeforeFollowerSend',
  'raftBeforeAdvance',
  'raftAfterWALRelease',
  'walBeforeSync',
  'walAfterSync',
  'beforeCommit',
  'afterCommit',
  'commitBeforePreCommitHook',
  'commitAfterPreCommitHook',
  'beforeApplyOneEntryNormal',
  'beforeSendWatchResponse',
];
const FEW = ['raftBeforeLeaderSend', 'walBeforeSync', 'afterCommit', 'compactBeforeCommitBatch'];
const wanted = process.env['ONLY']?.split(',') ?? FEW;

function testEach(names: readonly string[]) {
  const others = names.filter((name) => !wanted.includes(name));
  return sampledEach(
    test,
    names.filter((name) => wanted.includes(name)),
    others,
  );
}

let chaos: ChaosCluster;
let learnerId: string | null = null;

beforeAll(async () => {
  console.log(`seed ${SEED}`);
  await bundleFailpoints();
  const options = {
    build: 'node-failpoints',
    flags: FLAGS,
    gateways: isExhaustive ? 2 : 1,
  } as const;
  chaos = await ChaosCluster.start(options, new Random(SEED), isExhaustive ? 4 : 60);
});

afterAll(() => chaos?.stop());

/** Enables a failpoint over HTTP, as etcd's test tools do. */
async function arm(m: MemberSlot, name: string, terms: string): Promise<void> {
  const url = `http://${m.failpoints}/${name}`;
  const response = await fetch(url, { method: 'PUT', body: terms }).catch(() => null);
  // The response can be lost if the failpoint triggers immediately.
  if (response !== null) expect(response.status).toBe(204);
}

async function endedByPanic(m: MemberSlot, name: string, withinMs: number): Promise<boolean> {
  const over = await until(`${m.name} panics`, () => m.process.exit !== null, withinMs).then(
    () => true,
    () => false,
  );
  if (!over) return false;
  expect(m.process.output).toContain(`panic: failpoint panic: ${name}`);
  expect(m.process.exit).toEqual({ code: PANIC_EXIT_CODE, signal: null });
  return true;
}

async function victimOf(cluster: TestCluster, name: string): Promise<MemberSlot> {
  let leader: MemberSlot | null = null;
  await until('a leader', async () => (leader = await cluster.leader()) !== null);
  const follower = cluster.members.find((m) => m !== leader) as MemberSlot;
  if (name === 'raftBeforeLeaderSend') return leader as unknown as MemberSlot;
  // The test needs the leader's response, which names the added member, so crash a follower.
  if (name === 'raftBeforeFollowerSend' || OF_MEMBERSHIP.includes(name)) return follower;
  return chaos.random.pick([leader as unknown as MemberSlot, follower]);
}

/** Sends the requests that make a member reach the failpoint. */
async function provoke(name: string): Promise<void> {
  if (OF_COMPACTIONS.includes(name)) await chaos.compact(20);
  // Membership changes are rejected for a few seconds after a member restarts.
  if (OF_MEMBERSHIP.includes(name) && learnerId === null) await addLearner();
}

/** Restores the role that the failpoint requires, which an election may have changed. */
async function restoreRole(victim: MemberSlot, name: string): Promise<void> {
  const mustLead = name === 'raftBeforeLeaderSend';
  if (!mustLead && name !== 'raftBeforeFollowerSend') return;
  const { cluster } = chaos;
  const leader = await cluster.leader();
  if (leader === null || (leader === victim) === mustLead) return;
  const next = mustLead ? victim : (cluster.members.find((m) => m !== victim) as MemberSlot);
  await conclavectl(address(leader), ['move-leader', next.name]);
}

/** Adds a learner that is never started, and records its ID in hex. */
async function addLearner(): Promise<void> {
  const front = chaos.cluster.gateways[0]?.clientUrl as string;
  const added = await etcdctl(front.replace('http://', ''), [
    'member',
    'add',
    'late',
    '--learner',
    '--peer-urls',
    'http://127.0.0.1:1',
    '-w',
    'fields',
  ]);
  const id = /"ID" : (\d+)/.exec(added.stdout)?.[1];
  if (id !== undefined) learnerId = BigInt(id).toString(16);
}

async function removeLearner(): Promise<void> {
  const front = chaos.cluster.gateways[0]?.clientUrl as string;
  const args = ['member', 'remove', learnerId ?? ''];
  await until('the learner is removed', async () => {
    return (await etcdctl(front.replace('http://', ''), args)).code === 0;
  });
  learnerId = null;
}

testEach([...OF_ALL_LOAD, ...OF_COMPACTIONS, ...OF_MEMBERSHIP])(
  'a member that panics at %s recovers without data loss',
  async (name) => {
    const victim = await victimOf(chaos.cluster, name);
    await arm(victim, name, OF_MEMBERSHIP.includes(name) ? 'panic' : '3*off->panic');
    let panicked = false;
    const endMs = Date.now() + HIT_MS;
    while (!panicked && Date.now() < endMs) {
      await provoke(name);
      panicked = await endedByPanic(victim, name, 1_500);
      if (!panicked) await restoreRole(victim, name);
    }
    expect({ name, panicked }).toEqual({ name, panicked: true });
    chaos.cluster.startMember(victim);
    await chaos.settle();
    if (learnerId !== null) await removeLearner();
  },
);

/** Waits until the other members have truncated their logs past the last entry of `absent`. */
async function waitForTruncation(absent: MemberSlot): Promise<void> {
  const client = new RawClient((await victimOf(chaos.cluster, 'raftBeforeLeaderSend')).clientUrl);
  const { raftIndex } = await client.status().finally(() => client.close());
  const isTruncated = ({ process }: MemberSlot): boolean =>
    [...process.output.matchAll(/"compact-index":"?(\d+)/g)].some(
      ([, at]) => Number(at) > raftIndex,
    );
  const others = chaos.cluster.members.filter((member) => member !== absent);
  await until('the logs are truncated', () => others.every(isTruncated), 120_000);
}

testEach(OF_SNAPSHOTS)(
  'a member that panics at %s while receiving a snapshot recovers without data loss',
  async (name) => {
    const victim = await victimOf(chaos.cluster, 'raftBeforeFollowerSend');
    await victim.process.stop('SIGKILL');
    await waitForTruncation(victim);
    chaos.cluster.startMember(victim, [], { GOFAIL_FAILPOINTS: `${name}=panic` });
    expect(await endedByPanic(victim, name, HIT_MS)).toBe(true);
    chaos.cluster.startMember(victim);
    await chaos.settle();
  },
);

test('raftDropPeer cuts the links to the named members, and DELETE restores them', async () => {
  const { cluster } = chaos;
  const ids = await memberIds(cluster.endpoints);
  const leader = await victimOf(cluster, 'raftBeforeLeaderSend');
  const others = cluster.members.filter((m) => m !== leader);
  const names = others.map((m) => ids.get(m.name)).join();
  const sinceMs = chaos.mark();
  await arm(leader, 'raftDropPeer', `return("${names}")`);
  // The isolated member can neither lead nor serve. The others continue.
  await until('another leader', async () => {
    const now = await cluster.leader();
    return now !== null && now !== leader;
  });
  await chaos.waitForWrites(sinceMs, 'leader cut off');
  await until(
    'the isolated member is unhealthy',
    async () => (await httpGet(`${leader.clientUrl}/health`)).status === 503,
  );
  const url = `http://${leader.failpoints}/raftDropPeer`;
  expect((await fetch(url, { method: 'DELETE' })).status).toBe(204);
  await chaos.settle();
});

test('a sleep failpoint delays a member without data loss', async () => {
  const victim = await victimOf(chaos.cluster, 'raftBeforeLeaderSend');
  await arm(victim, 'walBeforeSync', '5*sleep(400)->off');
  const url = `http://${victim.failpoints}/walBeforeSync/count`;
  await until('five sleeps', async () => Number(await (await fetch(url)).text()) >= 6);
  await chaos.settle();
});

test('the complete history passes the checker', async () => {
  const totals = await chaos.finish();
  console.log(`${totals.writes} writes, ${totals.reads} reads checked`);
});

listOmittedCases('two gateways and the full load');
