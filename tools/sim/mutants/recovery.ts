/** Mutants of the rules for what clients remember across a recovery. */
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
    what: 'a revision gap has a fixed size, so repeated recoveries reuse revisions',
    limit: 150,
    draw: { kinds: ['force', 'revert'], override: LOSSY },
    file: 'libs/core/state/statemachine/src/recovery.ts',
    find: 'bound > highest ? bound : highest + FALLBACK_GAP',
    replace: 'highest + FALLBACK_GAP',
  },
  {
    id: '1100',
    what: 'the term falls after a recovery',
    limit: 200,
    draw: { recoveries: true },
    file: 'libs/core/state/statemachine/src/recovery.ts',
    find: 'this.#termOffset = term - raftTerm;',
    replace: '',
  },
  {
    id: '1101',
    what: 'a watch from an undone recovery stays silent',
    limit: 200,
    draw: { recoveries: true },
    file: 'libs/core/server/member/src/stranded-watchers.ts',
    find: 'watcher.cancel();',
    replace: '',
  },
  {
    id: '1102',
    what: 'a watch from a skipped revision continues',
    limit: 200,
    draw: { recoveries: true },
    file: 'libs/core/state/mvcc/src/revision-gaps.ts',
    find: 'start > gap.after + 1 ? gap : null',
    replace: 'false ? gap : null',
  },
  {
    id: '1104',
    what: 'a leader reissues the revisions that its backup has',
    limit: 200,
    draw: { recoveries: true },
    file: 'libs/optional/backups/archive/src/upload/late-recovery.ts',
    find: 'if (isFound) this.#evidence = evidence;',
    replace: '',
  },
];

export const RECOVERY_UNIT: Mutant[] = [
  {
    id: '410',
    what: 'doctor misses a fork between short timelines without epochs',
    tests: 'recovery/src/model/timelines',
    file: 'libs/core/server/recovery/src/model/timelines.ts',
    find: 'if (copy.forkedPeers?.some((id) => id === other.memberId)) return true;',
    replace: '',
  },
  {
    id: '1106',
    what: 'the old site serves after a promotion',
    tests: 'promoted-standby',
    file: 'libs/core/server/replica/src/timeline/fork-guard.ts',
    find: 'this.#forks.size > 0 && this.forks',
    replace: 'false && this.forks',
  },
];
