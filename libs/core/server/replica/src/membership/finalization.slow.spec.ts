import { FEATURE_SUPPORTED } from '@conclave/statemachine';
import { FeatureSet, RequestField, UpgradeReport } from '@conclave/wire';
import { proposal } from '../member-proposal.js';
import { MiniCluster, type MiniMember } from '../testing/mini-cluster.js';

const OLD = FEATURE_SUPPORTED;
/** A future release. */
const NEW = OLD + 1;
const seed = Number(process.env['SEED'] ?? 41);

class UpgradeCluster extends MiniCluster {
  readonly #features: number[];

  constructor(features: number[], autoFinalizeMs: number) {
    super({ members: 3, seed, features, autoFinalizeMs, flushIntervalMs: 200 });
    this.#features = features;
  }

  static ofOldRelease(autoFinalizeMs: number): UpgradeCluster {
    const cluster = new UpgradeCluster([OLD, OLD, OLD], autoFinalizeMs);
    cluster.reach(OLD);
    return cluster;
  }

  get numbers(): number[] {
    return this.members.flatMap(({ replica }) => replica?.machine.feature ?? []);
  }

  reach(feature: number, ms?: number): void {
    this.until(`number ${feature}`, () => this.numbers.every((n) => n === feature), ms);
  }

  restart(feature: number, ...positions: number[]): void {
    for (const at of positions) {
      const member = this.members[at] as MiniMember;
      this.crash(member);
      this.#features[at] = feature;
      this.start(member);
      this.until('the member serves', () => member.running.published);
    }
  }

  hold(): void {
    const report = UpgradeReport.create({ feature: NEW, held: true });
    const entry = proposal(RequestField.FEATURE_SET, FeatureSet.encode({ feature: 0, report }));
    let isApplied = false;
    this.members[0]?.running.propose(entry, 7_000, ({ ok }) => (isApplied = ok));
    this.until('the hold is applied', () => isApplied);
  }
}

describe(`automatic finalization (SEED=${seed})`, () => {
  test('is immediate in a new cluster', () => {
    const cluster = new UpgradeCluster([NEW, NEW, NEW], Number.POSITIVE_INFINITY);
    cluster.reach(NEW, 5_000);
    expect(cluster.leader?.running.machine.upgrade.isPending).toBe(false);
  });

  test('waits for the last member, and a downgrade restarts the delay', () => {
    const cluster = UpgradeCluster.ofOldRelease(10_000);
    cluster.restart(NEW, 0, 1);
    cluster.advance(12_000);
    cluster.restart(NEW, 2);
    cluster.advance(8_000);
    cluster.restart(OLD, 0);
    cluster.advance(4_000);
    cluster.restart(NEW, 0);
    cluster.advance(9_000);
    expect(cluster.numbers).toEqual([OLD, OLD, OLD]);
    cluster.reach(NEW, 3_000);
  });

  test('waits for a member that is disconnected, because it may be downgrading', () => {
    const cluster = UpgradeCluster.ofOldRelease(5_000);
    cluster.restart(NEW, 0, 1, 2);
    const follower = cluster.members.find((one) => one !== cluster.leader) as MiniMember;
    // The follower's reports still arrive.
    cluster.advance(4_500);
    for (const { running } of cluster.members) {
      if (running.isLeader)
        jest
          .spyOn(running, 'connectedForMs')
          .mockImplementation((id) => Number(id !== follower.id));
    }
    cluster.advance(5_000);
    expect(cluster.leader?.running.machine.upgrade.isDue).toBe(true);
    expect(cluster.numbers).toEqual([OLD, OLD, OLD]);
    jest.restoreAllMocks();
    cluster.reach(NEW, 3_000);
  });

  test('counts running time across restarts, but not downtime', () => {
    const cluster = UpgradeCluster.ofOldRelease(80_000);
    cluster.restart(NEW, 0, 1, 2);
    cluster.advance(62_000);
    for (const member of cluster.members) cluster.crash(member);
    cluster.nowMs += 3_600_000;
    for (const member of cluster.members) cluster.start(member);
    cluster.advance(15_000);
    expect(cluster.numbers).toEqual([OLD, OLD, OLD]);
    expect(cluster.leader?.running.machine.upgrade.remainingMs).toBeLessThanOrEqual(20_000);
    cluster.reach(NEW, 10_000);
  });

  test('stays held when other members lead, and after a downgrade', () => {
    const cluster = UpgradeCluster.ofOldRelease(1);
    cluster.restart(NEW, 0);
    cluster.hold();
    cluster.advance(2_000);
    cluster.restart(OLD, 0);
    cluster.advance(1_000);
    cluster.restart(NEW, 1, 2);
    const [first] = cluster.members as [MiniMember];
    cluster.crash(first);
    cluster.until('another member leads', () => cluster.leader !== undefined);
    cluster.restart(NEW, 0);
    cluster.advance(5_000);
    expect(cluster.numbers).toEqual([OLD, OLD, OLD]);
    const upgrades = cluster.members.map(({ running }) => running.machine.upgrade);
    expect(upgrades.map(({ isHeld }) => isHeld)).toEqual([true, true, true]);
  });
});
