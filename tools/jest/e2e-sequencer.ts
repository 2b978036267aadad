/** Starts the longest end-to-end test files first, so that the workers finish at about the same time. */
import * as path from 'node:path';
import Sequencer from '@jest/test-sequencer';

/** Longest first. The other files follow in Jest's order: by previous duration, or else by size. */
export const LONGEST_FILES = [
  'stored-data.spec.ts',
  'control-plane.spec.ts',
  'reversible-upgrade.spec.ts',
  'recovery-procedures.spec.ts',
  's3.spec.ts',
  'doctor.spec.ts',
  'gateway-reads.spec.ts',
  'extreme-requests.spec.ts',
  'save-and-restore.spec.ts',
  'snapshot.spec.ts',
  'auto-join.spec.ts',
  'live.spec.ts',
  'faults.spec.ts',
  'helm-chart.spec.ts',
  'access.spec.ts',
  'large-responses.spec.ts',
  'watch.spec.ts',
  'disaster-recovery.spec.ts',
  'feature-upgrade.spec.ts',
  'point-in-time.spec.ts',
  'large-writes.spec.ts',
  'install.spec.ts',
  'etcdctl-sessions.spec.ts',
  'etcdctl-mirror-check.spec.ts',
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
