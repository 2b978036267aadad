import { encodeUtf8 } from '@conclave/base';
import { FEATURE_MIN, FEATURE_SUPPORTED } from '@conclave/statemachine';
import { FeatureSet, PutRequest, RequestField, UpgradeReport } from '@conclave/wire';
import { proposal } from '../member-proposal.js';
import { MiniCluster, type MiniMember, type MiniOptions } from '../testing/mini-cluster.js';

const OLD = FEATURE_MIN - 1;
const seed = Number(process.env['SEED'] ?? 43);

type Settings = { -readonly [K in keyof MiniOptions]: MiniOptions[K] } & { features: number[] };

/** Three members that have stored a key under an older release. */
class OldCluster extends MiniCluster {
  readonly settings: Settings;

  constructor(feature = OLD) {
    const settings = { members: 3, seed, features: [feature, feature, feature] };
    super(settings);
    this.settings = settings;
    this.untilReady();
    this.commit(RequestField.PUT, PutRequest.encode(PutRequest.create({ key: encodeUtf8('a') })));
  }

  get numbers(): number[] {
    return this.members.flatMap(({ replica }) => replica?.machine.feature ?? []);
  }

  at(position: number): MiniMember {
    return this.members[position] as MiniMember;
  }

  commit(field: number, body: Uint8Array): void {
    let isApplied = false;
    this.leader?.running.propose(proposal(field, body), 7_000, ({ ok }) => (isApplied = ok));
    this.until('the entry is applied', () => isApplied);
  }

  hold(): void {
    const report = UpgradeReport.create({ feature: FEATURE_MIN, held: true });
    this.commit(RequestField.FEATURE_SET, FeatureSet.encode({ feature: 0, report }));
  }

  stopAll(): void {
    for (const member of this.members) {
      this.crash(member);
      member.fatal = null;
    }
  }

  startWith(feature: number, ...positions: number[]): void {
    for (const position of positions) {
      this.settings.features[position] = feature;
      this.start(this.at(position));
    }
  }

  untilReady(): void {
    this.until('the running members are ready', () =>
      this.members.every(({ process }) => process?.readiness.isReady ?? true),
    );
  }

  /** Shows that the number was not raised, because the old release still serves the data. */
  expectOldReleaseToRun(): void {
    this.stopAll();
    this.startWith(OLD, 0, 1, 2);
    this.untilReady();
    expect(this.numbers).toEqual([OLD, OLD, OLD]);
  }

  expectRaised(): void {
    for (const { replica } of this.members) {
      if (replica === null) continue;
      const { feature, store, clusterVersion } = replica.machine;
      expect({ feature, keys: store.keyCount }).toEqual({ feature: FEATURE_MIN, keys: 1 });
      expect(clusterVersion).not.toBe('');
    }
  }
}

