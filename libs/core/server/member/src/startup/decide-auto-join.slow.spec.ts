import { proposeChange, removal } from '@conclave/api';
import { assertDefined } from '@conclave/base';
import { newJoinRecord, writeJoinRecord } from '@conclave/recovery';
import { JoinCluster } from '../testing/join-cluster.js';

const UNUSED = { isBackupUsed: false, point: null };
const USED = { isBackupUsed: true, point: null };

function startAll(cluster: JoinCluster, ...numbers: number[]): void {
  for (const number of numbers) cluster.start(number);
}

function expectNoBootstrap(cluster: JoinCluster, ...numbers: number[]): void {
  cluster.advance(8_000);
  expect(numbers.map((number) => cluster.host(number).outcome)).toEqual(numbers.map(() => null));
}

/** Starts three members, of which the last cannot learn of the decision. */
function withLateMember(): JoinCluster {
  const cluster = new JoinCluster(3);
  cluster.route = (from) => (from.number === 3 ? null : 1);
  startAll(cluster, 1, 2, 3);
  cluster.untilVoting(1, 2);
  cluster.route = () => 1;
  return cluster;
}

test.each([1, 2, 3])('%i empty members bootstrap with their configured IDs', (size) => {
  const cluster = JoinCluster.running(size);
  expect(cluster.names).toHaveLength(size);
  expect(cluster.host(size).id).toBe(BigInt(size));
});

test('a majority of empty members waits for the last one, and names it', () => {
  const cluster = new JoinCluster(3);
  startAll(cluster, 1, 2);
  expectNoBootstrap(cluster, 1, 2);
  expect(cluster.host(1).reason).toMatch(/every initial member.*host:3: it is unreachable/);
  cluster.start(3);
  cluster.untilVoting(1, 2, 3);
});

test('a member with a misspelled name reports the initial members', () => {
  const cluster = new JoinCluster(3);
  cluster.start(1, { name: 'n1' });
  expectNoBootstrap(cluster, 1);
  expect(cluster.host(1).reason).toContain('"n1" is not one of the initial members (m1, m2, m3)');
});

test('two wiped members neither bootstrap nor change a cluster that has no quorum', () => {
  const cluster = JoinCluster.running(3);
  cluster.wipe(1);
  cluster.wipe(2);
  cluster.crash(3);
  startAll(cluster, 1, 2);
  expectNoBootstrap(cluster, 1, 2);
  cluster.start(3);
  expectNoBootstrap(cluster, 1, 2);
  expect(cluster.host(1).reason).toContain('has no reachable leader');
});

test('an initial member that crashed before it bootstrapped keeps its ID', () => {
  const cluster = withLateMember();
  cluster.crash(3);
  cluster.start(3);
  cluster.untilVoting(3);
  expect(cluster.host(3).id).toBe(3n);
});

test('an initial member that was wiped before it published its name is replaced', () => {
  const cluster = withLateMember();
  cluster.wipe(3);
  cluster.start(3);
  cluster.untilVoting(3);
  expect(cluster.host(3).id).not.toBe(3n);
  expect(cluster.names).toEqual(['m1', 'm2', 'm3']);
});

test('initial members that were removed before they started join, and form no second cluster', () => {
  const cluster = new JoinCluster(3);
  cluster.route = (from) => (from.number === 1 ? 1 : null);
  startAll(cluster, 1, 2, 3);
  cluster.until(() => cluster.host(1).member !== null);
  cluster.crash(1);
  cluster.start(1, { force: true });
  cluster.untilVoting(1);
  cluster.route = () => 1;
  cluster.untilVoting(2, 3);
  expect(cluster.host(2).outcome).toMatchObject({ type: 'join' });
  expect(cluster.names).toEqual(['m1', 'm2', 'm3']);
});

test('a member that may only join advises listing a running member', () => {
  const cluster = new JoinCluster(3);
  const { startup } = cluster.start(1, { onlyJoins: true });
  let plan: unknown;
  startup?.plan((result) => (plan = result));
  cluster.until(() => plan !== undefined);
  expect(plan).toMatchObject({ advice: expect.stringContaining('add one of its members') });
});

test.each(['before', 'after'])('a join record from %s the first run is not reused', (when) => {
  const cluster = withLateMember();
  const early = cluster.host(3).record;
  cluster.untilVoting(3);
  cluster.advance(200);
  const record = when === 'before' ? early : cluster.host(3).record;
  cluster.wipe(3);
  cluster.host(3).record = record;
  cluster.start(3);
  cluster.untilVoting(3);
  expect(cluster.host(3).id).not.toBe(3n);
});

test('a member that is wiped between the two rounds is not in the decision', () => {
  const cluster = new JoinCluster(2);
  cluster.route = (_from, _to, request) => {
    if (request.type !== 'status' || !request.confirms) return 1;
    cluster.route = () => 1;
    cluster.wipe(2);
    cluster.start(2);
    return 1;
  };
  startAll(cluster, 1, 2);
  cluster.untilVoting(1, 2);
});

