/** Mutants of Raft and the log. */
import type { Mutant } from './mutant.js';

export const CONSENSUS: Mutant[] = [
  {
    id: '1',
    what: 'a vote is sent before it is durable',
    limit: 50,
    file: 'libs/core/raft/src/election/election.ts',
    find: 'r.sendAfterTerm(voteResponse(VOTE_RESPONSE, m.from, r.slot, r.term, false, 0, 0));',
    replace: 'r.send(voteResponse(VOTE_RESPONSE, m.from, r.slot, r.term, false, 0, 0));',
  },
  {
    id: '2',
    what: 'a restarted member forgets its vote',
    limit: 100,
    file: 'libs/core/raft/src/raft.ts',
    find: 'this.vote = hardState.vote;',
    replace: 'this.vote = 0;',
  },
  {
    id: '3',
    what: 'the up-to-date check compares the index only',
    limit: 300,
    file: 'libs/core/raft/src/log/raft-log.ts',
    find: 'return term > lastTerm || (term === lastTerm && index >= this.lastIndex);',
    replace: 'return index >= this.lastIndex || term > lastTerm + 1_000_000;',
  },
  {
    id: '4',
    what: 'entries of earlier terms are committed by counting replicas',
    limit: 3_000,
    draw: { plain: true },
    file: 'libs/core/raft/src/replication/commit.ts',
    find: 'if (index <= r.log.commit || r.log.term(index) !== r.term) return false;',
    replace: 'if (index <= r.log.commit) return false;',
  },
  {
    id: '5',
    what: 'an append always truncates after its previous entry',
    limit: 100,
    file: 'libs/core/raft/src/step/step-follower.ts',
    find: 'const from = log.findNew(m.entries);',
    replace: 'const from = m.index >= log.commit ? 0 : log.findNew(m.entries);',
  },
  {
    id: '6',
    // Acknowledging the last index is harmless by itself, because the leader finds the exact point of
    // agreement. The mutant must therefore also skip the wait for durability.
    what: 'a follower acknowledges its last index, durable or not',
    limit: 300,
    file: 'libs/core/raft/src/step/step-follower.ts',
    find: 'r.sendAfterAppend(appendResponse(m.from, r.slot, r.term, agreed, false, 0, 0));',
    replace: 'r.sendAfterTerm(appendResponse(m.from, r.slot, r.term, log.lastIndex, false, 0, 0));',
  },
  {
    id: '7',
    what: 'an overwritten write still marks its entries as durable (ABA)',
    limit: 3_000,
    file: 'libs/core/raft/src/log/unstable.ts',
    find: 'append.coveredIndex > lastRetained',
    replace: 'false',
  },
  {
    id: '8',
    what: 'a leader counts itself before its own write is durable',
    limit: 100,
    file: 'libs/core/raft/src/election/election.ts',
    find: 'r.uncommittedBytes += data.length;\n  r.unstable.touch(r.tick);',
    replace:
      'r.uncommittedBytes += data.length;\n  r.unstable.touch(r.tick);\n' +
      '  r.tracker.get(r.slot)?.acknowledge(entry.index);',
  },
  {
    id: '9',
    what: "a follower adopts the leader's commit index without matching its log",
    limit: 300,
    file: 'libs/core/raft/src/replication/commit.ts',
    find: 'const index = commit < agreed ? commit : agreed;',
    replace: 'const index = commit;',
  },
  {
    id: '9b',
    what: "a heartbeat's commit index exceeds the follower's match index",
    limit: 300,
    file: 'libs/core/raft/src/replication/replication.ts',
    find: 'const commit = Math.min(peer.match, r.log.commit);',
    replace: 'const commit = r.log.commit;',
  },
  {
    id: '10',
    what: 'a snapshot older than the commit index is accepted',
    limit: 300,
    file: 'libs/core/raft/src/replication/snapshot.ts',
    find: 'if (meta.index <= r.log.commit) {',
    replace: 'if (meta.index < 0) {',
  },
  {
    id: '12',
    what: 'replay starts at the applied entry instead of after it',
    limit: 50,
    file: 'libs/core/raft/src/raft.ts',
    find: 'this.log = new RaftLog(cut.index, cut.term, applied, commit, entries, ',
    replace:
      'const tail = [...entries];\n' +
      '    const from = tail[0] !== undefined && tail[0].index <= applied ? applied - 1 : applied;\n' +
      '    this.log = new RaftLog(cut.index, cut.term, from, commit, tail, ',
  },
  {
    id: '15',
    what: 'reads are served before the leader has committed in its term',
    limit: 1_000,
    file: 'libs/core/raft/src/reads/reads.ts',
    find:
      'const added = r.reads.add(from, context, hasCommittedInTerm(r) ? r.log.commit : -1);\n' +
      '  if (added && hasCommittedInTerm(r)) completeReads(r);',
    replace:
      'const added = r.reads.add(from, context, r.log.commit);\n  if (added) completeReads(r);',
  },
  {
    id: '16',
    what: 'a read joins a heartbeat round that was sent before it arrived',
    limit: 10_000,
    file: 'libs/core/raft/src/reads/read-only.ts',
    find: 'this.round++;\n    for (const',
    replace: 'if (this.#pending.length === 0) this.round++;\n    for (const',
  },
  {
    id: '18',
    what: "a membership change is proposed before a commit in the leader's term",
    limit: 10_000,
    file: 'libs/core/raft/src/election/election.ts',
    find: 'r.pendingConfIndex = r.termFirstIndex;',
    replace: 'r.pendingConfIndex = 0;',
  },
  {
    id: '18b',
    what: 'two membership changes are in progress at once',
    limit: 10_000,
    file: 'libs/core/raft/src/membership/membership.ts',
    find: 'if (r.pendingConfIndex > r.log.applied) return true;\n  return isJoint',
    replace: 'return isJoint',
  },
  {
    id: '21',
    what: 'half of an even number of voters counts as a majority',
    limit: 100,
    file: 'libs/core/raft/src/tracker/quorum.ts',
    find: 'sorted[n >> 1] as Index',
    replace: 'sorted[(n - 1) >> 1] as Index',
    also: [
      {
        file: 'libs/core/raft/src/tracker/quorum.ts',
        find: 'const needed = (n >> 1) + 1;',
        replace: 'const needed = (n + 1) >> 1;',
      },
    ],
  },
  {
    id: '21b',
    what: 'a joint configuration counts only one of its halves',
    limit: 100,
    file: 'libs/core/raft/src/tracker/quorum.ts',
    find: 'return a < b ? a : b;',
    replace: 'return a;',
    also: [
      {
        file: 'libs/core/raft/src/tracker/quorum.ts',
        find: 'if (a === b) return a;',
        replace: 'if (outgoing.length > 0) return a;',
      },
    ],
  },
  {
    id: '22',
    what: 'a leader or candidate ignores a higher term',
    limit: 300,
    file: 'libs/core/raft/src/step/step.ts',
    find: 'becomeFollower(r, m.term, isFromLeader(m) ? m.from : 0);',
    replace:
      'if (r.role === Role.LEADER || r.role === Role.CANDIDATE) return false;\n' +
      '  becomeFollower(r, m.term, isFromLeader(m) ? m.from : 0);',
  },
  {
    id: '23',
    what: 'a member grants votes while it has a healthy leader',
    limit: 4000,
    file: 'libs/core/raft/src/election/election.ts',
    find: 'if (!r.config.checkQuorum || r.leader === 0 || r.leader === candidate) return false;',
    replace: 'if (r.slot > 0) return false;',
  },
  {
    id: '24',
    what: 'CheckQuorum counts sent messages instead of responses',
    limit: 500,
    file: 'libs/core/raft/src/tracker/tracker.ts',
    find: 'peer.slot === self || peer.recentActive);',
    replace: 'peer.slot > 0 || self > 0);',
  },
  {
    id: '26',
    what: 'a failed write is ignored and the next one is acknowledged',
    limit: 100,
    draw: { realLogShare: 1 },
    file: 'libs/core/server/log/src/segmented-log.ts',
    find: 'if (failure !== null || this.#failure !== null) {\n      const first',
    replace: 'if (failure !== null && this.#failure !== null) {\n      const first',
  },
  {
    id: '27',
    what: 'a gap in the log is not detected at start-up',
    limit: 300,
    draw: { realLogShare: 1 },
    file: 'libs/core/server/log/src/recovery/segment-scan.ts',
    find: 'if (header === null || header.previousEnd <= end) continue;',
    replace: 'if (header === null || header.previousEnd >= 0) continue;',
    also: [
      {
        file: 'libs/core/server/log/src/recovery/recovery.ts',
        find: 'const mark = this.#mark;\n    const shorter',
        replace: 'const mark = this.#mark;\n    if (mark.group >= 0) return;\n    const shorter',
      },
    ],
  },
  {
    id: '29',
    what: 'a full in-flight window is not freed when responses are lost',
    limit: 500,
    file: 'libs/core/raft/src/step/step-leader.ts',
    find: "peer.paused = false;\n  if (peer.state === 'snapshot')",
    replace: "if (peer.state === 'snapshot')",
  },
];

export const CONSENSUS_UNIT: Mutant[] = [
  {
    id: '540',
    what: "a rejected vote's commit index is adopted although the entry has another term",
    tests: 'raft/src/step/follower-rules',
    file: 'libs/core/raft/src/election/election.ts',
    find: 'if (!r.log.matches(m.commit, m.logTerm)) return;',
    replace: 'if (m.commit > r.log.lastIndex) return;',
  },
  {
    id: '541',
    what: 'a configuration change is applied ahead of the local write',
    tests: 'raft/src/log/apply',
    file: 'libs/core/raft/src/log/apply.ts',
    find: 'r.appliesAhead && !r.log.hasUnappliedConfChange',
    replace: 'r.appliesAhead',
  },
  {
    id: '542',
    what: 'the state machine may persist an entry whose write is still in flight',
    tests: 'raft/src/log/apply',
    file: 'libs/core/raft/src/raw-node.ts',
    find: 'applying > this.#raft.unstable.durableIndex',
    replace: 'applying > this.#raft.unstable.emittedIndex',
  },
];
