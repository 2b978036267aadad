/** Starts the longest end-to-end test files first, so that the workers finish at about the same time. */
import Sequencer from '@jest/test-sequencer';

/** Longest first. The other files follow in Jest's order: by previous duration, or else by size. */
export const LONGEST_FILES = [
  'release/stored-data.spec.ts',
  'cli/doctor.spec.ts',
  'release/reversible-upgrade.spec.ts',
  'kubernetes/helm-chart.spec.ts',
  'membership/recovery-procedures.spec.ts',
  'docs/production.spec.ts',
  'docs/autoscaling.spec.ts',
  'release/install.spec.ts',
  'kubernetes/control-plane.spec.ts',
  'backup/s3.spec.ts',
  'membership/auto-join.spec.ts',
  'backup/save-and-restore.spec.ts',
  'gateway/contract.spec.ts',
  'cli/advice.spec.ts',
  'cluster/administration.spec.ts',
  'gateway/gateway-reads.spec.ts',
  'console/live.spec.ts',
  'console/access.spec.ts',
  'backup/point-in-time.spec.ts',
  'ecosystem/patroni.spec.ts',
  'console/values.spec.ts',
  'chaos/extreme-requests.spec.ts',
  'membership/disaster-recovery.spec.ts',
  'discovery/current-members.spec.ts',
  'kubernetes/storage-calls.spec.ts',
  'console/members.spec.ts',
  'feed/replicated-stream.spec.ts',
  'feed/publishing.spec.ts',
  'console/overview.spec.ts',
  'migration/live.spec.ts',
  'release/feature-upgrade.spec.ts',
  'discovery/conclave-members.spec.ts',
  'cli/key-commands.spec.ts',
  'docs/examples.spec.ts',
  'tls/secure-cluster.spec.ts',
  'cli/etcdctl-auth.spec.ts',
  'cli/locks-and-pipes.spec.ts',
  'migration/etcd-files.spec.ts',
  'sdk/recipes.spec.ts',
  'cluster/snapshot.spec.ts',
  'chaos/faults.spec.ts',
  'api/large-writes.spec.ts',
  'console/accessibility.spec.ts',
  'release/test-server.spec.ts',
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
