/** Mutants of the checks that must still hold when a request takes effect. */
import type { Mutant } from './mutant.js';

const SERVER = 'libs/core/server';
const CHANGES = { tests: 'cluster/change-checks' };

export const ACCESS_UNIT: Mutant[] = [
  {
    id: '445',
    what: 'a linearizable read keeps the permission that it had before the wait',
    tests: 'member/src/readiness',
    file: `${SERVER}/api/src/context.ts`,
    find: 'read : withMethodCheck(read)',
    replace: 'read : read',
  },
  {
    id: '446',
    what: 'a membership change is repeated with the check of the previous leader',
    ...CHANGES,
    file: `${SERVER}/replica/src/proposals/proposer.ts`,
    find: 'if (pending.isPerishable) return',
    replace: 'if (false) return',
  },
  {
    id: '448',
    what: 'a leader appends a change that was checked against other voters',
    ...CHANGES,
    file: `${SERVER}/replica/src/raft/forwarded-change.ts`,
    find: 'change.checkedVoters.length === 0',
    replace: 'true',
  },
];
