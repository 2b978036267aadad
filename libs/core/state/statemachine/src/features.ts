/**
 * The cluster's feature numbers.
 *
 * A build supports features 1 to `FEATURE_SUPPORTED`. The cluster's feature number is replicated
 * state and never decreases. A log entry raises it once the support of every member, including
 * learners, is published. Members serve clients only from `FEATURE_MIN` on, so lower numbers matter
 * only where stored entries are applied. An increase above it is the finalization of an upgrade, which
 * waits for an operator or a timer so that a downgrade is possible until then.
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
  /** Leaders start epochs, which identify the timeline. */
  EPOCHS: 10,
  /** A recovery skips the revisions that lost writes may have used. */
  REVISION_GAP: 11,
  /** A learner can be a standby. */
  STANDBY: 11,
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

/** The number of the previous release. A cluster with a lower one is raised to it before it serves. */
export const FEATURE_MIN = 14;

/** What each number above `FEATURE_MIN` enables. `conclavectl upgrade status` shows it. */
export const FEATURE_SUMMARIES: ReadonlyMap<number, string> = new Map();

/** What prevents the raise to `FEATURE_MIN`. */
export interface RaiseObstacles {
  /** The names or URLs of the members that run an older release. */
  readonly olderMembers: readonly string[];
  readonly isHeld: boolean;
  /** Whether this member's `--auto-finalize-after` is `never`. */
  readonly isManual: boolean;
  /** The names of the members whose stored report has that value. It outlives their flag. */
  readonly manualMembers: readonly string[];
  /** The value of `--finalize-upgrade`, or 0. */
  readonly approvedFeature: number;
}

/** Returns why a member must exit instead of raising the number from `feature`, or null if it may. */
export function refusalToRaise(feature: number, obstacles: RaiseObstacles): string | null {
  const { olderMembers, isHeld, isManual, manualMembers, approvedFeature } = obstacles;
  const problem = `this release must raise the cluster's feature number from ${feature} to ${FEATURE_MIN}, which cannot be undone, but`;
  const needsApproval =
    (isHeld || isManual || manualMembers.length > 0) && approvedFeature < FEATURE_MIN;
  const remedy =
    'To upgrade, save a backup, stop all servers, and start this release on all of them' +
    (needsApproval ? `, with --finalize-upgrade=${FEATURE_MIN} on each member` : '') +
    '. This member has not raised the number; see docs/guides/operators/upgrade.md';
  if (olderMembers.length > 0)
    return `${problem} an older release is running (${olderMembers.join(', ')}). ${remedy}`;
  if (!needsApproval) return null;
  if (isHeld) return `${problem} the upgrade is held. ${remedy}`;
  const source = isManual ? '' : `, as stored by ${manualMembers.join(', ')}`;
  return `${problem} --auto-finalize-after is never${source}. ${remedy}`;
}

/** Returns the error message for a build that is too old for the cluster. */
export function featureTooLow(needed: number, supported: number): string {
  return (
    `this cluster uses feature number ${needed}, but this build supports up to ${supported}; ` +
    `run a release that supports ${needed}. The upgrade is finalized, so you cannot downgrade ` +
    'with this data directory; see docs/guides/operators/upgrade.md'
  );
}
