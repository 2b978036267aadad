// Runs the first start of real members without `--auto-join`.
import { type HostOptions, JoinCluster } from '../testing/join-cluster.js';

function start(cluster: JoinCluster, numbers: number[], options: HostOptions = {}): void {
  for (const number of numbers) cluster.start(number, { ...options, autoJoin: null });
}

function outcomesAfterWaiting(cluster: JoinCluster, ...numbers: number[]): unknown[] {
  cluster.advance(8_000);
  return numbers.map((number) => cluster.host(number).outcome);
}

const WIPED = expect.objectContaining({ message: expect.stringContaining('has a wiped data') });

/** Starts `size` members, of which the last cannot learn of the decision. */
function withLateMember(size: number, options: HostOptions = {}): JoinCluster {
  const cluster = new JoinCluster(size);
  cluster.route = (from) => (from.number === size ? null : 1);
  start(cluster, [1, 2, 3].slice(0, size), options);
  cluster.until(() => cluster.host(size - 1).member !== null);
  cluster.crash(size);
  cluster.advance(5_000);
  cluster.route = () => 1;
  return cluster;
}

test('a majority waits for the last initial member, and then all start with their IDs', () => {
  const cluster = new JoinCluster(3);
  start(cluster, [1, 2]);
  expect(outcomesAfterWaiting(cluster, 1, 2)).toEqual([null, null]);
  expect(cluster.host(2).reason).toMatch(/host:3: it is unreachable.*may hold the data/);
  start(cluster, [3]);
  cluster.untilVoting(1, 2, 3);
  expect([1, 2, 3].map((number) => cluster.host(number).id)).toEqual([1n, 2n, 3n]);
});

test('two wiped members wait while the third is down, and exit when it returns', () => {
  const cluster = new JoinCluster(3);
  start(cluster, [1, 2, 3]);
  cluster.untilVoting(1, 2, 3);
  cluster.advance(1_000);
  cluster.wipe(1);
  cluster.wipe(2);
  cluster.crash(3);
  start(cluster, [1, 2]);
  expect(outcomesAfterWaiting(cluster, 1, 2)).toEqual([null, null]);
  start(cluster, [3]);
  expect(outcomesAfterWaiting(cluster, 1, 2)).toEqual([WIPED, WIPED]);
});

test.each([undefined, 'p'])('a late member follows the decision (restore point: %s)', (point) => {
  const options = point === undefined ? {} : { restorePoint: point };
  const cluster = withLateMember(3, options);
  start(cluster, [3], options);
  cluster.untilVoting(1, 2, 3);
  expect(cluster.host(3).outcome).toMatchObject({ memberId: 3n, restorePoint: point ?? null });
});

test.each([2, 3])('of %i members, one that was wiped before its first run joins', (size) => {
  const cluster = withLateMember(size);
  cluster.wipe(size);
  start(cluster, [size]);
  cluster.untilVoting(1, size);
  expect(cluster.host(size).outcome).toMatchObject({ type: 'join', memberId: BigInt(size) });
});

test('a directory that is reverted to before its first run does not follow the decision again', () => {
  const cluster = withLateMember(3);
  const early = cluster.host(3).record;
  start(cluster, [3]);
  cluster.untilVoting(3);
  cluster.advance(1_000);
  cluster.wipe(3);
  cluster.host(3).record = early;
  start(cluster, [3]);
  expect(outcomesAfterWaiting(cluster, 3)).toEqual([WIPED]);
});

test('late members follow the decision if the list spells their URLs differently', () => {
  const cluster = new JoinCluster(3);
  cluster.route = (from) => (from.number === 1 ? 1 : null);
  for (const number of [1, 2, 3])
    start(cluster, [number], { advertisePeerURLs: [`http://alias:${number}`] });
  cluster.until(() => cluster.host(1).member !== null);
  cluster.advance(2_000);
  cluster.route = () => 1;
  cluster.untilVoting(1, 2, 3);
});

// The running members have the token "a". Those that `member add` configures have the default.
test.each(['a', 'b'])('a wiped first member with the token %s finds later members', (token) => {
  const cluster = JoinCluster.running(1);
  for (const number of [2, 3]) cluster.start(number, { initial: [1, 2, 3] });
  cluster.untilVoting(2, 3);
  cluster.wipe(1);
  for (const number of [2, 3]) cluster.crash(number);
  start(cluster, [2, 3], { initial: [1, 2, 3] });
  cluster.advance(1_000);
  start(cluster, [1], { token });
  expect(outcomesAfterWaiting(cluster, 1)).toEqual([WIPED]);
});
