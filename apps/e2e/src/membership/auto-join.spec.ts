/** Members with `--auto-join` and `--initial-cluster`. */
import { cpSync, existsSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { exhaustiveOnly } from '@conclave/testkit/exhaustive';
import { AUTO_JOIN, PROMOTED, logged, wipe } from '../testing/cluster/auto-join.js';
import { type MemberSlot, TestCluster, etcdctl } from '../testing/cluster/cluster.js';
import { SLOW_PAUSE_MS, Writer } from '../testing/cluster/load.js';
import { address, memberIds, verifyWrites, waitForRemoval } from '../testing/cluster/membership.js';
import { freePorts } from '../testing/ports.js';
import { healthy, httpGet, until } from '../testing/process.js';

type Three = [MemberSlot, MemberSlot, MemberSlot];

const exhaustiveTest = exhaustiveOnly(test);

let cluster: TestCluster;
afterEach(async () => cluster?.stop());

function movedAside({ dataDir }: MemberSlot): string[] {
  return readdirSync(dataDir).filter((name) => name.startsWith('member.'));
}

/** Retries, because a change fails during an election and just after peers have connected. */
async function succeeds(at: MemberSlot, args: readonly string[]): Promise<void> {
  const isDone = async (): Promise<boolean> => {
    const { code, stderr } = await etcdctl(address(at), args);
    return code === 0 || /member not found|Peer URLs already exists/.test(stderr);
  };
  await until(args.join(' '), isDone);
}

test('reverted and corrupt members replace themselves, and a removed one stays out', async () => {
  cluster = await TestCluster.start({ members: 3, failover: true, flags: AUTO_JOIN });
  const [first, , victim] = cluster.members as Three;
  const copy = join(cluster.directory, 'copy');
  await victim.process.stop('SIGTERM');
  cpSync(victim.dataDir, copy, { recursive: true });
  cluster.startMember(victim);
  await cluster.ready();
  // The victim acknowledges these writes, which its copy lacks.
  const early = new Writer('early', victim.clientUrl).start();
  await until('writes', () => early.acknowledged.size > 50);
  await early.stop();
  const writer = new Writer('w', first.clientUrl, SLOW_PAUSE_MS).start();

  await wipe(victim);
  cpSync(copy, victim.dataDir, { recursive: true });
  cluster.startMember(victim);
  await logged(victim, PROMOTED);
  expect(movedAside(victim)).toEqual([expect.stringMatching(/^member\.rolled-back-/)]);

  await victim.process.stop('SIGKILL');
  writeFileSync(join(victim.dataDir, 'member', 'current'), 'damaged');
  cluster.startMember(victim);
  await logged(victim, PROMOTED);
  const corrupt = movedAside(victim).find((name) => name.startsWith('member.corrupt-')) ?? '';
  expect(readFileSync(join(victim.dataDir, corrupt, 'current'), 'utf8')).toBe('damaged');
  await cluster.ready();
  await verifyWrites(cluster, [early, writer]);

  const ids = await memberIds(address(victim));
  expect([...ids.keys()].sort()).toEqual(['m1', 'm2', 'm3']);
  await victim.process.stop('SIGKILL');
  await succeeds(first, ['member', 'remove', ids.get('m3') ?? '']);
  cluster.startMember(victim);
  await victim.process.ended;
  await waitForRemoval(victim);
  expect(movedAside(victim)).toHaveLength(2);
});

exhaustiveTest(
  'two wiped members wait for the third, and the cluster regrows from it',
  async () => {
    cluster = await TestCluster.start({ members: 3, failover: true, flags: AUTO_JOIN });
    const [first, second, survivor] = cluster.members as Three;
    await succeeds(survivor, ['put', 'k', 'v']);
    await survivor.process.stop('SIGTERM');
    const probes = `http://127.0.0.1:${(await freePorts(1))[0]}`;
    first.flags = ['--listen-metrics-urls', probes];
    for (const member of [first, second]) await wipe(member);
    for (const member of [first, second]) cluster.startMember(member);
    for (const member of [first, second]) {
      await logged(member, `${survivor.peerUrl}: it is unreachable`);
    }
    await until('liveness', async () => (await httpGet(`${probes}/livez`)).status === 200);
    await until('no readiness', async () => (await httpGet(`${probes}/readyz`)).status === 503);

    cluster.startMember(survivor);
    await logged(first, 'membership cannot change without a quorum');
    expect(await first.process.stop('SIGTERM')).toEqual({ code: null, signal: 'SIGTERM' });
    for (const { dataDir } of [first, second]) {
      expect(existsSync(join(dataDir, 'member', 'identity'))).toBe(false);
    }

    await survivor.process.stop('SIGKILL');
    cluster.startMember(survivor, ['--force-new-cluster']);
    cluster.startMember(first);
    for (const member of [first, second]) await logged(member, PROMOTED);
    await cluster.ready();
    const read = await etcdctl(address(first), ['get', 'k', '--consistency=s']);
    expect(read.stdout).toBe('k\nv\n');
  },
);

test('with --rejoin-after-removal, a removed member idles until it is restarted', async () => {
  const flags = [...AUTO_JOIN, '--rejoin-after-removal'];
  cluster = await TestCluster.start({ members: 1, flags });
  const [first] = cluster.members as [MemberSlot];
  const second = await cluster.newMember('m2');
  cluster.startMember(second);
  await logged(second, PROMOTED);

  const twin = { ...(await cluster.reserve('twin')), name: 'm2' };
  cluster.forget(second);
  cluster.startMember(twin);
  await logged(twin, 'has the same name and is running');
  await twin.process.stop('SIGKILL');

  const id = (await memberIds(address(first))).get('m2') ?? '';
  await succeeds(first, ['member', 'remove', id]);
  await logged(second, 'it joins as a new member when it is restarted');
  expect(await second.process.stop('SIGTERM')).toEqual({ code: null, signal: 'SIGTERM' });
  cluster.startMember(second);
  await logged(second, PROMOTED);
  expect(movedAside(second)).toHaveLength(1);
});

test('a member without the flag admits no member', async () => {
  cluster = await TestCluster.start({ members: 1 });
  const applicant = await cluster.newMember('m2');
  cluster.startMember(applicant, AUTO_JOIN);
  await logged(applicant, 'it runs without --auto-join');
  expect((await memberIds(address(cluster.members[0] as MemberSlot))).size).toBe(1);
});

test('a new member at the address of a dead one forms its own cluster, with the same token', async () => {
  cluster = await TestCluster.start({ members: 2, flags: AUTO_JOIN });
  const [, dead] = cluster.members as Three;
  await wipe(dead);
  const other = { ...dead, name: 'other' };
  // The first member keeps announcing its cluster to this address.
  cluster.startMember(other, [`--initial-cluster=other=${dead.peerUrl}`]);
  await healthy(other, 60_000);
  expect([...(await memberIds(address(other))).keys()]).toEqual(['other']);
});

test('a repaired learner stays a learner, and a dead voter is replaced under a new name', async () => {
  const flags = [...AUTO_JOIN, '--replace-dead-after=1s', '--max-learners=2'];
  cluster = await TestCluster.start({ members: 3, failover: true, flags });
  const [first, , dead] = cluster.members as Three;
  const learner = await cluster.newMember('learner');
  await succeeds(first, ['member', 'add', 'learner', '--learner', '--peer-urls', learner.peerUrl]);
  const READY = 'ready to serve client requests';
  cluster.startMember(learner);
  await logged(learner, READY);
  await wipe(learner);
  cluster.startMember(learner);
  await logged(learner, READY);

  await dead.process.stop('SIGKILL');
  const replacement = await cluster.newMember('m4');
  cluster.startMember(replacement);
  await logged(replacement, PROMOTED);
  const { stdout } = await etcdctl(address(replacement), ['member', 'list']);
  const roles = [...stdout.matchAll(/started, (\w+), .*, (true|false)$/gm)];
  expect(roles.map(([, name, isLearner]) => `${name} ${isLearner}`).sort()).toEqual([
    'learner true',
    'm1 false',
    'm2 false',
    'm4 false',
  ]);
});
