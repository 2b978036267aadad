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
];
