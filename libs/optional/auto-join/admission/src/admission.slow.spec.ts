import { type ContactReply, findLeader } from '@conclave/recovery';
import { FEATURE_SUPPORTED } from '@conclave/statemachine';
import { type MembershipChange, addition, proposeChange, removal } from '@conclave/api';
import { assertDefined } from '@conclave/base';
import { memberProposal } from '@conclave/replica';
import { AlarmAction, AlarmRequest, AlarmType, RequestField } from '@conclave/wire';
import { JoinCluster } from '../../../../core/server/member/src/testing/join-cluster.js';

const CORRUPT = { unusable: { cause: 'corrupt', message: '' } } as const;
const REMOVED = { unusable: { cause: 'removed', message: '' } } as const;
const THREE = ['m1', 'm2', 'm3'];

let cluster: JoinCluster;
beforeEach(() => void (cluster = JoinCluster.running(3)));

const replica = () => assertDefined(cluster.leader.member, 'the leader runs').replica;
const follower = (): number => (cluster.leader.number % 3) + 1;

function change(step: MembershipChange): void {
  const options = { maxLearners: 1, strictReconfigCheck: true };
  proposeChange(
    { options, replica: replica() },
    () => step,
    () => null,
    5_000,
    () => undefined,
  );
  cluster.advance(1_500);
}

test.each(['leader', 'follower'])('a wiped %s votes again under a new ID within 10 s', (role) => {
  const number = role === 'leader' ? cluster.leader.number : follower();
  cluster.wipe(number);
  const host = cluster.start(number);
  cluster.until(() => host.votes, 10_000);
  expect(cluster.names).toEqual(THREE);
  expect(replica().machine.isRemoved(BigInt(number))).toBe(true);
});

test('two wiped members of five are both replaced', () => {
  cluster = JoinCluster.running(5);
  for (const number of [1, 2]) cluster.wipe(number);
  for (const number of [1, 2]) cluster.start(number);
  cluster.untilVoting(1, 2);
  expect(cluster.names).toEqual([...THREE, 'm4', 'm5']);
});

test('a dead member is replaced by one of the same name at a new address', () => {
  const number = follower();
  cluster.crash(number);
  cluster.start(4, { name: `m${number}` });
  cluster.advance(4_000);
  expect(replica().machine.isRemoved(BigInt(number))).toBe(false);
  cluster.untilVoting(4);
  expect(cluster.names).toEqual(THREE);
});

test('a member that is partitioned only from the leader is not replaced', () => {
  const number = follower();
  cluster.network.cut.add(`${cluster.leader.id}>${number}`).add(`${number}>${cluster.leader.id}`);
  const twin = cluster.start(4, { name: `m${number}` });
  cluster.advance(8_000);
  expect(twin.reason).toContain('has the same name and is running');
});

test('the leader itself refuses to replace a connected member', () => {
  const { clusterId } = replica();
  const base = {
    type: 'add',
    staysLearner: false,
    token: '',
    clusterId,
    memberId: 99n,
    feature: 99,
  } as const;
  const respond = jest.fn();
  const request = { ...base, name: `m${follower()}`, peerURLs: ['http://host:9'] };
  cluster.leader.handle?.(request, respond);
  cluster.advance(200);
  expect(respond).toHaveBeenCalledWith({ type: 'wait', reason: expect.stringMatching(/running/) });
});

test.each(['crash', 'wipe'] as const)('a %s after a lost admission leaves no learner', (fault) => {
  cluster.route = (_from, _to, { type }) => (type === 'add' ? 9_000 : 1);
  cluster.start(4);
  cluster.until(() => cluster.names.includes('m4*'));
  cluster[fault](4);
  cluster.route = () => 1;
  cluster.start(4);
  cluster.untilVoting(4);
  expect(cluster.names).toEqual([...THREE, 'm4']);
});

test('a learner that restarts is still promoted', () => {
  cluster.route = (_from, _to, { type }) => (type === 'promote' ? null : 1);
  const host = cluster.start(4);
  cluster.until(() => host.member?.replica.published === true);
  cluster.crash(4);
  cluster.route = () => 1;
  cluster.start(4);
  cluster.untilVoting(4);
});

test("an operator's learner keeps its ID and role, and counts toward the learner limit", () => {
  change(addition(44n, ['http://host:4'], true));
  cluster.start(4);
  const number = follower();
  cluster.wipe(number);
  const host = cluster.start(number);
  cluster.advance(8_000);
  expect(cluster.host(4).id).toBe(44n);
  expect(cluster.names).toEqual([...THREE, 'm4*']);
  expect(host.reason).toContain('--max-learners is 1; learner 2c');
});

