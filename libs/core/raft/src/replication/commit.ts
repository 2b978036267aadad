/**
 * Advances the commit index. A leader commits an entry of its own term once it is durable on a
 * quorum (thesis 3.6.2, figure 3.7). A follower learns the index from the leader.
 */
import type { Index } from '@conclave/base';
import type { Raft } from '../raft.js';
import { completeReads, hasCommittedInTerm } from '../reads/reads.js';

/** Advances the leader's commit index to the quorum's match index. Returns whether it advanced. */
export function maybeCommit(r: Raft): boolean {
  const index = r.tracker.quorumMatch();
  // An entry of an earlier term is not safe even on a quorum: a candidate whose last term is higher can
  // still win and overwrite it. It commits with the first entry of this term.
  if (index <= r.log.commit || r.log.term(index) !== r.term) return false;
  const opened = hasCommittedInTerm(r);
  for (let i = r.log.commit + 1; i <= index; i++) {
    r.uncommittedBytes -= r.log.entry(i).data.length;
  }
  r.log.commitTo(index);
  r.broadcastPending = true;
  if (!opened && hasCommittedInTerm(r)) {
    r.reads.committed(index);
    completeReads(r);
  }
  return true;
}

/**
 * Advances a follower's commit index to the leader's `commit`, but not past `agreed`, the last
 * index at which the two logs are known to match. Later entries may be those of a deposed leader.
 */
export function followCommit(r: Raft, commit: Index, agreed: Index): void {
  const index = commit < agreed ? commit : agreed;
  if (index > r.log.commit) r.log.commitTo(index);
}