test('a wiped first member finds the cluster that has outgrown its configuration', () => {
  const cluster = JoinCluster.running(1);
  cluster.start(2, { initial: [1, 2, 3] });
  cluster.start(3, { initial: [1, 2, 3] });
  cluster.untilVoting(2, 3);
  cluster.wipe(1);
  cluster.start(1);
  cluster.untilVoting(1);
  expect(cluster.host(1).id).not.toBe(1n);
  expect(cluster.names).toEqual(['m1', 'm2', 'm3']);
});

test('all members start from the restore point of the coordinator', () => {
  const cluster = new JoinCluster(3);
  const hosts = [1, 2, 3].map((number) => cluster.start(number, { restorePoint: `p${number}` }));
  cluster.untilVoting(1, 2, 3);
  for (const { outcome } of hosts) expect(outcome).toMatchObject({ restorePoint: 'p1' });
});

test('every member reports a backup that forbids an empty cluster, until it no longer does', () => {
  const cluster = new JoinCluster(2);
  let result = USED;
  const hosts = [1, 2].map((n) => cluster.start(n, { readBackups: (done) => done(result) }));
  expectNoBootstrap(cluster, 1, 2);
  for (const { reason } of hosts)
    expect(reason).toContain('holds the backup of an existing cluster');
  result = UNUSED;
  cluster.untilVoting(1, 2);
});

test('the coordinator reads the backups again before it decides', () => {
  const cluster = new JoinCluster(1);
  let reads = 0;
  cluster.start(1, { readBackups: (done) => done(reads++ === 0 ? UNUSED : USED) });
  expectNoBootstrap(cluster, 1);
});

test('an unresponsive backup store does not keep a member from joining', () => {
  const cluster = JoinCluster.running(3);
  cluster.wipe(3);
  cluster.start(3, { readBackups: () => undefined });
  cluster.untilVoting(3);
});

test('the members of a used discovery token may restore a backup', () => {
  const cluster = new JoinCluster(1);
  cluster.start(1, { restorePoint: 'p', configured: { publishedId: 0xabn } });
  cluster.untilVoting(1);
});

test('members that have waited for a token give a running cluster time to publish to it', () => {
  const cluster = new JoinCluster(1);
  const configured = { isComplete: false, publishedId: null as bigint | null };
  cluster.start(1, { configured });
  cluster.advance(10_000);
  configured.isComplete = true;
  cluster.advance(2_500);
  configured.publishedId = 0xabn;
  expectNoBootstrap(cluster, 1);
});

test('a delayed decision is not adopted after its coordinator was wiped and decided again', () => {
  const cluster = new JoinCluster(2);
  cluster.route = (from) => (from.number === 2 ? null : 1);
  cluster.start(1, { restorePoint: 'old' });
  cluster.start(2, { restorePoint: 'unused' });
  cluster.until(() => cluster.host(1).member !== null);
  let isInFlight = false;
  cluster.route = (from) => {
    isInFlight ||= from.number === 2;
    return from.number === 2 ? 2_500 : 1;
  };
  cluster.until(() => isInFlight);
  cluster.wipe(1);
  cluster.start(1, { restorePoint: 'new' });
  // Lets the new coordinator's initial wait pass while the reply is still in flight.
  const now = cluster.clock.monotonicMs.bind(cluster.clock);
  cluster.clock.monotonicMs = () => now() + 5_000;
  cluster.untilVoting(1, 2);
  expect(cluster.host(2).outcome).toMatchObject({ restorePoint: 'new' });
});

test.each([
  [{ initial: [1, 2, 3] }, 'different --initial-cluster'],
  [{ token: 'b' }, 'different --initial-cluster-token'],
  [{ restorePoint: 'p' }, '--restore-from'],
  [{ readBackups: () => undefined }, 'the check for a backup has not finished'],
  [{ configured: { publishedId: 0xabn } }, 'belongs to the existing cluster ab'],
  [{ onlyJoins: true }, '--initial-cluster-state existing'],
] as const)('a member with %p prevents a bootstrap', (options, reason) => {
  const cluster = new JoinCluster(2);
  cluster.start(1);
  cluster.start(2, options);
  expectNoBootstrap(cluster, 1, 2);
  expect(cluster.host(1).reason).toContain(reason);
});

test('a member with unusable data prevents a bootstrap', () => {
  const cluster = JoinCluster.running(2);
  cluster.wipe(1);
  cluster.crash(2);
  cluster.start(1);
  cluster.start(2, { unusable: { cause: 'corrupt', message: '' } });
  expectNoBootstrap(cluster, 1, 2);
  expect(cluster.host(1).reason).toContain('unusable (corrupt)');
});

const TO_5 = { restorePoint: '5', restoreOptions: '--restore-to-revision 5' };

test('members with different restore flags wait, and name both', () => {
  const cluster = new JoinCluster(2);
  cluster.start(1, { restorePoint: 'latest' });
  cluster.start(2, TO_5);
  expectNoBootstrap(cluster, 1, 2);
  expect(cluster.host(1).reason).toMatch(
    /it has --restore-from --restore-to-revision 5, but this member has --restore-from$/,
  );
});

