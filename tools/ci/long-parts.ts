/**
 * The parts of `.ci/run --long`, which the nightly workflow runs. A part that uses a container engine,
 * a cluster or a download server runs only if a variable names it.
 */
import * as os from 'node:os';
import * as path from 'node:path';
import { OLDER_ETCDS, etcdFolder } from '../../apps/e2e/src/testing/etcd/releases.js';
import { OLDER_NATS } from '../../apps/e2e/src/testing/feed/nats-releases.js';
import { RECENT_RELEASES } from '../../apps/e2e/src/testing/process.js';
import { temporaryFolder } from '../release/host.js';
import { ROOT, listFiles, readText } from '../workspace/files.js';
import { installEtcd } from './etcd.js';
import { installNats } from './nats.js';
import { OLDEST_NODE, SHIPPED_NODE, nodePath } from './node-versions.js';
import { type Part, build, runEndToEnd, runFiles, runUnitTests, useNode } from './parts.js';
import type { Pipeline } from './pipeline.js';
import {
  createCondaPrefix,
  installContainerPackages,
  installFileSystemPackages,
  installReleaseTestPackages,
} from './prerequisites.js';
import { saveFailedSeed } from './seeds.js';
import { testSourceArchive } from './source-archive.js';

const DOCKER = { DOCKER_HOST: 'a Docker engine, such as unix:///var/run/docker.sock' };
/** Oldest first. The kubeadm test upgrades from one to the next. */
const KUBERNETES_VERSIONS = ['1.33.4', '1.34.3'];
/** Starts a fourth member on a volume from before a restore. The order depends on the list of sections. */
const STALE_VOLUME_ORDER =
  '--seed 965076597 --only "Start and stop the cluster,Change a setting or upgrade,Enable TLS,' +
  'Protect the change feed,Replace the CA,Run five members,Return to three members,Add gateways,' +
  'Enable continuous backup,Replace a failed member,Continue from one survivor,' +
  'Restore the cluster from the backup,Restore a snapshot"';

export function runCommands(pipeline: Pipeline, ...lines: string[]): void {
  const env = useNode(pipeline, SHIPPED_NODE);
  for (const line of lines) pipeline.command(line, env);
}

/** Each ends after its seeds or after 30 minutes. */
const SIMULATIONS = [
  '--seeds 50000',
  '--seeds 2000 --level 2',
  '--seeds 500 --failovers',
  '--seeds 1000 --auto-join',
  '--seeds 10000 --accidents',
  '--seeds 2000 --recoveries',
].map((flags) => `npm run -s sim -- --fresh --minutes 30 ${flags}`);

export function testPowerCuts(pipeline: Pipeline, cuts: number): void {
  pipeline.step('install the file system tools', installFileSystemPackages);
  build(pipeline);
  runCommands(
    pipeline,
    `CONCLAVE_E2E=1 POWER_CUTS=${cuts} unshare --mount npx jest --verbose chaos/power-cuts`,
  );
}

function testFilesWith(pattern: RegExp): string[] {
  return ['libs', 'apps']
    .flatMap((folder) => listFiles(ROOT, folder))
    .filter((file) => file.endsWith('.spec.ts'))
    .filter((file) => pattern.test(readText(ROOT, file)));
}

/** Returns the test files that have more cases with ALL=1. */
export function exhaustiveFiles(): string[] {
  return testFilesWith(/from '@conclave\/testkit\/exhaustive'/);
}