describe(`older data (SEED=${seed})`, () => {
  test.each([2, 9, OLD])('is raised from %i before any member serves', (feature) => {
    const cluster = new OldCluster(feature);
    cluster.stopAll();
    cluster.startWith(FEATURE_SUPPORTED, 0, 1, 2);
    cluster.afterTask = () => {
      for (const { process } of cluster.members)
        if (process?.readiness.isOpen) expect(process.replica.machine.feature).toBe(FEATURE_MIN);
    };
    cluster.untilReady();
    cluster.expectRaised();
    cluster.until('the version is current', () =>
      cluster.members.every(({ running }) => running.machine.clusterVersion === '3.7.0'),
    );
  });

  test('is not served to gateways by a member without a quorum', () => {
    const cluster = new OldCluster();
    cluster.stopAll();
    cluster.startWith(FEATURE_SUPPORTED, 0);
    cluster.advance(10_000);
    expect(cluster.at(0).process?.readiness.isOpen).toBe(false);
  });

  test('is raised without an absent member, which keeps its attributes and can return', () => {
    const cluster = new OldCluster();
    const before = cluster.at(0).running.machine.members[2];
    cluster.stopAll();
    cluster.startWith(FEATURE_SUPPORTED, 0, 1);
    cluster.untilReady();
    expect(cluster.at(0).running.machine.members[2]).toEqual({ ...before, feature: FEATURE_MIN });
    cluster.startWith(FEATURE_SUPPORTED, 2);
    cluster.untilReady();
    cluster.expectRaised();
  });

  test('is raised if all members are killed at any step of the raise', () => {
    for (let step = 0, isComplete = false; !isComplete; step += 3) {
      const cluster = new OldCluster();
      cluster.stopAll();
      cluster.startWith(FEATURE_SUPPORTED, 0, 1);
      let tasks = 0;
      let isKilled = false;
      // The raise begins when the leader publishes the absent member.
      const firstIndex = cluster.at(0).log.lastIndex + 4;
      cluster.afterTask = () => {
        if (isKilled || (cluster.leader?.log.lastIndex ?? 0) < firstIndex || tasks++ < step) return;
        isComplete = cluster.numbers.every((number) => number === FEATURE_MIN);
        isKilled = true;
        cluster.stopAll();
      };
      cluster.until('the members are killed', () => isKilled);
      // The first member may have had the only copy of the raise.
      cluster.startWith(FEATURE_SUPPORTED, 1, 2);
      cluster.untilReady();
      cluster.startWith(FEATURE_SUPPORTED, 0);
      cluster.untilReady();
      cluster.expectRaised();
    }
  });

  test('is not raised in a rolling upgrade, and the upgraded member exits', () => {
    const cluster = new OldCluster();
    cluster.crash(cluster.at(0));
    cluster.startWith(FEATURE_SUPPORTED, 0);
    expect(() => cluster.advance(10_000)).toThrow(
      /^member 1: .* an older release is running \(member m2, member m3\)\. To upgrade, save a backup, stop all/,
    );
    cluster.expectOldReleaseToRun();
  });

  test('is not raised if an older member responds only after the others have a leader', () => {
    const cluster = new OldCluster();
    cluster.stopAll();
    cluster.startWith(FEATURE_SUPPORTED, 0, 1);
    cluster.until('there is a leader', () => cluster.leader !== undefined);
    cluster.advance(2_000);
    // Its connection is refused, so only the handshake shows it.
    for (const id of [1n, 2n]) cluster.network.ends.get(id)?.side.releaseSeen(3n, true);
    expect(() => cluster.advance(10_000)).toThrow('an older release is running (member m3)');
    cluster.expectOldReleaseToRun();
  });

  test('is raised if the older member has stopped before there was a leader', () => {
    const cluster = new OldCluster();
    cluster.stopAll();
    cluster.startWith(FEATURE_SUPPORTED, 0);
    cluster.network.ends.get(1n)?.side.releaseSeen(3n, true);
    cluster.advance(5_000);
    cluster.startWith(FEATURE_SUPPORTED, 1);
    cluster.untilReady();
    cluster.expectRaised();
  });

  test('is still served if an older member appears after the raise', () => {
    const cluster = new OldCluster();
    cluster.stopAll();
    cluster.startWith(FEATURE_SUPPORTED, 0, 1);
    cluster.untilReady();
    cluster.crash(cluster.at(1));
    cluster.startWith(FEATURE_SUPPORTED, 1);
    cluster.afterTask = () => {
      for (const { side } of cluster.network.ends.values()) side.releaseSeen(3n, true);
    };
    cluster.untilReady();
    cluster.expectRaised();
  });

  test.each([
    { cause: 'the upgrade is held', prevent: (cluster: OldCluster) => cluster.hold() },
    {
      cause: '--auto-finalize-after is never',
      prevent: (cluster: OldCluster) => void (cluster.settings.autoFinalizeMs = Infinity),
    },
  ])('is raised only with --finalize-upgrade if $cause', ({ cause, prevent }) => {
    const cluster = new OldCluster();
    prevent(cluster);
    // A value that is left over from an earlier upgrade is not an approval.
    for (const approvedFeature of [0, OLD]) {
      cluster.stopAll();
      cluster.settings.approvedFeature = approvedFeature;
      cluster.startWith(FEATURE_SUPPORTED, 0, 1, 2);
      const message = new RegExp(`${cause}\\. .* with --finalize-upgrade=${FEATURE_MIN} on each`);
      expect(() => cluster.advance(10_000)).toThrow(message);
      cluster.expectOldReleaseToRun();
    }
    cluster.stopAll();
    cluster.settings.approvedFeature = FEATURE_MIN;
    cluster.startWith(FEATURE_SUPPORTED, 0, 1, 2);
    cluster.untilReady();
    cluster.expectRaised();
  });

  test('is not raised if an absent member has reported that it never finalizes by itself', () => {
    const cluster = new OldCluster();
    const report = UpgradeReport.create({ memberID: 3n, feature: FEATURE_MIN, delayMs: 0 });
    cluster.commit(RequestField.FEATURE_SET, FeatureSet.encode({ feature: 0, report }));
    cluster.stopAll();
    cluster.startWith(FEATURE_SUPPORTED, 0, 1);
    expect(() => cluster.advance(10_000)).toThrow('--auto-finalize-after is never');
    cluster.expectOldReleaseToRun();
  });

  test('is not raised beside an older member even with --finalize-upgrade', () => {
    const cluster = new OldCluster();
    cluster.crash(cluster.at(0));
    cluster.settings.approvedFeature = FEATURE_MIN;
    cluster.startWith(FEATURE_SUPPORTED, 0);
    expect(() => cluster.advance(10_000)).toThrow('an older release is running');
  });
});
