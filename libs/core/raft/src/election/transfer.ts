/**
 * Leadership transfer (thesis 3.10). The leader rejects proposals, brings the transferee up to date
 * and sends it TIMEOUT_NOW. The transfer is aborted after an election timeout.
 */
import { MessageType } from '@conclave/wire';
import { plainMessage } from '../message.js';
import type { Progress } from '../tracker/progress.js';
import type { Raft } from '../raft.js';
import { Role, type Slot } from '../types.js';
import { sendAppend } from '../replication/replication.js';

export type TransferResult = 'ok' | 'not-leader' | 'unknown' | 'learner' | 'self';

/**
 * Starts a transfer to `to`, replacing any transfer in progress. A follower can only request a
 * transfer to itself.
 */
export function transferLeader(r: Raft, to: Slot): TransferResult {
  if (r.role !== Role.LEADER) {
    if (to !== r.slot || r.leader === 0) return 'not-leader';
    r.send(plainMessage(MessageType.TRANSFER_LEADER, r.leader, r.slot, r.term, 0));
    return 'ok';
  }
  if (to === r.slot) {
    abortTransfer(r);
    return 'self';
  }
  const peer = r.tracker.get(to);
  if (peer === undefined) return 'unknown';
  if (peer.learner) return 'learner';
  if (r.leadTransferee === to) return 'ok';
  abortTransfer(r);
  r.leadTransferee = to;
  // The transfer has one election timeout from now.
  r.electionElapsed = 0;
  r.emit({ kind: 'transfer', to, step: 'begun' });
  if (!maybeSendTimeoutNow(r, peer)) {
    if (peer.state === 'probe') peer.paused = false;
    sendAppend(r, peer, true);
  }
  return 'ok';
}

/** Sends TIMEOUT_NOW if `peer` is the transferee and has the whole log. */
export function maybeSendTimeoutNow(r: Raft, peer: Progress): boolean {
  if (peer.slot !== r.leadTransferee || peer.match !== r.log.lastIndex) return false;
  sendTimeoutNow(r, peer.slot);
  return true;
}

function sendTimeoutNow(r: Raft, to: Slot): void {
  r.send(plainMessage(MessageType.TIMEOUT_NOW, to, r.slot, r.term, 0));
  r.emit({ kind: 'transfer', to, step: 'sent' });
}

export function abortTransfer(r: Raft): void {
  if (r.leadTransferee === 0) return;
  r.emit({ kind: 'transfer', to: r.leadTransferee, step: 'aborted' });
  r.leadTransferee = 0;
}

/** Sends TIMEOUT_NOW to the most up-to-date active voter, before the leader steps down. */
export function handOffLeadership(r: Raft): void {
  let best: Progress | null = null;
  for (const peer of r.tracker.peers) {
    if (peer.slot === r.slot || !r.tracker.confState.voters.includes(peer.slot)) continue;
    if (peer.match < r.log.commit || !peer.recentActive) continue;
    if (best === null || peer.match > best.match) best = peer;
  }
  if (best !== null) sendTimeoutNow(r, best.slot);
}
