/**
 * The failpoints of a member, with etcd's names. docs/internals/testing.md describes where each one
 * is. `raftDropPeer` is Conclave's own: its value lists the members to drop traffic to and from, as
 * comma-separated hex IDs. So is `applyThrow`: applying an entry that contains its value throws.
 */
export const FAILPOINT_NAMES = [
  'applyAfterOpenSnapshot',
  'applyBeforeOpenSnapshot',
  'afterCommit',
  'applyThrow',
  'beforeApplyOneConfChange',
  'beforeApplyOneEntryNormal',
  'beforeCommit',
  'beforeSendWatchResponse',
  'commitAfterPreCommitHook',
  'commitBeforePreCommitHook',
  'compactAfterCommitBatch',
  'compactAfterCommitScheduledCompact',
  'compactAfterSetFinishedCompact',
  'compactBeforeCommitBatch',
  'compactBeforeCommitScheduledCompact',
  'compactBeforeSetFinishedCompact',
  'raftAfterApplySnap',
  'raftAfterSave',
  'raftAfterSaveSnap',
  'raftAfterWALRelease',
  'raftBeforeAdvance',
  'raftBeforeApplySnap',
  'raftBeforeFollowerSend',
  'raftBeforeLeaderSend',
  'raftBeforeSave',
  'raftBeforeSaveSnap',
  'raftDropPeer',
  'walAfterSync',
  'walBeforeSync',
] as const;

export type FailpointName = (typeof FAILPOINT_NAMES)[number];
