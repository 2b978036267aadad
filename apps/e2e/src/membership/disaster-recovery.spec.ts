/** Recovery of a member that lost its data, and of a cluster that permanently lost its quorum. */
import { cpSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { SLOW_PAUSE_MS, Writer } from '../testing/cluster/load.js';
import {
  EXISTING,
  address,
  changeMembership,
  grow,
  verifyWrites,
  memberIds,
  waitForRemoval,
} from '../testing/cluster/membership.js';
import { healthy, until } from '../testing/process.js';

let cluster: TestCluster;

describe('three members, which each test leaves recovered', () => {
  beforeAll(async () => {
    cluster = await TestCluster.start({ members: 3, failover: true });
  });
  afterAll(() => cluster.stop());

  test('a wiped member does not vote under its old ID, and logs that it must be removed and added again', async () => {
    const victim = cluster.members[2] as MemberSlot;
    const [first] = cluster.members as [MemberSlot];
    const id = (await memberIds(cluster.endpoints)).get(victim.name) as string;
    const writers = [new Writer('wiped', first.clientUrl, SLOW_PAUSE_MS).start()];
    await victim.process.stop('SIGKILL');
    rmSync(victim.dataDir, { recursive: true });
    cluster.startMember(victim);
    await until('it has ended', () => victim.process.exit !== null);
    expect(victim.process.exit).toEqual({ code: 1, signal: null });
    expect(victim.process.output).toMatch(
      /has a wiped data directory; remove the member and add it again: this member may have lost votes/,
    );
    const before = writers[0]?.acknowledged.size ?? 0;
    await until('the cluster accepts writes', () => (writers[0]?.acknowledged.size ?? 0) > before);
    // Follow the instructions in the log.
    expect(await changeMembership(first, ['member', 'remove', id])).toMatchObject({ code: 0 });
    rmSync(victim.dataDir, { recursive: true });
    const add = ['member', 'add', 'm3', '--peer-urls', victim.peerUrl];
    expect(await changeMembership(first, add)).toMatchObject({ code: 0 });
    cluster.startMember(victim, EXISTING);
    await healthy(victim);
    await verifyWrites(cluster, writers);
  });

  test('a reverted data directory is detected, even after all other members restart', async () => {
    const [first, second, victim] = cluster.members as [MemberSlot, MemberSlot, MemberSlot];
    const id = (await memberIds(cluster.endpoints)).get(victim.name) as string;
    await victim.process.stop('SIGTERM');
    const copy = `${victim.dataDir}.copy`;
    cpSync(victim.dataDir, copy, { recursive: true });
    cluster.startMember(victim);
    await healthy(victim);
    // The victim acknowledges these writes, which its copy lacks.
    const early = new Writer('early', victim.clientUrl).start();
    await until('writes', () => early.acknowledged.size > 50);
    await early.stop();
    const writers = [early, new Writer('w', first.clientUrl, SLOW_PAUSE_MS).start()];
    await victim.process.stop('SIGKILL');
    rmSync(victim.dataDir, { recursive: true });
    cpSync(copy, victim.dataDir, { recursive: true });
    for (const other of [first, second]) {
      await other.process.stop('SIGTERM');
      cluster.startMember(other);
      await healthy(other);
    }
    cluster.startMember(victim);
    expect(await victim.process.ended).toEqual({ code: 1, signal: null });
    expect(victim.process.output).toMatch(
      /the data directory of this member was reverted: its log ends at index \d+, but it had acknowledged index \d+ to member [\da-f]+/,
    );
    // Follow the instructions in the log.
    expect(await changeMembership(first, ['member', 'remove', id])).toMatchObject({ code: 0 });
    cluster.forget(victim);
    await grow(cluster, 'm4', first);
    await verifyWrites(cluster, writers);
  });

  test('a sole survivor continues with all data, rejects the old members, and accepts new ones', async () => {
    const [survivor, lost, alsoLost] = cluster.members as [MemberSlot, MemberSlot, MemberSlot];
    const writers = cluster.members.map((m) => new Writer(m.name, m.clientUrl).start());
    await until('writes', () => writers.every((w) => w.acknowledged.size > 20));
    await Promise.all(writers.map((w) => w.stop()));
    // The survivor must have received every write.
    await healthy(survivor);
    await Promise.all(cluster.members.map((m) => m.process.stop('SIGKILL')));
    cluster.forget(lost);
    cluster.forget(alsoLost);
    const empty = await cluster.newMember('m9');
    cluster.startMember(empty, ['--force-new-cluster']);
    expect(await empty.process.ended).toEqual({ code: 1, signal: null });
    expect(empty.process.output).toContain('--force-new-cluster requires existing member data');
    cluster.forget(empty);

    cluster.startMember(survivor, ['--force-new-cluster']);
    await healthy(survivor);
    expect([...(await memberIds(address(survivor))).keys()]).toEqual(['m1']);
    for (const one of [lost, alsoLost]) {
      cluster.startMember(one);
      await waitForRemoval(one);
    }
    const more = [new Writer('after', survivor.clientUrl, SLOW_PAUSE_MS).start()];
    await grow(cluster, 'm5', survivor);
    await grow(cluster, 'm6', survivor);
    await verifyWrites(cluster, [...writers, ...more]);

    // The flag stays set, and the survivor starts before the others.
    await Promise.all(cluster.members.map((m) => m.process.stop('SIGKILL')));
    cluster.startMember(survivor, ['--force-new-cluster']);
    await until('a warning', () =>
      survivor.process.output.includes('refusing --force-new-cluster, which'),
    );
    for (const other of cluster.members) if (other !== survivor) cluster.startMember(other);
    await cluster.ready();
    expect((await memberIds(cluster.endpoints)).size).toBe(3);

    const joined = cluster.members.at(-1) as MemberSlot;
    await joined.process.stop('SIGKILL');
    cluster.startMember(joined, ['--force-new-cluster']);
    expect(await joined.process.ended).toEqual({ code: 1, signal: null });
    expect(joined.process.output).toContain(
      'refusing --force-new-cluster: the cluster can form a quorum',
    );
  });
});

describe('one member', () => {
  beforeEach(async () => {
    cluster = await TestCluster.start({ members: 1 });
  });
  afterEach(() => cluster.stop());

  test('the only member keeps its later writes if a copy of its running data directory is written over it', async () => {
    const [member] = cluster.members as [MemberSlot];
    const copy = `${member.dataDir}.copy`;
    const restart = async (whileStopped = (): void => {}): Promise<void> => {
      await member.process.stop('SIGTERM');
      whileStopped();
      cluster.startMember(member);
      await healthy(member);
    };
    const write = async (name: string): Promise<Writer> => {
      const writer = new Writer(name, member.clientUrl).start();
      await until('writes', () => writer.acknowledged.size > 20);
      await writer.stop();
      return writer;
    };
    const writers = [await write('before')];
    cpSync(member.dataDir, copy, { recursive: true });
    await restart();
    writers.push(await write('after'));
    await restart(() => cpSync(copy, member.dataDir, { recursive: true }));
    expect(member.process.output).toContain('the data directory mixes two points in time');
    writers.push(await write('recovered'));
    await restart();
    await verifyWrites(cluster, writers);
  });

  test('a copy of a running member starts, although it reads the mark after later writes', async () => {
    const [member] = cluster.members as [MemberSlot];
    const [source, copy] = [member.dataDir, `${member.dataDir}.copy`];
    const before = new Writer('before', member.clientUrl).start();
    await until('writes', () => before.acknowledged.size > 20);
    await before.stop();
    cpSync(source, copy, { recursive: true, filter: (file) => !file.endsWith('/raft/mark') });
    const during = new Writer('during', member.clientUrl).start();
    const hasSideMark = (): boolean =>
      readdirSync(join(source, 'member/raft')).some((name) => name.startsWith('mark.'));
    await until('a later mark', () => during.acknowledged.size > 0 && hasSideMark());
    cpSync(join(source, 'member/raft/mark'), join(copy, 'member/raft/mark'));
    await during.stop();
    await member.process.stop('SIGKILL');
    rmSync(source, { recursive: true });
    renameSync(copy, source);
    cluster.startMember(member);
    await healthy(member);
    await verifyWrites(cluster, [before]);
  });
});
