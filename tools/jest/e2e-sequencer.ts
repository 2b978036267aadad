/** Starts the longest end-to-end test files first, so that the workers finish at about the same time. */
import Sequencer from '@jest/test-sequencer';

/** Longest first. The other files follow in Jest's order: by previous duration, or else by size. */
export const LONGEST_FILES = [
  'chaos/leaks.spec.ts',
  'docs/production.spec.ts',
  'gateway/one-lock.spec.ts',
  'release/reversible-upgrade.spec.ts',
  'membership/recovery-procedures.spec.ts',
  'docs/autoscaling.spec.ts',
  'cli/doctor.spec.ts',
  'release/stored-data.spec.ts',
  'release/saved-clusters.spec.ts',
  'kubernetes/helm-chart.spec.ts',
  'cluster/administration.spec.ts',
  'release/install.spec.ts',
  'backup/s3.spec.ts',
  'backup/save-and-restore.spec.ts',
  'membership/auto-join.spec.ts',
  'kubernetes/control-plane.spec.ts',
  'gateway/gateway-reads.spec.ts',
  'membership/forks.spec.ts',
  'tls/replicated-revocation.spec.ts',
  'console/live.spec.ts',
  'gateway/contract.spec.ts',
  'backup/point-in-time.spec.ts',
  'tls/running-cluster.spec.ts',
  'chaos/extreme-requests.spec.ts',
  'chaos/damage-matrix.spec.ts',
  'discovery/conclave-members.spec.ts',
  'chaos/faults.spec.ts',
  'backup/recovery-table.spec.ts',
  'console/access.spec.ts',
  'docs/http-clients.spec.ts',
  'backup/careless-recovery.spec.ts',
  'feed/replicated-stream.spec.ts',
  'cluster/snapshot.spec.ts',
  'ecosystem/patroni.spec.ts',
  'release/test-server.spec.ts',
  'backup/lost-volumes.spec.ts',
  'discovery/current-members.spec.ts',
  'migration/live.spec.ts',
  'cli/advice.spec.ts',
  'docs/http-examples.spec.ts',
  'docs/examples.spec.ts',
  'console/accessibility.spec.ts',
  'api/large-writes.spec.ts',
  'membership/disaster-recovery.spec.ts',
];

type Tests = Parameters<Sequencer['sort']>[0];

export class LongestFirstSequencer extends Sequencer {
  override async sort(tests: Tests): Promise<Tests> {
    const rank = (test: Tests[number]): number => {
      const index = LONGEST_FILES.findIndex((file) => test.path.endsWith(`/${file}`));
      return index < 0 ? LONGEST_FILES.length : index;
    };
    return (await super.sort(tests)).sort((a, b) => rank(a) - rank(b));
  }
}
