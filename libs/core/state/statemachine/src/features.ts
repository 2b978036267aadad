/**
 * The cluster's feature numbers.
 *
 * A build supports features 1 to `FEATURE_SUPPORTED`. The cluster's feature number is replicated
 * state and never decreases. A log entry raises it once every member, including learners, has
 * published its support. The leader of a new cluster does so for members that have never started.
 * Above `AUTOMATIC_FEATURE_MAX`, that entry is the finalization of an upgrade,
 * which waits for an operator or a timer so that a downgrade is possible until then.
 *
 * Apply may branch only on the cluster's number, never on what the build supports, so that
 * different builds produce the same result for every entry. Give a new feature a number that
 * no release has, and guard it with `feature >= Feature.X`.
 */

export const Feature = {
  /** `LeaseCheckpoint` entries, which preserve a lease's remaining TTL across leader changes. */
  LEASE_CHECKPOINT: 1,
  /**
   * A voter is demoted by a joint change, and removed once its vote is no longer counted. Without
   * this feature, it is removed in one step and `MemberChange.leaving` is ignored.
   */
  JOINT_REMOVAL: 2,
  /** Users, roles and permission checks. */
  AUTH: 3,
  /**
   * The cluster reports version 3.7 or later and responds as etcd 3.7 does (`etcd37Responses` in
   * `mvcc`).
   */
  ETCD_3_7: 4,
  /** Live import from another cluster. */
  IMPORT: 5,
  /** etcd's v2 keys. */
  V2: 6,
  /** An import accepts the marker that `etcdutl snapshot restore --bump-revision` stores. */
  IMPORT_BUMP_MARKER: 7,
  /** Isolation between clients: quotas by prefix. */
  ISOLATION: 8,
  /** The timeline of a continuous backup. */
  ARCHIVE: 9,
  /** Leaders start epochs, which identify the timeline. The first number that needs finalization. */
  EPOCHS: 10,
  /** A recovery skips the revisions that lost writes may have used. */
  REVISION_GAP: 11,
  /** A learner can be a standby. */
  STANDBY: 11,
  /** Members propose lost writes again, and elect a leader as soon as its connection closes. */
  FAILOVER: 11,
  /** Clients have sessions of their own. */
  WRITE_IDS: 12,
  /** A recovery skips terms and counts the standbys that it removes. A running leader can start one. */
  TERM_GAP: 13,
  /** Members rename the files of the Raft log, so that they do not look like disposable logs. */
  RAFT_FILE_NAMES: 14,
  /** Revoked certificates are part of the state. */
  REVOCATIONS: 14,
} as const;

/** The highest feature number that this build supports. */
export const FEATURE_SUPPORTED = 14;

/** The last number of release 356e954. Up to this one, the leader does not wait for finalization. */
export const AUTOMATIC_FEATURE_MAX = Feature.ARCHIVE;

export function needsFinalization(feature: number): boolean {
  return feature > AUTOMATIC_FEATURE_MAX;
}

/** What each feature that requires finalization enables. `conclavectl upgrade status` shows it. */
export const FEATURE_SUMMARIES: ReadonlyMap<number, string> = new Map([
  [Feature.EPOCHS, 'detection of forks, for example after disks were reverted'],
  [
    Feature.REVISION_GAP,
    'revisions that stay unique after a recovery that loses writes, --standby, and failover without errors',
  ],
  [Feature.WRITE_IDS, 'writes that a client can repeat on another gateway or member'],
  [Feature.TERM_GAP, 'terms that keep rising after a recovery, and standbys that return after one'],
  [
    Feature.RAFT_FILE_NAMES,
    'WAL file names that log cleanup jobs do not match, and replicated revocation of certificates',
  ],
]);

/**
 * Returns the warning for the restore of a backup with this feature number, or null if the restored cluster
 * has nothing to finalize. Backup files do not record a hold, so it may apply even if there was none.
 */
export function lostHoldWarning(feature: number): string | null {
  if (feature === 0 || feature >= FEATURE_SUPPORTED) return null;
  return (
    `the backup has feature number ${feature}, and a restore does not keep an upgrade hold, so the cluster ` +
    'finalizes the upgrade after --auto-finalize-after. To keep a downgrade possible, run ' +
    '`conclavectl upgrade hold` once the cluster has started'
  );
}

/** Returns the error message for a build that is too old for the cluster. */
export function featureTooLow(needed: number, supported: number): string {
  return (
    `this cluster uses feature number ${needed}, but this build supports up to ${supported}; ` +
    `run a release that supports ${needed}. The upgrade is finalized, so you cannot downgrade ` +
    'with this data directory; see docs/guides/operators/upgrade.md'
  );
}
