/** Mutants of the revision gap. */
import type { Mutant } from './mutant.js';

const LOSSY = { members: 3, isMild: false, writeChance: 1, backup: 'none' };

export const RECOVERY: Mutant[] = [
  {
    id: '280',
    what: '--force-new-cluster reuses the revisions of lost writes',
    limit: 150,
    draw: { kinds: ['force', 'partition'], override: LOSSY },
    file: 'libs/core/server/member/src/startup/sole-voter.ts',
    find: "skipsRevisions: gap !== 'off'",
    replace: 'skipsRevisions: false',
  },
  {
    id: '281',
    what: 'a gap has a fixed size, so repeated recoveries reuse revisions',
    limit: 150,
    draw: { kinds: ['force', 'roll-back'], override: LOSSY },
    file: 'libs/core/state/statemachine/src/recovery.ts',
    find: 'bound > highest ? bound : highest + FALLBACK_GAP',
    replace: 'highest + FALLBACK_GAP',
  },
];
