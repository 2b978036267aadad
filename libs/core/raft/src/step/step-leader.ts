/** Message handling for leaders: append and heartbeat responses, and forwarded requests. */
import type { Index } from '@conclave/base';
import { MessageType, type RaftMessage } from '@conclave/wire';
import { maybeCommit } from '../replication/commit.js';
import type { Progress } from '../tracker/progress.js';
import { proposeForwarded } from '../replication/propose.js';
import type { Raft } from '../raft.js';
import { completeReads, handleReadIndex } from '../reads/reads.js';
import { sendAppend, sendAppends } from '../replication/replication.js';
import { repeatAnnouncement } from '../replication/snapshot.js';
import { maybeSendTimeoutNow, transferLeader } from '../election/transfer.js';

export function stepLeader(r: Raft, m: RaftMessage): void {
  const peer = r.tracker.get(m.from);
  if (peer === undefined) {
    r.ignore(m, 'unknown-sender');
    return;
  }
  switch (m.type) {
    case MessageType.APPEND_RESPONSE:
      peer.recentActive = true;
      if (m.reject) handleRejection(r, m, peer);
      else handleAcknowledgement(r, m, peer);
      return;
    case MessageType.HEARTBEAT_RESPONSE:
      peer.recentActive = true;
      handleHeartbeatResponse(r, m, peer);
      return;
    case MessageType.PROPOSE:
      proposeForwarded(r, m);
      return;
    case MessageType.READ_INDEX:
      if (!handleReadIndex(r, m)) r.ignore(m, 'queue-full');
      return;
    case MessageType.TRANSFER_LEADER:
      transferLeader(r, m.context === 0 ? m.from : m.context);
      return;
    case MessageType.APPEND:
    case MessageType.HEARTBEAT:
    case MessageType.SNAPSHOT:
      r.ignore(m, 'second-leader');
      return;
    default:
      r.ignore(m, 'not-for-role');
  }
}

/**
 * Handles a rejected append. The leader skips its own entries with a term above the peer's term at
 * the hint, so each round trip skips a whole conflicting term on either side.
 */
function handleRejection(r: Raft, m: RaftMessage, peer: Progress): void {
  let hint = m.rejectHint;
  if (m.logTerm > 0)
    hint = r.log.findConflictByTerm(hint, m.logTerm, Math.min(hint, r.log.cutIndex));
  if (!peer.reject(m.index, hint)) return;
  sendAppend(r, peer, true);
}

function handleAcknowledgement(r: Raft, m: RaftMessage, peer: Progress): void {
  if (m.index > r.log.lastIndex) {
    r.ignore(m, 'malformed');
    return;
  }
  const wasPaused = peer.isPaused;
  const advanced = peer.acknowledge(m.index);
  if (peer.state === 'snapshot' && isSnapshotObsolete(r, peer, m.index)) {
    peer.snapshot = null;
    peer.becomeProbe();
    sendAppend(r, peer, true);
    return;
  }
  if (!advanced && !(peer.state === 'probe' && peer.match === m.index && m.index > 0)) return;
  switch (peer.state) {
    case 'probe':
      peer.becomeReplicate();
      break;
    case 'snapshot':
      // Resume replication if the log continues from the peer's match index, however it got there.
      if (peer.match >= r.log.cutIndex) peer.becomeReplicate();
      break;
    case 'replicate':
      peer.inflights.freeTo(m.index);
      break;
  }
  // A new commit index is broadcast with the next Ready.
  if (!maybeCommit(r) && wasPaused) sendAppend(r, peer, true);
  sendAppends(r, peer);
  maybeSendTimeoutNow(r, peer);
}

/**
 * Whether the peer has installed the announced snapshot, but the log has since been cut beyond it.
 */
function isSnapshotObsolete(r: Raft, peer: Progress, acknowledged: Index): boolean {
  const { snapshot, match } = peer;
  return snapshot !== null && acknowledged >= snapshot.index && match < r.log.cutIndex;
}

/** Resumes a paused peer, because the message that it was waiting for may have been lost. */
function handleHeartbeatResponse(r: Raft, m: RaftMessage, peer: Progress): void {
  peer.paused = false;
  if (peer.state === 'snapshot') repeatAnnouncement(r, peer);
  else if (peer.match < r.log.lastIndex || peer.state === 'probe') sendAppend(r, peer, true);
  if (m.context === 0 || m.context > r.reads.round) return;
  if (m.context > peer.readAck) {
    peer.readAck = m.context;
    completeReads(r);
  }
}
