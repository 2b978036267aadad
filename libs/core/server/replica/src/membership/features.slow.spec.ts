import { Random } from '@conclave/base';
import { featureTooLow } from '@conclave/statemachine';
import { LeaseGrantRequest, PutRequest } from '@conclave/wire';
import { MiniCluster } from '../testing/mini-cluster.js';
import type { MiniMember } from '../testing/mini-cluster.js';

const FIELD_PUT = 4;
const FIELD_GRANT = 8;
const seed = Number(process.env['SEED'] ?? 31);
const MINUTE = 60_000;

function propose(cluster: MiniCluster, field: number, body: Uint8Array): void {
  cluster.until('a leader', () => cluster.leader !== undefined);
  let ok: boolean | null = null;
  const session = { session: 0n, sequence: 0, lowestUnanswered: 0 };
  cluster.leader?.running.propose({ field, body, ...session }, 7_000, (result) => {
    ok = result.ok && result.result.ok;
  });
  cluster.until('the response', () => ok !== null);
  expect(ok).toBe(true);
}

function put(cluster: MiniCluster, key: string): void {
  const body = PutRequest.encode(PutRequest.create({ key: new TextEncoder().encode(key) }));
  propose(cluster, FIELD_PUT, body);
}

function numbers(cluster: MiniCluster): (number | null)[] {
  return cluster.members.map((m) => m.replica?.machine.feature ?? null);
}

/** Crashes a member and restarts it with a build that supports `feature`. */
function restart(cluster: MiniCluster, features: number[], at: number, feature: number): void {
  const member = cluster.members[at] as MiniMember;
  cluster.crash(member);
  features[at] = feature;
  cluster.start(member);
}

describe('a mixed-version cluster', () => {
  test('stops an older build at the entry that raises the feature number', () => {
    const features = [1, 1, 1];
    const cluster = new MiniCluster({
      members: 3,
      seed: seed + 2,
      features,
      flushIntervalMs: 60_000,
    });
    cluster.until('the number is raised', () => numbers(cluster).every((n) => n === 1));
    const [first] = cluster.members as [MiniMember];
    // The state was never flushed, so only the log has the new feature number.
    restart(cluster, features, 0, 0);
    expect(() => cluster.advance(5_000)).toThrow(featureTooLow(1, 0));
    expect(first.running.machine.feature).toBe(0);
    first.fatal = null;
    cluster.crash(first);
    features[0] = 1;
    cluster.start(first);
    cluster.until('it is back', () => numbers(cluster)[0] === 1);
    put(cluster, 'b');
    const flushed = new MiniCluster({ members: 1, seed, features, flushIntervalMs: 60 });
    flushed.until('the number is raised', () => numbers(flushed)[0] === 1);
    put(flushed, 'a');
    flushed.advance(2_000);
    expect(() => restart(flushed, features, 0, 0)).toThrow(featureTooLow(1, 0));
  });
});

describe('lease checkpoints', () => {
  const grant = (cluster: MiniCluster, ID: bigint, TTL: number): void =>
    propose(cluster, FIELD_GRANT, LeaseGrantRequest.encode({ ID, TTL }));

  test('let a lease expire close to its TTL despite repeated leader crashes', () => {
    const leaseCheckpointMs = 5_000;
    const features = [1, 1, 1];
    const cluster = new MiniCluster({ members: 3, seed, features, leaseCheckpointMs });
    const random = new Random(seed);
    cluster.until('the number is raised', () => numbers(cluster).every((n) => n === 1));
    grant(cluster, 7n, 120);
    const startMs = cluster.nowMs;
    let changes = 0;
    const has = (): boolean => cluster.leader?.running.machine.leases.exists(7n) !== false;
    while (has() && cluster.nowMs - startMs < 10 * MINUTE) {
      cluster.advance(8_000 + 20 * random.below(500));
      const { leader } = cluster;
      if (leader === undefined || !has()) continue;
      cluster.crash(leader);
      cluster.start(leader);
      cluster.until('another leader', () => cluster.leader !== undefined);
      changes++;
    }
    const livedMs = cluster.nowMs - startMs;
    expect(changes).toBeGreaterThan(5);
    expect(livedMs).toBeGreaterThanOrEqual(120_000);
    // Each leader change adds a checkpoint interval, an election and the lease extension.
    expect(livedMs).toBeLessThanOrEqual(120_000 + changes * (leaseCheckpointMs + 5_000) + 18_000);
  });
});
