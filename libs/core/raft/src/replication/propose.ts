/** Proposals: the leader appends them, and a follower forwards them (thesis 3.5, 6.2). */
import { assert, assertLe } from '@conclave/base';
import { type Entry, EntryType, type RaftMessage } from '@conclave/wire';
import { PROPOSAL_ENTRIES_MAX } from '../config.js';
import { appendAsLeader } from '../election/election.js';
import { appendConfChange, confChangePending } from '../membership/membership.js';
import { proposeMessage } from '../message.js';
import type { Raft } from '../raft.js';
import { type ProposedEntry, type ProposeResult, Role } from '../types.js';

/**
 * Accepts all entries or none. `leavesJoint` describes the configuration change, if there is one.
 */
export function propose(
  r: Raft,
  entries: readonly ProposedEntry[],
  leavesJoint: boolean,
  isTermBound: boolean,
): ProposeResult {
  assertLe(1, entries.length, 'propose: at least one entry');
  assertLe(entries.length, PROPOSAL_ENTRIES_MAX, 'propose: PROPOSAL_ENTRIES_MAX');
  if (r.role === Role.LEADER) return proposeAsLeader(r, entries, leavesJoint);
  if (r.leader === 0 || r.config.disableProposalForwarding) return NO_LEADER;
  const forwarded: Entry[] = [];
  for (const { type, data } of entries) forwarded.push({ term: 0, index: 0, type, data });
  r.send(proposeMessage(r.leader, r.slot, r.term, forwarded, isTermBound));
  return { ok: true, index: 0 };
}

const NO_LEADER: ProposeResult = Object.freeze({ ok: false, code: 'no-leader' });

function proposeAsLeader(
  r: Raft,
  entries: readonly ProposedEntry[],
  leavesJoint: boolean,
): ProposeResult {
  if (r.tracker.get(r.slot) === undefined) return { ok: false, code: 'removed' };
  // With further entries, the transferee would be behind again and lose its election.
  if (r.leadTransferee !== 0) return { ok: false, code: 'transferring' };
  let bytes = 0;
  let changes = 0;
  for (const entry of entries) {
    bytes += entry.data.length;
    if (entry.type === EntryType.CONF_CHANGE) changes++;
  }
  // An oversized proposal is accepted if nothing is uncommitted. Empty ones are always accepted.
  const tooMany = r.uncommittedBytes + bytes > r.config.uncommittedBytesMax;
  if (bytes > 0 && r.uncommittedBytes > 0 && tooMany)
    return { ok: false, code: 'uncommitted-limit' };
  if (changes > 1 || (changes === 1 && confChangePending(r, leavesJoint))) {
    return { ok: false, code: 'conf-change-pending' };
  }
  const index = r.log.lastIndex + 1;
  for (const { type, data } of entries) {
    if (type === EntryType.NORMAL) appendAsLeader(r, type, data);
    else appendConfChange(r, r.config.reviewChange?.(data) ?? data);
  }
  return { ok: true, index };
}

/** Maximum forwarded configuration changes that a leader queues. Further ones are dropped. */
export const QUEUED_CHANGES_MAX = 64;
/** Maximum total size of the queued changes. The first one is accepted regardless of its size. */
const QUEUED_BYTES_MAX = 4 * 1024 * 1024;

/**
 * Handles a proposal forwarded by a follower, and drops it if it cannot be accepted. A
 * configuration change that arrives while another is pending is queued instead: the follower cannot
 * know when to retry, so its client would time out.
 */
export function proposeForwarded(r: Raft, m: RaftMessage): void {
  if (m.entries.length === 0 || m.entries.length > PROPOSAL_ENTRIES_MAX) {
    r.ignore(m, 'malformed');
    return;
  }
  // Only the entry that leaves a joint configuration is empty.
  const leaves = m.entries.some((e) => e.type === EntryType.CONF_CHANGE && e.data.length === 0);
  const result = proposeAsLeader(r, m.entries, leaves);
  if (result.ok) return;
  if (result.code === 'conf-change-pending' && m.entries.length === 1 && !leaves) {
    if (enqueueChange(r, (m.entries[0] as Entry).data)) return;
  }
  r.emit({ kind: 'proposal-dropped', from: m.from, code: result.code });
}

/** Returns false if the queue is full. */
function enqueueChange(r: Raft, data: Uint8Array): boolean {
  let bytes = data.length;
  for (const queued of r.queuedChanges) bytes += queued.length;
  if (r.queuedChanges.length >= QUEUED_CHANGES_MAX) return false;
  if (r.queuedChanges.length > 0 && bytes > QUEUED_BYTES_MAX) return false;
  r.queuedChanges.push(data);
  return true;
}

/** Proposes the oldest queued configuration change, if the leader can accept it now. */
export function proposeQueuedChange(r: Raft): void {
  const data = r.queuedChanges[0];
  if (data === undefined) return;
  assert(r.role === Role.LEADER, 'only a leader queues changes');
  const result = proposeAsLeader(r, [{ type: EntryType.CONF_CHANGE, data }], false);
  if (result.ok) r.queuedChanges.shift();
}
