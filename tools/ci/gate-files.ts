/**
 * The test files that only the gate runs, so that CI takes less than 30 minutes. Each is slow, and
 * repeats with more cases or in another setting what CI's shorter tests check.
 */

/** Follow the manual's procedures, whose commands have their own tests. */
const PROCEDURES = [
  'backup/recovery-table',
  'cli/advice',
  'cli/doctor',
  'cluster/administration',
  'docs/autoscaling',
  'docs/examples',
  'docs/go-guide',
  'docs/http-clients',
  'docs/http-examples',
  'docs/production',
  'docs/python-guide',
  'membership/recovery-procedures',
  'membership/reverted-hosts',
];

/** Repeat a feature with other releases of etcd, or from a package. */
const RELEASES = [
  'backup/etcd-snapshots',
  'backup/point-in-time',
  'migration/etcd-files',
  'migration/wal-replay',
  'release/install',
  'release/test-server',
];

/** Repeat on real processes the faults that the simulator or the unit tests inject. */
const FAULTS = [
  'auth/readiness',
  'backup/careless-recovery',
  'backup/lost-volumes',
  'chaos/damage-matrix',
  'chaos/failpoints',
  'chaos/faults',
  'chaos/kill-rounds',
  'cli/locks-and-pipes',
  'clients/conformance-faults',
  'cluster/corruption',
  'discovery/stalled-bootstrap',
  'gateway/contract',
  'gateway/gateway-reads',
  'gateway/one-lock',
  'membership/auto-join',
  'membership/disaster-recovery',
  'membership/forks',
];

/** Repeat an API's tests through a large outside program. */
const OUTSIDE_PROGRAMS = [
  'api/openapi',
  'backup/s3',
  'console/access',
  'console/accessibility',
  'console/backups',
  'console/certificates',
  'console/cluster-activity',
  'console/commands',
  'console/double-clicks',
  'console/failures',
  'console/history',
  'console/live',
  'console/members',
  'ecosystem/patroni',
  'feed/replicated-stream',
  'kubernetes/control-plane',
  'kubernetes/rollback',
  'kubernetes/storage-calls',
];

/** Repeat a feature with another method of discovery, with certificates or over slow links. */
const SETTINGS = [
  'discovery/conclave-members',
  'discovery/current-members',
  'gateway/distant-links',
  'membership/auto-join-discovery',
  'tls/auto-join',
  'tls/replicated-revocation',
  'tls/running-cluster',
];

/** Unit tests that repeat a scenario for many seeds, loads or points of failure. */
const UNIT_TESTS = [
  'apps/cli/src/commands/apply/apply',
  'apps/cli/src/commands/certs/ca-rotation',
  'apps/cli/src/commands/compose/renewal',
  'apps/gateway/src/access-matrix-pages',
  'apps/gateway/src/lock-cleanup',
  'apps/gateway/src/read-storm',
  'libs/client/sdk/src/recipes/recovery',
  'libs/client/sdk/src/recipes/simulation',
  'libs/core/server/overload/src/storms',
  'libs/core/server/recovery/src/member/decide',
  'libs/core/server/replica/src/storage/snapshot-installer',
  'libs/core/transport/sockets/src/tls/verify-peer',
  'libs/optional/auto-join/admission/src/admission',
  'libs/optional/http-api/src/contract',
  'libs/optional/http-api/src/plain/event-route',
  'libs/test-support/sim/src/cluster/accidents/accidents',
  'libs/test-support/sim/src/cluster/archive/archive',
  'libs/test-support/sim/src/cluster/archive/restores',
  'libs/test-support/sim/src/cluster/crash-points',
  'libs/test-support/sim/src/cluster/placement',
  'libs/test-support/sim/src/cluster/run-cluster',
  'libs/test-support/sim/src/cluster/storm/no-harm',
  'libs/test-support/sim/src/cluster/storm/storm',
];

/** Has its own part, which runs beside the deployment tests, because they mostly wait. */
export const LEAK_FILE = 'apps/e2e/src/chaos/leaks.spec.ts';

export const REPETITION_FILES = [
  ...UNIT_TESTS.map((name) => `${name}.slow.spec.ts`),
  ...[PROCEDURES, RELEASES, FAULTS, OUTSIDE_PROGRAMS, SETTINGS]
    .flat()
    .map((name) => `apps/e2e/src/${name}.spec.ts`),
];

export const GATE_FILES = [...REPETITION_FILES, LEAK_FILE];
