/** Mutants of the finalization of an upgrade. */
import type { Mutant } from './mutant.js';

const file = 'libs/core/state/statemachine/src/upgrade-progress.ts';
const override = { members: 3, newcomers: false, workers: 1, changesMembers: false, bulkBytes: 0 };
const draw = { override, kinds: ['kill'], member: { autoFinalizeMs: 2_000 } };

export const UPGRADE: Mutant[] = [
  {
    id: '220',
    what: 'an upgrade is finalized as soon as its last member restarts',
    limit: 10,
    draw,
    file,
    find: 'return this.remainingMs === 0 &&',
    replace: 'return this.isPending ||',
  },
  {
    id: '221',
    what: 'automatic finalization ignores a hold',
    limit: 30,
    draw,
    file,
    find: 'if (this.isHeld || !this.isPending)',
    replace: 'if (!this.isPending)',
  },
];

/** The simulator rarely reaches this. */
export const UPGRADE_UNIT: Mutant[] = [
  {
    id: '224',
    what: 'a hold is acknowledged although finalization was already proposed',
    tests: 'maintenance/upgrade',
    file: 'libs/core/server/api/src/maintenance/upgrade.ts',
    find: 'write(() => write(reply))',
    replace: 'write(reply)',
  },
];
