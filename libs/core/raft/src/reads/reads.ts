/**
 * Linearizable reads (thesis 6.4): local and forwarded requests, their completion, and dropping
 * them when the leader changes. `read-only.ts` has the bookkeeping.
 */
import { MessageType, type RaftMessage } from '@conclave/wire';
import { plainMessage, readIndexResponse } from '../message.js';
import type { Raft } from '../raft.js';
import { Role, type Slot } from '../types.js';

/** Requests a read index. Returns false if there is no leader or too many reads are pending. */
export function requestRead(r: Raft, context: number): boolean {
  if (r.role === Role.LEADER) return addRead(r, r.slot, context);
  if (r.leader === 0) return false;
  const number = r.forwarded.add(context, r.tick);
  if (number === 0) return false;
  r.send(plainMessage(MessageType.READ_INDEX, r.leader, r.slot, r.term, number));
  return true;
}

/**
 * Handles a follower's request on the leader. Returns false if too many reads are pending.
 *
 * A read index is valid if no leader of a later term was elected before the read began. Such a leader
 * had the votes of a quorum, which never return to this term. So it suffices that a quorum was in this
 * term at some time after the read began, which a round of heartbeats shows. The request shows the same
 * for its sender: it was created after the read began, `step` has checked its term, and requests are
 * never relayed. If the sender and the leader are a quorum, the round is therefore unnecessary.
 *
 * The tracker counts the sender exactly as it would count its response to a heartbeat, so learners, joint
 * configurations and pending changes need no rule of their own. The request proves nothing about a read
 * that began after it was sent, so it confirms no other.
 */
export function handleReadIndex(r: Raft, { from, context }: RaftMessage): boolean {
  if (!hasCommittedInTerm(r) || !r.tracker.isQuorum(r.slot, from)) return addRead(r, from, context);
  r.send(readIndexResponse(from, r.slot, r.term, r.log.commit, context));
  return true;
}

/** Queues a local or forwarded request until a round of heartbeats confirms it. */
function addRead(r: Raft, from: Slot, context: number): boolean {
  const added = r.reads.add(from, context, hasCommittedInTerm(r) ? r.log.commit : -1);
  if (added && hasCommittedInTerm(r)) completeReads(r);
  return added;
}

/** Until this is true, a new leader's commit index may be stale (thesis 6.4, step 1). */
export function hasCommittedInTerm(r: Raft): boolean {
  return r.log.commit >= r.termFirstIndex;
}

/** Completes the reads that a quorum has confirmed. A single voter needs no heartbeats. */
export function completeReads(r: Raft): void {
  if (r.tracker.isQuorum(r.slot)) r.reads.startRound();
  const own = r.tracker.get(r.slot);
  if (own !== undefined) own.readAck = r.reads.round;
  const confirmed = r.tracker.quorumReadAck();
  let request = r.reads.takeConfirmed(confirmed);
  while (request !== undefined) {
    if (request.from === r.slot) {
      r.readStates.push({ context: request.context, index: request.index });
    } else {
      const { from, index, context } = request;
      r.send(readIndexResponse(from, r.slot, r.term, index, context));
    }
    request = r.reads.takeConfirmed(confirmed);
  }
}

/** Handles the leader's response to a forwarded read. */
export function handleReadIndexResponse(r: Raft, m: RaftMessage): void {
  const context = m.from === r.leader ? r.forwarded.take(m.context) : -1;
  if (context < 0) {
    r.ignore(m, 'stale');
    return;
  }
  r.readStates.push({ context, index: m.index });
}

/** Drops the pending reads of a leader that steps down. */
export function dropReads(r: Raft): void {
  if (r.reads.length > 0) r.readsDropped.push(...r.reads.drop(r.slot));
}

/** Drops the reads that were forwarded to the previous leader. */
export function dropForwarded(r: Raft): void {
  r.forwarded.expire(r.tick, r.readsDropped);
}

/** Drops forwarded reads that had no response within an election timeout. */
export function expireForwarded(r: Raft): void {
  r.forwarded.expire(r.tick - r.config.electionTicks, r.readsDropped);
}
