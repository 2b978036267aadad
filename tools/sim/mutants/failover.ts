/** Mutants of failover: the rules that prevent a double apply, and those that prevent an error. */
import type { Mutant } from './mutant.js';

export const FAILOVER_DRAW = { override: { newcomers: true, failovers: true, members: 3 } };

const REPLICA = 'libs/core/server/replica/src';
const TABLE = `${REPLICA}/proposals/proposal-table.ts`;
const SIMULATED = { limit: 20, draw: FAILOVER_DRAW };
const TESTED = { tests: 'replica/src/failover' };

export const FAILOVER: Mutant[] = [
  {
    id: '290',
    what: 'a leader passes a term-bound proposal on to its successor',
    ...SIMULATED,
    file: `${REPLICA}/placement/proposal-relay.ts`,
    find: 'isTermBound(m) && m.term !== raft.term',
    replace: 'false',
  },
  {
    id: '291',
    what: 'a proposal is repeated as soon as a new leader is known',
    ...SIMULATED,
    file: TABLE,
    find: '(repeatable && proposedTerm < term)',
    replace: 'proposedTerm < term',
  },
  {
    id: '292',
    what: 'a lost proposal is not repeated',
    ...SIMULATED,
    file: `${REPLICA}/proposals/proposer.ts`,
    find: 'this.#table.termApplied(entry.term);',
    replace: '',
  },
  {
    id: '293',
    what: 'a forwarded call waits for a deposed leader',
    ...SIMULATED,
    file: 'libs/core/server/api/src/forwarding/to-leader.ts',
    find: 'replica.leaderId === leaderId || !end(failure.message)',
    replace: 'true',
  },
  {
    id: '294',
    what: 'a call that requires a leader is rejected during an election',
    ...SIMULATED,
    file: 'libs/core/server/api/src/call/call-scope.ts',
    find: ' && replica.electionLeftMs === 0',
    replace: '',
  },
  {
    id: '295',
    what: 'a follower whose link was reset campaigns without PreVote',
    ...SIMULATED,
    file: 'libs/core/raft/src/election/election.ts',
    find: 'if (r.config.preVote) preCampaign(r);',
    replace: 'if (r.config.preVote && r.leader !== 0) preCampaign(r);',
  },
];

export const FAILOVER_UNIT: Mutant[] = [
  {
    id: '296',
    what: 'a leader appends a term-bound proposal of an earlier term',
    ...TESTED,
    file: 'libs/core/raft/src/step/step.ts',
    find: ' && !isTermBound(m)',
    replace: '',
  },
  {
    id: '297',
    what: 'a proposal that a snapshot may contain is repeated',
    ...TESTED,
    file: TABLE,
    find: 'if (proposal.proposedTerm <= term) proposal.isTermBound = false;',
    replace: '',
  },
  {
    id: '298',
    what: 'proposals are repeated while a member runs an earlier release',
    ...TESTED,
    file: `${REPLICA}/proposals/proposer.ts`,
    find: 'machine.feature >= Feature.FAILOVER',
    replace: 'true',
  },
  {
    id: '299',
    what: 'a proposal is repeated although it was made in the new term',
    ...TESTED,
    file: TABLE,
    find: 'proposal.isTermBound && proposal.proposedTerm < term',
    replace: 'proposal.isTermBound',
  },
  {
    id: '299a',
    what: "an entry of a proposal's own term counts as proof that it was lost",
    tests: 'proposals/proposal-table.spec',
    file: TABLE,
    find: 'proposal.isTermBound && proposal.proposedTerm < term',
    replace: 'proposal.isTermBound && proposal.proposedTerm <= term',
  },
  {
    id: '299b',
    what: "the member's current term, not an applied entry's, counts as proof of a lost proposal",
    tests: 'proposals/proposer.spec',
    file: `${REPLICA}/proposals/proposer.ts`,
    find: 'this.#table.termApplied(entry.term);',
    replace: 'this.#table.termApplied(term);',
  },
  {
    id: '299c',
    what: 'a call that waited for an election skips the permission check',
    tests: 'call/admission.spec',
    file: 'libs/core/server/api/src/call/admission.ts',
    find: 'if (mayBegin(api, scope)) done(null);',
    replace: 'if (!scope.lacksLeader(replica)) done(null);',
  },
  {
    id: '300',
    what: 'a split vote after an election timeout waits for the next timeout',
    ...TESTED,
    file: `${REPLICA}/leadership/fast-election.ts`,
    find: 'if (this.#canAttempt(voters)) this.#start(voters);',
    replace: '',
  },
  {
    id: '300b',
    what: 'two distant pre-candidates both become candidates',
    tests: 'replica/src/distance',
    file: `${REPLICA}/leadership/fast-election.ts`,
    find: 'raft.withdrawPreVote();',
    replace: '',
  },
  {
    id: '300c',
    what: 'the pace of campaigns ignores the round-trip time',
    tests: 'replica/src/distance',
    file: `${REPLICA}/leadership/fast-election.ts`,
    find: ' + roundTripMs / 2',
    replace: '',
  },
  {
    id: '300d',
    what: 'a read is retried before a distant quorum can confirm it',
    tests: 'replica/src/distance',
    file: `${REPLICA}/reads/read-queue.ts`,
    find: 'RETRY_ROUND_TRIPS = 2',
    replace: 'RETRY_ROUND_TRIPS = 0',
  },
  {
    id: '300e',
    what: 'an isolated member serves before it has searched its whole log for `auth enable`',
    tests: 'member/src/readiness',
    file: 'libs/core/server/member/src/readiness.ts',
    find: '!isComplete || ',
    replace: '',
  },
];