test('a new member joins neither of two leaders', () => {
  const status = (memberId: bigint): ContactReply => {
    const peer = {
      id: memberId,
      name: '',
      peerURLs: [],
      isConnected: true,
      isPermanentLearner: false,
    };
    const rest = { term: Number(memberId), incarnations: [], decision: null, members: [peer] };
    return {
      peerURLs: [],
      reply: { type: 'member', clusterId: 1n, memberId, isLeader: true, ...rest },
    };
  };
  expect(findLeader([status(2n), status(2n)])).toMatchObject({ memberId: 2n });
  expect(findLeader([status(2n), status(3n)])).toContain('several members are leaders');
});

test('a permanent learner stays one through repeated repairs', () => {
  change(addition(44n, ['http://host:4'], true));
  const host = cluster.start(4);
  const ids = new Set<bigint | undefined>();
  for (const options of [{}, CORRUPT, {}]) {
    cluster.until(() => host.member?.replica.published === true);
    ids.add(host.id);
    cluster[options === CORRUPT ? 'crash' : 'wipe'](4);
    cluster.start(4, options);
  }
  cluster.advance(10_000);
  expect(cluster.names).toEqual([...THREE, 'm4*']);
  expect(ids.add(host.id).size).toBe(4);
});

test('a new member that a dead one blocks reports the flag that would replace it', () => {
  cluster.crash(follower());
  cluster.advance(10_000);
  const host = cluster.start(4);
  cluster.advance(10_000);
  expect(host.reason).toContain('set --replace-dead-after');
});

describe('with --replace-dead-after', () => {
  const without = (number: number): string[] => THREE.filter((name) => name !== `m${number}`);
  beforeEach(() => void (cluster = JoinCluster.running(3, 20_000)));

  test('a dead member is removed only when its replacement is ready', () => {
    const dead = follower();
    cluster.crash(dead);
    cluster.advance(25_000);
    expect(cluster.names).toEqual(THREE);
    cluster.start(4);
    cluster.untilVoting(4);
    expect(cluster.names).toEqual([...without(dead), 'm4']);
  });

  test('a member that returns in time stays', () => {
    const dead = follower();
    cluster.crash(dead);
    const host = cluster.start(4);
    cluster.advance(15_000);
    expect(cluster.names).toEqual([...THREE, 'm4*']);
    expect(host.reason).toContain('unless it returns');
    cluster.start(dead);
    cluster.untilVoting(4, dead);
    expect(cluster.names).toEqual([...THREE, 'm4']);
  });

  test('a replacement that dies as a learner is replaced too', () => {
    const dead = follower();
    cluster.crash(dead);
    cluster.start(4);
    cluster.advance(5_000);
    cluster.crash(4);
    const host = cluster.start(5);
    cluster.until(() => host.votes, 30_000);
    expect(cluster.names).toEqual([...without(dead), 'm5']);
  });

  test('a dead permanent learner is not replaced', () => {
    change(addition(44n, ['http://host:4'], true));
    const learner = cluster.start(4);
    cluster.until(() => learner.member?.replica.published === true);
    cluster.crash(4);
    cluster.start(5);
    cluster.advance(30_000);
    expect(cluster.names).toEqual([...THREE, 'm4*']);
  });

  describe('a forked member', () => {
    // Only m3 keeps the entries of one term, because the disks of m1 and m2 are reverted.
    beforeEach(() => {
      const run = (...numbers: number[]): void => {
        for (const number of numbers) cluster.start(number);
        cluster.untilVoting(...numbers);
        cluster.advance(1_000);
      };
      for (const number of [1, 2, 3]) cluster.crash(number);
      const copies = [1, 2].map((number) => cluster.host(number).home.copy());
      run(1, 2, 3);
      for (const number of [1, 2, 3]) cluster.crash(number);
      for (const [i, copy] of copies.entries()) cluster.host(i + 1).home = copy;
      run(1, 2);
      cluster.start(3);
      cluster.until(() => replica().timeline.forks.some(({ peerId }) => peerId === 3n));
    });

    test.each([
      ['running', 'm4'],
      ['stopped', 'm4'],
      ['stopped', 'm3'],
    ])('and is %s is not replaced by a new host named %s', (state, name) => {
      if (state === 'stopped') cluster.crash(3);
      const host = cluster.start(4, { name });
      cluster.advance(30_000);
      expect(replica().machine.isRemoved(3n)).toBe(false);
      if (name === 'm3') expect(host.reason).toContain('it has forked');
      change(removal(replica().machine, 3n));
      cluster.untilVoting(4);
      expect(cluster.names).toEqual(['m1', 'm2', name]);
    });

    test('is not replaced after all other members have restarted', () => {
      cluster.advance(6_000);
      for (const number of [3, 1, 2]) cluster.crash(number);
      const saved = cluster.host(1).home.peerFiles.readSync('forks') ?? new Uint8Array();
      expect(Buffer.from(saved).toString()).toMatch(/^conclave-forks 1\n3 \d+\n$/);
      for (const number of [1, 2]) cluster.start(number);
      const host = cluster.start(4, { name: 'm3' });
      cluster.advance(30_000);
      expect(host.reason).toContain('it has forked');
      expect(replica().machine.isRemoved(3n)).toBe(false);
      change(removal(replica().machine, 3n));
      cluster.untilVoting(4);
      cluster.advance(2_000);
      expect(replica().timeline.forks).toEqual([]);
      expect(cluster.leader.home.peerFiles.readSync('forks')).toEqual(
        new Uint8Array(Buffer.from('conclave-forks 1\n')),
      );
    });

    test('replaces itself once its data has been moved aside', () => {
      cluster.wipe(3);
      cluster.start(3);
      cluster.untilVoting(3);
      expect(cluster.names).toEqual(THREE);
    });
  });

  test('one new member replaces one dead member', () => {
    cluster = JoinCluster.running(5, 20_000);
    for (const number of [1, 2]) cluster.crash(number);
    const host = cluster.start(6);
    cluster.until(() => host.votes, 40_000);
    expect(cluster.names).toHaveLength(5);
  });
});

