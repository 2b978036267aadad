/**
 * Membership changes (thesis 4). A change takes effect when its entry is applied, so the active
 * configuration is always committed and truncation cannot revert it. In exchange, the leader
 * accepts a change only after it has applied the previous one, and a node with a committed but
 * unapplied change does not campaign.
 */
import { assert } from '@conclave/base';
import { EntryType } from '@conclave/wire';
import { changeConf, isJoint, type SlotConfChange } from './conf-change.js';
import { maybeCommit } from '../replication/commit.js';
import { appendAsLeader, becomeFollower } from '../election/election.js';
import { completeReads } from '../reads/reads.js';
import type { Raft } from '../raft.js';
import { Role, type SlotConfState } from '../types.js';
import { broadcastAppend } from '../replication/replication.js';
import { abortTransfer, handOffLeadership } from '../election/transfer.js';

/**
 * Whether the leader must reject a change now. `leaving`: the change leaves a joint configuration.
 */
export function confChangePending(r: Raft, leaving: boolean): boolean {
  if (r.config.confChangeValidation === false) return false;
  // Only the quorums of consecutive configurations are certain to overlap.
  if (r.pendingConfIndex > r.log.applied) return true;
  return isJoint(r.tracker.confState) !== leaving;
}

export function appendConfChange(r: Raft, data: Uint8Array): void {
  r.pendingConfIndex = appendAsLeader(r, EntryType.CONF_CHANGE, data).index;
}

/** Applies a committed change, which the caller has validated with `RawNode.checkConfChange`. */
export function applyConfChange(r: Raft, change: SlotConfChange): SlotConfState {
  const result = changeConf(r.tracker.confState, change);
  assert(result.ok, 'applyConfChange: the change is valid');
  r.confChangesHandled++;
  // A new member starts at the last entry, so that it can be probed immediately.
  r.tracker.change(result.confState, Math.max(1, r.log.lastIndex));
  r.emit({ kind: 'conf-changed', index: r.log.applying });
  confChanged(r);
  return result.confState;
}

/** Adjusts the current role to the new configuration. */
function confChanged(r: Raft): void {
  const voter = r.tracker.isVoter(r.slot);
  if (r.role === Role.CANDIDATE || r.role === Role.PRE_CANDIDATE) {
    if (!voter) becomeFollower(r, r.term, 0);
    return;
  }
  if (r.role !== Role.LEADER) return;
  if (!r.tracker.isVoter(r.leadTransferee)) abortTransfer(r);
  if (!voter && r.config.stepDownOnRemoval) {
    // Send the commit index to the remaining members before TIMEOUT_NOW.
    broadcastAppend(r);
    handOffLeadership(r);
    becomeFollower(r, r.term, 0);
    return;
  }
  // A smaller quorum may already have more entries. The broadcast probes new members.
  maybeCommit(r);
  completeReads(r);
  r.broadcastPending = true;
}

/** Leaves a joint configuration that has `autoLeave` set, even if a previous leader entered it. */
export function maybeLeaveJoint(r: Raft): void {
  if (r.role !== Role.LEADER || !r.tracker.confState.autoLeave) return;
  if (r.log.applied < r.pendingConfIndex) return;
  appendConfChange(r, LEAVE_JOINT);
}

const LEAVE_JOINT = new Uint8Array(0);
