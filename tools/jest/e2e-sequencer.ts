/** Starts the longest end-to-end test files first, so that both workers finish at about the same time. */
import * as path from 'node:path';
import Sequencer from '@jest/test-sequencer';

/** Longest first. The other files follow in Jest's order: by previous duration, or else by size. */
export const LONGEST_FILES = [
  'recovery-procedures.spec.ts',
  'snapshot.spec.ts',
  'install.spec.ts',
  's3.spec.ts',
  'stored-data.spec.ts',
  'doctor.spec.ts',
  'etcdctl-mirror-check.spec.ts',
  'etcdctl-keys.spec.ts',
  'etcdctl-auth.spec.ts',
  'etcd-snapshots.spec.ts',
  'reversible-upgrade.spec.ts',
  'faults.spec.ts',
  'helm-chart.spec.ts',
  'control-plane.spec.ts',
  'large-writes.spec.ts',
];

type Tests = Parameters<Sequencer['sort']>[0];

export class LongestFirstSequencer extends Sequencer {
  override async sort(tests: Tests): Promise<Tests> {
    const rank = (test: Tests[number]): number => {
      const index = LONGEST_FILES.indexOf(path.basename(test.path));
      return index < 0 ? LONGEST_FILES.length : index;
    };
    return (await super.sort(tests)).sort((a, b) => rank(a) - rank(b));
  }
}
