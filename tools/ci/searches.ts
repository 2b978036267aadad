/**
 * The parts of `.ci/run --search`, which look for failures that the gate's seeds and samples miss. A part
 * that uses a container engine, a cluster or a download server runs only if a variable names it.
 */
import * as os from 'node:os';
import * as path from 'node:path';
import { OLDER_ETCDS, etcdFolder } from '../../apps/e2e/src/testing/etcd/releases.js';
import { OLDER_NATS } from '../../apps/e2e/src/testing/feed/nats-releases.js';
import { ROOT, listFiles, readText } from '../workspace/files.js';
import { installEtcd } from './etcd.js';
import { DOCKER, KUBERNETES, testPowerCuts } from './gate.js';
import { installNats } from './nats.js';
import { OLDEST_NODE, SHIPPED_NODE, nodePath } from './node-versions.js';
import { type Part, build, runCommands, runEndToEnd, runFiles, useNode } from './parts.js';
import type { Pipeline } from './pipeline.js';
import { createCondaPrefix, installReleaseTestPackages } from './prerequisites.js';
import { saveFailedSeed } from './seeds.js';
import { testSourceArchive } from './source-archive.js';

/** Oldest first. The kubeadm test upgrades from one to the next. */
const KUBERNETES_VERSIONS = ['1.33.4', '1.34.3'];
/** Starts a fourth member on a volume from before a restore. The order depends on the list of sections. */
const STALE_VOLUME_ORDER =
  '--seed 965076597 --only "Start and stop the cluster,Change a setting or upgrade,Enable TLS,' +
  'Protect the change feed,Replace the CA,Run five members,Return to three members,Add gateways,' +
  'Enable continuous backup,Replace a failed member,Continue from one survivor,' +
  'Restore the cluster from the backup,Restore a snapshot"';

const SEARCH_MINUTES = 60;
/** A round takes minutes, so this ends only a search whose rounds fail at once. */
const ROUNDS_MAX = 20;

/** Each ends after its seeds or after 30 minutes. */
const SIMULATIONS = [
  '--seeds 50000',
  '--seeds 2000 --level 2',
  '--seeds 500 --failovers',
  '--seeds 1000 --auto-join',
  '--seeds 10000 --accidents',
  '--seeds 2000 --recoveries',
].map((flags) => `npm run -s sim -- --fresh --minutes 30 ${flags}`);

