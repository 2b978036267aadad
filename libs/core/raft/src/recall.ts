/**
 * A member whose disk went back in time (an old copy, a restored machine) has lost entries it
 * acknowledged and votes it cast, and nothing on that disk says so. The others know: whoever led remembers
 * what each member acknowledged to it. So a member that was started again asks them, and until they have
 * answered it gives no vote and starts no election. Who does not answer within an election timeout is
 * not waited for: an election must not hang on a member that is gone.
 *
 * Question and answer are heartbeat responses of term 0, which nobody sends else: builds that do not know
 * them ignore them. Nothing of this touches the path of a write.
 *
 * Invariant: no false alarm. What was acknowledged in this run is held against the log as it is now, what
 * was before against the log as the run began.
 */
import type { Index, Term } from '@conclave/base';
import { MessageType, type RaftMessage } from '@conclave/wire';
import { recallAnswer, recallQuestion } from './message.js';
import type { Raft } from './raft.js';
import { type Held, Role, type Slot } from './ready.js';
import { step } from './step.js';

/** What the member knows of itself while it asks; null on `Raft` once it is over. */
export interface Recall {
  /** As the run began. */
  readonly term: Term;
  readonly lastIndex: Index;
  /** The first term of this run in which a leader was heard; 0: none yet. */
  leaderTerm: Term;
  readonly answered: Set<Slot>;
  /** Votes asked of us meanwhile, the newest of each member. */
  readonly votes: Map<Slot, RaftMessage>;
}

export function newRecall(term: Term, lastIndex: Index): Recall {
  return { term, lastIndex, leaderTerm: 0, answered: new Set(), votes: new Map() };
}

export function isRecall(m: RaftMessage): boolean {
  return m.type === MessageType.HEARTBEAT_RESPONSE && m.term === 0;
}

/** Time passes: asks again, or ends the waiting. */
export function goOnRecalling(r: Raft): void {
  if (endIfRecalled(r)) return;
  for (const { slot } of r.tracker.peers) askHeld(r, slot);
}

/** `slot` can be reached: a question that was lost is asked again. */
export function askHeld(r: Raft, slot: Slot): void {
  if (r.recall === null || slot === r.slot || r.recall.answered.has(slot)) return;
  r.send(recallQuestion(slot, r.slot));
}

export function handleRecall(r: Raft, m: RaftMessage): void {
  if (!m.reject) {
    const { term, index } = r.held.get(m.from) ?? NOTHING_HELD;
    const peer = r.role === Role.LEADER ? r.tracker.get(m.from) : undefined;
    r.send(
      recallAnswer(m.from, r.slot, { term, index }, { term: r.term, match: peer?.match ?? 0 }),
    );
    return;
  }
  const { recall } = r;
  if (recall === null) return;
  const isOld = recall.leaderTerm === 0 || m.logTerm < recall.leaderTerm;
  const term = isOld ? recall.term : r.term;
  const last = isOld ? recall.lastIndex : r.log.lastIndex;
  if (m.logTerm > term || m.index > last) return wentBack(r, m.from, m.index, last);
  // What is not committed must be there only as long as the leader's term lasts.
  const isMissing = m.context === r.term && m.commit > r.log.lastIndex;
  if (isMissing || (m.commit > 0 && m.context > r.term)) {
    return wentBack(r, m.from, m.commit, r.log.lastIndex);
  }
  recall.answered.add(m.from);
  endIfRecalled(r);
}

const NOTHING_HELD: Held = Object.freeze({ term: 0, index: 0 });

/** Our log ends at `last`, though we acknowledged `held` to `from`: this node must end. */
export function wentBack(r: Raft, from: Slot, held: Index, last: Index): void {
  r.wentBack = true;
  r.emit({ kind: 'went-back', from, held, last });
}

/**
 * True: nothing is waited for. Over when every other voter has answered, or after an election timeout. A
 * configuration that is about to change, or does not name us, says nothing of who the others are.
 */
export function endIfRecalled(r: Raft): boolean {
  const { recall, tracker } = r;
  if (recall === null) return true;
  if (r.tick < r.config.electionTicks) {
    if (!tracker.isVoter(r.slot) || r.log.hasUnappliedConfChange) return false;
    for (const { slot, learner } of tracker.peers) {
      if (slot !== r.slot && !learner && !recall.answered.has(slot)) return false;
    }
  }
  r.recall = null;
  for (const vote of recall.votes.values()) step(r, vote, null);
  return true;
}

/** `slot` was in `term`, durably, and held all that is committed up to `index`. Neither falls. */
export function noteHeld(r: Raft, slot: Slot, term: Term, index: Index): void {
  const held = r.held.get(slot) ?? NOTHING_HELD;
  if (term <= held.term && index <= held.index) return;
  r.held.set(slot, { term: Math.max(term, held.term), index: Math.max(index, held.index) });
}

/** A leader's view of the others ends with its term: what counts for ever is kept. */
export function noteAllHeld(r: Raft): void {
  if (r.role !== Role.LEADER) return;
  for (const { slot, match } of r.tracker.peers) {
    if (slot !== r.slot && match > 0) noteHeld(r, slot, r.term, Math.min(match, r.log.commit));
  }
}
