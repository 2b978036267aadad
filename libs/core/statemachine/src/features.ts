/**
 * The replicated features of a cluster, by number.
 *
 * A build supports the features 1 to `FEATURE_SUPPORTED`, all of them. The cluster has one number, kept
 * in the state and raised by a log entry once every member, learners too, is known through the log to
 * support it; it never falls. Apply may branch on that number alone, never on what a build supports, so
 * builds of different age that share a cluster do the same with every entry. A new feature takes the next
 * number here, and is asked for by `feature >= Feature.X` where an entry is applied.
 */

export const Feature = {
  /** `LeaseCheckpoint` entries: how much of a lease's time is left outlives a change of leader. */
  LEASE_CHECKPOINT: 1,
  /**
   * A voter leaves by a joint change that demotes it, and is removed once nobody counts its vote. Without
   * the feature a voter is removed in one step, and `leaving` of a `MemberChange` means nothing.
   */
  JOINT_REMOVAL: 2,
  /** Entries about users and roles, and requests judged by the rights of who sent them. */
  AUTH: 3,
  /**
   * Every member reports etcd 3.7 or later, and so does the cluster; answers are those of 3.7 where they
   * differ (`answersAs37` in room `mvcc`).
   */
  ETCD_3_7: 4,
  /** The cluster takes the place of another one, step by step. */
  IMPORT: 5,
  /** etcd's v2 keys. */
  V2: 6,
  /** An import accepts the marker that `etcdutl snapshot restore --bump-revision` stores. */
  IMPORT_BUMP_MARKER: 7,
} as const;

/** The highest feature number this program can apply under. */
export const FEATURE_SUPPORTED = 7;

/** Why a build that supports less than the cluster needs must not take part, and what helps. */
export function featureTooLow(needed: number, supported: number): string {
  return (
    `this cluster uses feature number ${needed}, but this build supports up to ${supported}; ` +
    `run a release that supports ${needed}. The feature number never decreases, so the upgrade ` +
    'cannot be rolled back with this data directory'
  );
}
