/** Mutants of the rule that a follower's read request can confirm the leadership. */
import type { Mutant } from './mutant.js';

const RAFT = 'libs/core/raft/src';
const READS = `${RAFT}/reads/reads.ts`;
const LEADER_RULES = { tests: 'raft/src/(step/leader-rules|tracker/tracker)' };

export const FOLLOWER_READS: Mutant[] = [
  {
    id: '530',
    what: 'a request confirms its read although its sender and the leader are not a quorum',
    limit: 10_000,
    file: READS,
    find: ' || !r.tracker.isQuorum(r.slot, from)',
    replace: '',
  },
  {
    id: '531',
    what: 'a request confirms its read before the leader has committed in its term',
    limit: 10_000,
    file: READS,
    find: '!hasCommittedInTerm(r) || !r.tracker',
    replace: '!r.tracker',
  },
];

export const FOLLOWER_READS_UNIT: Mutant[] = [
  {
    id: '532',
    what: "a follower's request also confirms the reads of other members",
    ...LEADER_RULES,
    file: READS,
    find: '  r.send(readIndexResponse(from, r.slot, r.term, r.log.commit, context));',
    replace:
      'r.send(readIndexResponse(from, r.slot, r.term, r.log.commit, context));' +
      'r.tracker.get(from).readAck = r.reads.round; completeReads(r);',
  },
  {
    id: '533',
    what: 'a request of an earlier term confirms its read',
    ...LEADER_RULES,
    file: `${RAFT}/step/step.ts`,
    find: 'if (m.term < r.term) {',
    replace: 'if (m.term < r.term && m.type !== MessageType.READ_INDEX) {',
  },
  {
    id: '534',
    what: 'a request confirms its read without a quorum of the outgoing voters',
    ...LEADER_RULES,
    file: `${RAFT}/tracker/tracker.ts`,
    find: 'this.confState.votersOutgoing, present)',
    replace: '[], present)',
  },
];