test('nothing changes while a member runs without the flag', () => {
  const number = follower();
  cluster.crash(number);
  cluster.start(number, { autoJoin: null });
  cluster.untilVoting(number);
  const host = cluster.start(4);
  cluster.advance(8_000);
  expect(host.reason).toContain(`every member must have --auto-join; http://host:${number}`);
  expect(cluster.names).toEqual(THREE);
});

test('a build that is too old for the cluster fails without a change', () => {
  const host = cluster.start(4, { feature: 0 });
  cluster.until(() => host.outcome !== null);
  expect(host.outcome).toMatchObject({ message: expect.stringMatching(/feature/) });
  expect(cluster.names).toEqual(THREE);
});

test('corrupt data is moved aside only once there is a quorum', () => {
  cluster.crash(2);
  cluster.crash(3);
  const host = cluster.start(3, CORRUPT);
  cluster.advance(8_000);
  expect(host.movedAside).toBe(0);
  cluster.start(2);
  cluster.untilVoting(3);
  expect(host.movedAside).toBe(1);
});

test('a CORRUPT alarm stops the member, and is disarmed when it has been replaced', () => {
  const host = cluster.host(follower());
  const alarm = { action: AlarmAction.ACTIVATE, memberID: BigInt(host.number) };
  const body = AlarmRequest.encode({ ...alarm, alarm: AlarmType.CORRUPT });
  replica().propose(memberProposal(RequestField.ALARM, body), 5_000, () => undefined);
  cluster.until(() => host.fatal !== null);
  expect(host.fatal).toMatch(/^corrupt: a CORRUPT alarm/);
  cluster.crash(host.number);
  cluster.start(host.number, CORRUPT);
  cluster.untilVoting(host.number);
  expect(replica().machine.alarms).toEqual([]);
});

test('a removed member stays out, unless it is configured to rejoin', () => {
  const number = follower();
  cluster.crash(number);
  change(removal(replica().machine, BigInt(number)));
  const host = cluster.start(number, REMOVED);
  cluster.until(() => host.outcome !== null);
  expect([host.outcome, host.movedAside]).toEqual([
    expect.objectContaining({ code: 'removed' }),
    0,
  ]);
  cluster.start(number, { ...REMOVED, rejoinsAfterRemoval: true });
  cluster.untilVoting(number);
});

test('a copy from before a replacement replaces the successor', () => {
  cluster.wipe(3);
  cluster.start(3);
  cluster.untilVoting(3);
  cluster.crash(3);
  const host = cluster.start(3, REMOVED);
  cluster.untilVoting(3);
  expect([cluster.names, host.movedAside]).toEqual([THREE, 1]);
});