/** Runs `round` with the fresh seed and its successors. No round starts after `minutes`. */
export function searchFor(minutes: number, round: () => void): void {
  const first = Number(process.env['FRESH_SEED']);
  const endMs = Date.now() + minutes * 60_000;
  for (let seed = first; seed < first + ROUNDS_MAX && Date.now() < endMs; seed++) {
    process.env['FRESH_SEED'] = String(seed);
    console.log(`FRESH_SEED=${seed}`);
    round();
  }
  process.env['FRESH_SEED'] = String(first);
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

function testDeployments(pipeline: Pipeline, ...flags: string[]): void {
  runCommands(pipeline, ...flags.map((one) => `npm run -s deploy:test -- ${one}`));
}

function testKubeadm(pipeline: Pipeline): void {
  const flags = KUBERNETES_VERSIONS.map((version) => {
    const prefix = path.join(os.tmpdir(), `conclave-kubernetes-${version}`);
    const packages = ['server', 'node', 'client'].map((one) => `kubernetes-${one}=${version}`);
    pipeline.step(`install Kubernetes ${version}`, () => createCondaPrefix(prefix, packages));
    return `--kubernetes ${prefix}/bin`;
  });
  pipeline.once('build etcd', () => installEtcd(true));
  runCommands(
    pipeline,
    `npm run -s kubeadm:test -- ${flags.join(' ')} --etcd "${etcdFolder('3.6')}"`,
  );
}

export const SEARCHES: readonly Part[] = [
  {
    name: 'simulations',
    summary: 'Each mode of the simulator with fresh seeds, and the complete determinism check',
    needsTestPrograms: false,
    run(pipeline) {
      useNode(pipeline, OLDEST_NODE);
      const determinism = `npm run -s sim:determinism -- --other-node ${nodePath(OLDEST_NODE)}`;
      runCommands(pipeline, ...SIMULATIONS, determinism);
    },
  },
  {
    name: 'random-tests',
    summary: 'The random unit tests, fuzz tests and end-to-end tests, with fresh seeds',
    run: (pipeline) =>
      searchFor(SEARCH_MINUTES, () => runFiles(pipeline, randomFiles(), { FUZZ_INPUTS: '20000' })),
  },
  {
    name: 'extreme',
    summary: 'The extreme requests on real members, with fresh seeds',
    needsTestPrograms: false,
    run(pipeline) {
      build(pipeline);
      const command = 'npm run -s extreme';
      searchFor(SEARCH_MINUTES, () => {
        if (pipeline.command(command, useNode(pipeline, SHIPPED_NODE))) return;
        saveFailedSeed(pipeline.root, { command, variables: {} });
      });
    },
  },
  {
    name: 'soak',
    summary: 'One hour of the Kubernetes workload with kills, and 100,000 short-lived clients',
    run(pipeline) {
      build(pipeline);
      runCommands(pipeline, 'npm run -s soak -- kubernetes', 'npm run -s soak -- churn');
    },
  },
  {
    name: 'exhaustive',
    summary: 'Every case of the tests that otherwise run a sample, such as all crash points',
    run(pipeline) {
      runFiles(pipeline, exhaustiveFiles(), { ALL: '1', DAMAGE_FILES: '.' });
      runCommands(pipeline, 'npm run -s sim:explore -- --deep');
    },
  },
  {
    name: 'older-peers',
    summary: `Random requests against etcd 3.4 to 3.6, and the feed on NATS ${OLDER_NATS.join(' and ')}`,
    run(pipeline) {
      const run = (files: string, peer: Record<string, string>): void =>
        runEndToEnd(pipeline, SHIPPED_NODE, [`apps/e2e/src/${files}`], { ALL: '1', ...peer });
      for (const { name } of OLDER_ETCDS)
        run('(api/.*-|auth/)differential', { CONCLAVE_ETCD: name });
      for (const series of OLDER_NATS) {
        pipeline.step(`build NATS ${series}`, () => installNats(series));
        run('feed/(replicated-stream|nats-upgrade)', { CONCLAVE_NATS: series });
      }
    },
  },
  {
    name: 'mutants',
    summary: 'All written mutants, and the generated mutants of critical code',
    run: (pipeline) => runCommands(pipeline, 'npm run -s sim:mutants', 'npm run -s mutation'),
  },
  {
    name: 'source-archive',
    summary: 'npm test in an archive of the last commit, without Git history and without root',
    needsTestPrograms: false,
    run: (pipeline) => pipeline.step('npm test in an archive', () => testSourceArchive(pipeline)),
  },
  {
    name: 'power-cuts',
    summary: 'Power cuts and write errors on ext4 and XFS',
    needsTestPrograms: false,
    run: (pipeline) => testPowerCuts(pipeline, 30),
  },
  {
    name: 'compose',
    summary: 'docker-compose.yml under faults, and both Compose guides with fresh seeds',
    variables: DOCKER,
    run: (pipeline) =>
      testDeployments(
        pipeline,
        '',
        '--secure',
        '--observe',
        '--guide',
        `--guide ${STALE_VOLUME_ORDER}`,
        '--hosts',
      ),
  },
  {
    name: 'helm',
    summary: 'All scenarios of the Helm chart, under continuous writes',
    needsTestPrograms: false,
    variables: KUBERNETES,
    run: (pipeline) => testDeployments(pipeline, '--helm $HELM_TEST_FLAGS'),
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
