/** The guarantees in an overload (ADR 17), with production members and gateways whose work takes time. */
import { sampledEach } from '@conclave/testkit/exhaustive';
import { type Attempt, Fleet, LEASE_MS, type Workload } from './fleet.js';
import { type ServerType, StormCluster, TIMEOUT_MS } from './storm-cluster.js';

const SEED = 1;
const CAPACITY_MS = 4_000;
/** As in the benchmark, the throughput excludes the start of a storm. */
const RAMP_MS = 5_000;
const MEASURED_MS = 5_000;
/** Retries keep the arrivals above half the capacity for more than one timeout after a storm. */
const RECOVERY_MS = TIMEOUT_MS + 10_000;
/** The time in which a busy server notices a cancellation. */
const CANCEL_MS = 200;

const served = (attempts: Attempt[]) => attempts.filter(({ outcome }) => outcome === 'ok');
const errors = (attempts: Attempt[]) =>
  attempts.filter((one) => one.endMs > 0 && one.outcome !== 'ok');
const largest = (numbers: number[]) => numbers.reduce((a, b) => Math.max(a, b), 0);

function runStorm(workload: Workload, server: ServerType, multiple: number) {
  const cluster = new StormCluster(SEED, server);
  const fleet = new Fleet(cluster, workload, SEED);
  const [dying, { terms }] = [fleet.addService(), cluster];
  cluster.advance(200);
  // Its lease is due about 4 s into the storm.
  dying.host.kill();
  const capacity = (1_000 * served(fleet.saturate(CAPACITY_MS)).length) / CAPACITY_MS;
  const closedLoopErrors = errors(fleet.attempts);
  const closedLoopSuspensions = fleet.suspensions;
  const hadLease = fleet.hasLease(dying);
  const startMs = cluster.time.nowMs;
  fleet.offer(multiple * capacity, RAMP_MS);
  const storm = fleet.offer(multiple * capacity, MEASURED_MS);
  const hasExpired = hadLease && !fleet.hasLease(dying);
  const bystander = fleet.attempts.filter((one) => one.isBystander && one.startMs >= startMs);
  fleet.offer(capacity / 2, RECOVERY_MS);
  const endMs = cluster.time.nowMs;
  const afterward = fleet.offer(capacity / 2, 2 * TIMEOUT_MS).filter((one) => one.startMs >= endMs);
  const servedShare = (1_000 * served(storm).length) / MEASURED_MS / capacity;
  return {
    cluster,
    fleet,
    terms,
    closedLoopErrors,
    closedLoopSuspensions,
    hasExpired,
    bystander,
    afterward,
    servedShare,
  };
}

sampledEach<Parameters<typeof runStorm>>(
  describe,
  [
    ['writes', 'member', 2],
    ['writes', 'gateway', 2],
    ['lists', 'member', 4],
    ['lists', 'gateway', 4],
  ],
  [
    ['writes', 'member', 4],
    ['writes', 'gateway', 4],
    ['lists', 'member', 2],
    ['lists', 'gateway', 2],
  ],
)('%s at a %s, at %d times the capacity', (workload, server, multiple) => {
  let run: ReturnType<typeof runStorm>;
  beforeAll(() => void (run = runStorm(workload, server, multiple)));

  // A known failure in about half of all seeds: up to four lists wait for 90% of their timeout, and are rejected.
  const starvesLists = workload === 'lists' && server === 'member';
  (starvesLists ? test.failing : test)(
    'the closed loop that measures the capacity gets no error',
    () => {
      expect(run.closedLoopErrors.slice(0, 3)).toEqual([]);
    },
  );

  test('that closed loop gets no suspension', () => {
    expect(run.closedLoopSuspensions).toBe(0);
  });

  test('there is no election, and only the lease of a dead client expires', () => {
    expect(run.cluster.terms).toEqual(run.terms);
    expect(run.fleet.renewalGapMs).toBeLessThan(LEASE_MS);
    expect(run.hasExpired).toBe(true);
  });

  // A known failure, at 44%: a resumed client sends its oldest writes first, and they are about to expire.
  const isKnownToFail = [workload, server, multiple].join() === 'writes,member,4';
  (isKnownToFail ? test.failing : test)('half the capacity is served in time', () => {
    expect(run.servedShare).toBeGreaterThanOrEqual(0.5);
  });

  test('a client below its share is served', () => {
    expect(served(run.bystander).length / run.bystander.length).toBeGreaterThanOrEqual(0.95);
  });

  test('a rejected request has no effect', () => {
    expect(run.fleet.rejected.length).toBeGreaterThan(0);
    expect(run.fleet.rejected.filter((one) => one.effectMs !== null).slice(0, 3)).toEqual([]);
  });

  if (workload === 'writes') {
    test('a watcher receives each write within 3 s of its response', () => {
      const { nowMs } = run.cluster.time;
      const delays = served(run.fleet.attempts).map((one) => (one.effectMs ?? nowMs) - one.endMs);
      expect(largest(delays)).toBeLessThan(3_000);
    });
  } else {
    test('no list is read for a caller that has gone', () => {
      const delays = errors(run.fleet.attempts).map((one) => (one.effectMs ?? 0) - one.endMs);
      expect(largest(delays)).toBeLessThan(CANCEL_MS);
    });
  }

  test('service is normal 10 s after the arrivals have fallen', () => {
    expect(errors(run.afterward).slice(0, 3)).toEqual([]);
    expect(largest(run.afterward.map((one) => one.endMs - one.startMs))).toBeLessThan(1_000);
  });
});