describe('a standby', () => {
  const STANDBY = { standby: true, onlyJoins: true, settings: { standby: true } };

  function withStandby(): JoinCluster {
    const cluster = JoinCluster.running(3);
    cluster.start(4, STANDBY);
    cluster.until(
      () => cluster.leader.member?.replica.machine.members.some((m) => m.isStandby) === true,
    );
    return cluster;
  }

  test('stays a learner, and leaves room for the repair of a voter', () => {
    const cluster = withStandby();
    cluster.wipe(3);
    cluster.start(3);
    cluster.untilVoting(3);
    expect(cluster.names).toEqual(['m1', 'm2', 'm3', 'm4*']);
  });

  test('holds up an upgrade only while it is connected', () => {
    const cluster = withStandby();
    const feature = FEATURE_SUPPORTED + 1;
    for (const number of [1, 2, 3]) {
      cluster.crash(number);
      cluster.start(number, { feature, settings: { autoFinalizeMs: 1_000 } });
      cluster.untilVoting(number);
    }
    cluster.advance(5_000);
    const current = (): number | undefined => cluster.host(1).member?.replica.machine.feature;
    expect(current()).toBe(FEATURE_SUPPORTED);
    cluster.crash(4);
    cluster.until(() => current() === feature);
    cluster.start(4, { ...STANDBY, feature });
    cluster.until(() => cluster.host(4).member?.replica.machine.feature === feature);
  });

  test('does not replace a voter of the same name', () => {
    const cluster = JoinCluster.running(3);
    cluster.wipe(3);
    const host = cluster.start(3, STANDBY);
    cluster.advance(15_000);
    expect([cluster.names, host.reason]).toEqual([
      THREE,
      expect.stringContaining('does not replace voting'),
    ]);
  });
});

describe('the size of a discovery token', () => {
  const LIMITED = { configured: { votersMax: 3 } };

  test('a member that replaces no other waits, and joins with a higher limit', () => {
    const host = cluster.start(4, LIMITED);
    cluster.advance(10_000);
    expect(cluster.names).toEqual(THREE);
    expect(host.reason).toContain('--grow-to 4');
    cluster.crash(4);
    cluster.start(4, { configured: { votersMax: 4 } });
    cluster.untilVoting(4);
  });

  test.each([
    [3, true],
    [2, false],
  ])('with a limit of %i, whether a removal is advised is %s', (votersMax, isAdvised) => {
    const host = cluster.start(4, { configured: { votersMax } });
    cluster.advance(10_000);
    expect(host.reason).toContain('use its --name');
    expect(host.reason?.includes('member remove')).toBe(isAdvised);
  });

  test('only one of two members takes the last place', () => {
    for (const number of [4, 5]) cluster.start(number, { configured: { votersMax: 4 } });
    cluster.advance(20_000);
    expect(cluster.names).toEqual([...THREE, expect.stringMatching(/^m[45]$/)]);
  });

  test('a standby joins, and takes no place', () => {
    cluster.start(4, { ...LIMITED, standby: true, settings: { standby: true } });
    cluster.until(() => cluster.names.includes('m4*'));
    cluster.start(5, { configured: { votersMax: 4 } });
    cluster.untilVoting(5);
  });

  test('a waiting member does not take the place of a slow replacement', () => {
    const number = follower();
    cluster.start(4, LIMITED);
    cluster.route = (from, _to, { type }) => (from.number === number && type === 'add' ? 5_000 : 1);
    cluster.wipe(number);
    cluster.start(number, LIMITED);
    cluster.untilVoting(number);
    cluster.advance(10_000);
    expect(cluster.names).toEqual(THREE);
  });

  test('the place of a replacement that never returns becomes free', () => {
    const number = follower();
    cluster.route = (from, _to, { type }) => (from.number === number && type === 'add' ? 5_000 : 1);
    cluster.wipe(number);
    cluster.start(number, LIMITED);
    cluster.until(() => cluster.names.length === 2);
    cluster.crash(number);
    const host = cluster.start(4, LIMITED);
    cluster.until(() => host.votes, 60_000);
  });

  test('with --replace-dead-after, a member that starts early waits for a dead one', () => {
    cluster = JoinCluster.running(3, 20_000);
    const number = follower();
    const host = cluster.start(4, LIMITED);
    cluster.crash(number);
    cluster.advance(10_000);
    cluster.start(number);
    cluster.advance(30_000);
    expect(cluster.names).toEqual(THREE);
    cluster.crash(number);
    cluster.until(() => host.votes, 60_000);
    expect(cluster.names).toEqual([...THREE.filter((name) => name !== `m${number}`), 'm4']);
  });

  test.each([5, 6])('host %d replaces a member of a cluster that is above the size', (number) => {
    cluster = JoinCluster.running(5, 6_000);
    cluster.wipe(5);
    const host = cluster.start(number, LIMITED);
    cluster.until(() => host.votes, 60_000);
    expect(cluster.names).toEqual([...THREE, 'm4', `m${number}`]);
  });
});
