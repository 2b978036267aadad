/** The parts of `.ci/run --gate`, which one commit must pass before it is released. All seeds are fixed. */
import * as path from 'node:path';
import { temporaryFolder } from '../release/host.js';
import { LEAK_FILE, REPETITION_FILES } from './gate-files.js';
import { OLDEST_NODE, SHIPPED_NODE, SMOKE_TESTED_NODES } from './node-versions.js';
import {
  E2E,
  PARTS,
  type Part,
  build,
  runCommands,
  runEndToEnd,
  runFiles,
  runUnitTests,
  useNode,
} from './parts.js';
import type { Pipeline } from './pipeline.js';
import { installContainerPackages, installFileSystemPackages } from './prerequisites.js';

export const DOCKER = { DOCKER_HOST: 'a Docker engine, such as unix:///var/run/docker.sock' };
export const KUBERNETES = {
  HELM_TEST_FLAGS: 'a cluster and an image: "--context NAME --image NAME:TAG"',
};

/** The overload control uses private fields of Node's sockets. */
const SOCKET_FIELD_TESTS = ['sockets/src/listening-socket'];
/** The sizes of V8's objects differ between versions. */
const CALIBRATION_TEST = 'tools/calibration/memory';
/** Tests of code that depends on the runtime's version. */
export const RUNTIME_UNIT_TESTS = [
  'private-api.spec',
  'rocksdb/zstd.spec',
  'config/distributions.spec',
  'sockets/src/port-listener',
  'sockets/src/tls/peer-chain',
  'sockets/src/tls/hold-until-verified',
  'process/src/socket-calls',
  'grpc/src/server/grpc-server.spec',
  ...SOCKET_FIELD_TESTS,
  CALIBRATION_TEST,
];
/** Mutual TLS, and the HTTP clients of other languages. */
const SMOKE_TESTS = [`${E2E}/tls/smoke.spec`, `${E2E}/api/outside-clients.spec`];
/** Together, these cover each program and each transport. */
export const OLDEST_NODE_E2E_TESTS = [
  `${E2E}/api/json-gateway.spec`,
  `${E2E}/backup/schedule.spec`,
  `${E2E}/cluster/rolling-restart.spec`,
  `${E2E}/discovery/tls.spec`,
  `${E2E}/sdk/transports.spec`,
  `${E2E}/tls/secure-cluster.spec`,
  ...SMOKE_TESTS,
];

/** The one-host guide covers revocations and the replacement of the CA. */
const HOST_STEPS = 'bootstrap,upgrade,backup,replace-data,lose-quorum,restore-backup';
const HELM_SCENARIOS = 'delete-pod,wipe,scale,refused-upgrade,upgrade,lost-quorum,restore-file';
const DEPLOY_TEST = 'tools/system-tests/deploy/main.ts';
const MEMORY = 'npm run -s memory -- --seed 1';
const STORM = 'npm run -s bench -- storm --multiples 2 --step-seconds 15';

function buildAndRun(pipeline: Pipeline, line: string): Promise<void> {
  build(pipeline);
  return pipeline.concurrentCommand(line, useNode(pipeline, SHIPPED_NODE));
}

/** `npm run deploy:test` would rewrite `dist/` while another part uses it. */
function testDeployment(pipeline: Pipeline, flags: string): Promise<void> {
  return buildAndRun(pipeline, `node tools/run.cjs ${DEPLOY_TEST} ${flags}`);
}

export function testPowerCuts(pipeline: Pipeline, cuts: number): Promise<void> {
  pipeline.step('install the file system tools', installFileSystemPackages);
  return buildAndRun(
    pipeline,
    `CONCLAVE_E2E=1 POWER_CUTS=${cuts} unshare --mount npx jest --verbose chaos/power-cuts`,
  );
}

/** The tests run in a network namespace that contains only their own hosts. */
function testSystemd(pipeline: Pipeline): Promise<void> {
  const root = path.join(temporaryFolder(), 'debian');
  const packages = 'systemd,libatomic1,openssl,openssh-client,openssh-server';
  pipeline.step('install the container tools', installContainerPackages);
  return buildAndRun(
    pipeline,
    `mmdebstrap --variant=apt --include=${packages} bookworm ${root} && ` +
      `CONCLAVE_E2E=1 SYSTEMD_ROOT=${root} unshare --net npx jest --verbose docs/production`,
  );
}

export const GATE_PARTS: readonly Part[] = [
  ...PARTS,
  {
    name: 'repetitions',
    summary:
      'The slowest test files: many seeds, procedures, other releases, faults and outside programs',
    run: (pipeline) => runFiles(pipeline, REPETITION_FILES, { POINTS: '4' }),
  },
  {
    name: 'node-versions',
    summary: 'The tests that depend on the runtime, on the other supported Node.js versions',
    run(pipeline) {
      runUnitTests(pipeline, SHIPPED_NODE, RUNTIME_UNIT_TESTS);
      runEndToEnd(pipeline, OLDEST_NODE, OLDEST_NODE_E2E_TESTS);
      for (const major of SMOKE_TESTED_NODES) {
        runUnitTests(pipeline, major, [...SOCKET_FIELD_TESTS, CALIBRATION_TEST]);
        runEndToEnd(pipeline, major, SMOKE_TESTS);
      }
    },
  },
  {
    name: 'storms',
    summary: 'Storms at twice the capacity, which must cost no lease and cause no election',
    run(pipeline) {
      build(pipeline);
      runCommands(
        pipeline,
        `${STORM} --workloads writes --paths members`,
        `${STORM} --workloads lists,watches --paths gateway`,
      );
    },
  },
  {
    name: 'memory',
    summary: 'The heaviest legal requests to nearly full servers in containers of 256 and 512 MiB',
    needsTestPrograms: false,
    variables: DOCKER,
    run(pipeline) {
      build(pipeline);
      runCommands(pipeline, MEMORY, `${MEMORY} --node ${SHIPPED_NODE} --mib 256 --members 3`);
    },
  },
  // Longest first.
  {
    name: 'compose',
    summary: 'The upgrade and the Compose guide on one host',
    runsInPairs: true,
    variables: DOCKER,
    run: (pipeline) => testDeployment(pipeline, '--guide --once --seed 1'),
  },
  {
    name: 'leaks',
    summary: 'Clients that leak until a server with little memory refuses them',
    runsInPairs: true,
    run: (pipeline) =>
      buildAndRun(pipeline, `CONCLAVE_E2E=1 npx jest --verbose --forceExit ${LEAK_FILE}`),
  },
  {
    name: 'three-hosts',
    summary: 'The upgrade, the backup and the recoveries of the Compose guide for three hosts',
    runsInPairs: true,
    variables: DOCKER,
    run: (pipeline) => testDeployment(pipeline, `--hosts --seed 1 --only ${HOST_STEPS}`),
  },
  {
    name: 'helm',
    summary: 'The core scenarios of the Helm chart',
    runsInPairs: true,
    needsTestPrograms: false,
    variables: KUBERNETES,
    run: (pipeline) =>
      testDeployment(
        pipeline,
        `--helm $HELM_TEST_FLAGS --profiles secure --scenarios ${HELM_SCENARIOS} --ignore-time-limits`,
      ),
  },
  {
    name: 'systemd',
    summary: 'The production and emergency pages on hosts that run systemd',
    runsInPairs: true,
    run: testSystemd,
  },
  {
    name: 'power-cuts',
    summary: 'A few power cuts and write errors on ext4 and XFS',
    runsInPairs: true,
    needsTestPrograms: false,
    run: (pipeline) => testPowerCuts(pipeline, 3),
  },
];