test.each([[[1]], [[1, 2, 3]]])(
  'an interrupted restore of %j follows corrected flags',
  (numbers) => {
    const cluster = new JoinCluster(numbers.length);
    const hosts = numbers.map((n) => cluster.start(n, { restorePoint: 'latest', stalls: true }));
    cluster.until(() => hosts.every(({ restoring }) => restoring === 'latest'));
    for (const number of numbers) cluster.crash(number);
    for (const number of numbers) cluster.start(number, TO_5);
    cluster.untilVoting(...numbers);
    for (const { outcome } of hosts) expect(outcome).toMatchObject({ restorePoint: '5' });
  },
);

test('a member whose flags were corrected too late waits, and joins with the earlier ones', () => {
  const cluster = new JoinCluster(3);
  const late = cluster.start(3, { restorePoint: 'latest', stalls: true });
  for (const number of [1, 2]) cluster.start(number, { restorePoint: 'latest' });
  cluster.untilVoting(1, 2);
  cluster.crash(3);
  cluster.start(3, TO_5);
  expectNoBootstrap(cluster, 3);
  expect(late.reason).toContain('the other members have started with --restore-from, but');
  cluster.crash(3);
  cluster.start(3, { restorePoint: 'newer' });
  cluster.untilVoting(3);
  expect(late.outcome).toMatchObject({ restorePoint: 'latest', memberId: 3n });
});

test('a stored decision without its restore flags continues, with a warning', () => {
  const cluster = new JoinCluster(2);
  const members = [1n, 2n].map((id) => ({
    id,
    peerURLs: [`http://host:${id}`],
    incarnation: id + 8n,
  }));
  for (const { id, incarnation } of members) {
    const decision = { clusterId: 6n, members, restorePoint: 'old' };
    writeJoinRecord(cluster.host(Number(id)).store, { ...newJoinRecord(incarnation), decision });
    cluster.start(Number(id), { restorePoint: 'new' });
  }
  cluster.untilVoting(1, 2);
  const warnings = [{ message: expect.stringContaining('but not its flags') }];
  expect(cluster.host(1).outcome).toMatchObject({ restorePoint: 'old', warnings });
});

describe('a waiting host with a copied name', () => {
  function withCopy(replaceDeadMs = 0) {
    const cluster = JoinCluster.running(3, replaceDeadMs);
    const number = (cluster.leader.number % 3) + 1;
    const name = `m${number}`;
    const copy = cluster.start(4, { name });
    cluster.until(() => copy.reason.includes('has the same name and is running'));
    return { cluster, number, name, copy };
  }

  test.each(['keeps running', 'reboots too'])(
    'does not evict a rebooting member if it %s',
    (is) => {
      const { cluster, number, name, copy } = withCopy();
      cluster.crash(number);
      if (is === 'reboots too') {
        cluster.crash(4);
        cluster.start(4, { name });
      }
      cluster.advance(30_000);
      expect(copy.reason).toMatch(
        `only be restarting, because it was running while this member waited; it is replaced after 900 s`,
      );
      cluster.start(number);
      cluster.untilVoting(number);
      expect([cluster.host(number).id, copy.outcome]).toEqual([BigInt(number), null]);
    },
  );

  test('does not take the place of a member that repairs itself', () => {
    const { cluster, number, copy } = withCopy();
    cluster.wipe(number);
    const host = cluster.start(number);
    cluster.until(() => host.votes, 10_000);
    expect(copy.outcome).toBeNull();
  });

  test('counts only the time in which the cluster has a leader toward --replace-dead-after', () => {
    const { cluster, number, copy } = withCopy(20_000);
    const other = (number % 3) + 1;
    for (const stopped of [number, other]) cluster.crash(stopped);
    cluster.advance(25_000);
    cluster.start(other);
    cluster.advance(18_000);
    expect(copy.outcome).toBeNull();
    cluster.until(() => copy.votes, 10_000);
    expect(cluster.names).toEqual(['m1', 'm2', 'm3']);
  });

  test('joins when an operator removes the member', () => {
    const { cluster, number, copy } = withCopy();
    cluster.crash(number);
    const { replica } = assertDefined(cluster.leader.member, 'the leader runs');
    const options = { maxLearners: 1, strictReconfigCheck: true };
    const change = () => removal(replica.machine, BigInt(number));
    proposeChange(
      { options, replica },
      change,
      () => null,
      5_000,
      () => undefined,
    );
    cluster.until(() => copy.votes, 10_000);
  });

  test('is held back by the reports of other members if it cannot reach that member', () => {
    const cluster = JoinCluster.running(3);
    const number = (cluster.leader.number % 3) + 1;
    cluster.route = (_from, to) => (to.number === number ? null : 1);
    const copy = cluster.start(4, { name: `m${number}` });
    cluster.advance(16_000);
    cluster.crash(number);
    cluster.advance(10_000);
    expect(copy.reason).toContain('may only be restarting');
  });
});