/** Returns the test files whose cases depend on FRESH_SEED. */
export function randomFiles(): string[] {
  return testFilesWith(/\btestSeed\(|'FRESH_SEED'|\/testing\/fuzz\.js'/);
}

function testKubeadm(pipeline: Pipeline): void {
  const flags = KUBERNETES_VERSIONS.map((version) => {
    const prefix = path.join(os.tmpdir(), `conclave-kubernetes-${version}`);
    const packages = ['server', 'node', 'client'].map((one) => `kubernetes-${one}=${version}`);
    pipeline.step(`install Kubernetes ${version}`, () => createCondaPrefix(prefix, packages));
    return `--kubernetes ${prefix}/bin`;
  });
  pipeline.once('build etcd', installEtcd);
  runCommands(
    pipeline,
    `npm run -s kubeadm:test -- ${flags.join(' ')} --etcd "${etcdFolder('3.6')}"`,
  );
}

/** The tests run in a network namespace that contains only their own hosts. */
function testSystemd(pipeline: Pipeline): void {
  const root = path.join(temporaryFolder(), 'debian');
  const packages = 'systemd,libatomic1,openssl,openssh-client,openssh-server';
  pipeline.step('install the container tools', installContainerPackages);
  build(pipeline);
  runCommands(
    pipeline,
    `mmdebstrap --variant=apt --include=${packages} bookworm ${root}`,
    `CONCLAVE_E2E=1 SYSTEMD_ROOT=${root} unshare --net npx jest --verbose docs/production`,
  );
}

export const LONG_PARTS: readonly Part[] = [
  {
    name: 'exhaustive',
    summary: 'Every case of the tests that otherwise run a sample, such as all crash points',
    run(pipeline) {
      runFiles(pipeline, exhaustiveFiles(), { ALL: '1' });
      runCommands(pipeline, 'npm run -s sim:explore -- --deep');
    },
  },
  {
    name: 'damage',
    summary: 'Every file of a data directory is deleted, emptied or overwritten',
    run: (pipeline) =>
      runFiles(pipeline, ['apps/e2e/src/chaos/damage-matrix.spec.ts'], {
        ALL: '1',
        DAMAGE_FILES: '.',
      }),
  },
  {
    name: 'random-tests',
    summary: 'The random unit tests and end-to-end tests, with a fresh seed',
    run: (pipeline) => runFiles(pipeline, randomFiles()),
  },
  {
    name: 'source-archive',
    summary: 'npm test in an archive of the last commit, without Git history and without root',
    needsTestPrograms: false,
    run: (pipeline) => pipeline.step('npm test in an archive', () => testSourceArchive(pipeline)),
  },
  {
    name: 'compatibility',
    summary: 'The tests and the exported files of recent releases, against this build',
    run(pipeline) {
      runFiles(pipeline, ['apps/e2e/src/release/exported-files.spec.ts'], { ALL: '1' });
      for (const release of RECENT_RELEASES) {
        runCommands(pipeline, `npm run -s compatibility -- --release ${release}`);
      }
    },
  },
  {
    name: 'older-etcd',
    summary: 'The comparisons of random requests with etcd 3.4, 3.5 and 3.6',
    run(pipeline) {
      for (const { name } of OLDER_ETCDS) {
        runEndToEnd(pipeline, SHIPPED_NODE, ['apps/e2e/src/(api/.*-|auth/)differential'], {
          ALL: '1',
          CONCLAVE_ETCD: name,
        });
      }
    },
  },
  {
    name: 'older-nats',
    summary: `The change feed on clusters and volumes of NATS ${OLDER_NATS.join(' and ')}`,
    run(pipeline) {
      for (const series of OLDER_NATS) {
        pipeline.step(`build NATS ${series}`, () => installNats(series));
        runEndToEnd(
          pipeline,
          SHIPPED_NODE,
          ['apps/e2e/src/feed/(replicated-stream|nats-upgrade)'],
          { ALL: '1', CONCLAVE_NATS: series },
        );
      }
    },
  },
  {
    name: 'fuzz',
    summary: 'The gRPC fuzz tests with more inputs, and the complete determinism check',
    run(pipeline) {
      const env = { FUZZ_INPUTS: '20000' };
      runUnitTests(
        pipeline,
        OLDEST_NODE,
        ['grpc/src/server/differential.slow.spec', 'grpc-client/src/differential.slow.spec'],
        env,
      );
      runCommands(pipeline, `npm run -s sim:determinism -- --other-node ${nodePath(OLDEST_NODE)}`);
    },
  },
  {
    name: 'mutants',
    summary: 'All mutants',
    run: (pipeline) => runCommands(pipeline, 'npm run -s sim:mutants'),
  },
  {
    name: 'mutation-score',
    summary: 'Generated mutants of authentication, proposals, revision gaps and start-up',
    needsTestPrograms: false,
    run: (pipeline) => runCommands(pipeline, 'npm run -s mutation'),
  },
  {
    name: 'simulations',
    summary: 'Each mode of the simulator, with fresh seeds',
    needsTestPrograms: false,
    run: (pipeline) => runCommands(pipeline, ...SIMULATIONS),
  },
  {
    name: 'extreme',
    summary: 'The extreme requests on real members',
    needsTestPrograms: false,
    run(pipeline) {
      build(pipeline);
      const command = 'npm run -s extreme';
      if (pipeline.command(command, useNode(pipeline, SHIPPED_NODE))) return;
      saveFailedSeed(pipeline.root, { command, variables: {} });
    },
  },
  {
    name: 'soak',
    summary: 'One hour of the Kubernetes workload, with kills',
    needsTestPrograms: false,
    run(pipeline) {
      build(pipeline);
      runCommands(pipeline, 'npm run -s soak -- kubernetes');
    },
  },
  {
    name: 'churn',
    summary: '100,000 short-lived clients, after which no resource may still be growing',
    run(pipeline) {
      build(pipeline);
      runCommands(pipeline, 'npm run -s soak -- churn');
    },
  },
  {
    name: 'power-cuts',
    summary: 'Power cuts and write errors on ext4 and XFS',
    needsTestPrograms: false,
    run: (pipeline) => testPowerCuts(pipeline, 30),
  },
  {
    name: 'systemd',
    summary: 'The production and emergency pages on hosts that run systemd',
    run: testSystemd,
  },
  {
    name: 'compose',
    summary: 'The image and docker-compose.yml, with and without TLS, and its observe profile',
    needsTestPrograms: false,
    variables: DOCKER,
    run: (pipeline) =>
      runCommands(
        pipeline,
        'npm run -s deploy:test',
        'npm run -s deploy:test -- --secure',
        'npm run -s deploy:test -- --observe',
      ),
  },
  {
    name: 'compose-guide',
    summary: 'One Compose stack through an upgrade and the whole guide, twice',
    variables: DOCKER,
    run: (pipeline) =>
      runCommands(
        pipeline,
        'npm run -s deploy:test -- --guide',
        'npm run -s deploy:test -- --guide --from 5de4b072',
        `npm run -s deploy:test -- --guide --from 5de4b072 ${STALE_VOLUME_ORDER}`,
      ),
  },
  {
    name: 'compose-hosts',
    summary: 'The three-host guide, on Docker engines in separate network namespaces',
    needsTestPrograms: false,
    variables: DOCKER,
    run: (pipeline) => runCommands(pipeline, 'npm run -s deploy:test -- --hosts'),
  },
  {
    name: 'helm',
    summary: 'The Helm chart under continuous writes',
    needsTestPrograms: false,
    variables: { HELM_TEST_FLAGS: 'a cluster and an image: "--context NAME --image NAME:TAG"' },
    run: (pipeline) => runCommands(pipeline, 'npm run -s deploy:test -- --helm $HELM_TEST_FLAGS'),
  },
  {
    name: 'kubeadm',
    summary: 'The image and the migration with kubeadm',
    needsTestPrograms: false,
    variables: DOCKER,
    run: testKubeadm,
  },
  {
    name: 'linux-release',
    summary: 'Builds and tests the Linux archives and packages',
    needsTestPrograms: false,
    variables: { NODEJS_ORG_MIRROR: 'https://nodejs.org/dist or a mirror of it' },
    run(pipeline) {
      pipeline.step('install the packages of the release tests', installReleaseTestPackages);
      runCommands(pipeline, 'npm run -s release && npm run -s release:test -- --arch x64,arm64');
    },
  },
];
