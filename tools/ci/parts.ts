/** The parts of `.ci/run`. Each can run alone, and must take at most 12 minutes on two cores. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { ROOT } from '../workspace/files.js';
import {
  OLDEST_NODE,
  SHIPPED_NODE,
  SMOKE_TESTED_NODES,
  installNode,
  nodePath,
  nodeVariables,
} from './node-versions.js';
import type { Pipeline } from './pipeline.js';

export interface Part {
  readonly name: string;
  readonly summary: string;
  /** False if it needs none of the programs that CI installs for tests, and so no Debian system. */
  readonly needsTestPrograms?: boolean;
  /** The part is skipped unless these variables are set. The values describe them. */
  readonly variables?: Readonly<Record<string, string>>;
  run(pipeline: Pipeline): void | Promise<void>;
}

const E2E = 'apps/e2e/src';

/** The folders of two end-to-end parts. The third part has all other folders. */
const CLIENT_FOLDERS = ['api', 'auth', 'bad-input', 'cli', 'feed', 'gateway', 'sdk', 'tls', 'v2'];
const RECOVERY_FOLDERS = ['backup', 'chaos', 'cluster', 'discovery', 'membership', 'migration'];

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
];
/** Starts members and clients with mutual TLS. */
const SMOKE_TEST = `${E2E}/tls/smoke.spec`;
/** Together, these cover each program and each transport. */
export const OLDEST_NODE_E2E_TESTS = [
  `${E2E}/api/json-gateway.spec`,
  `${E2E}/backup/schedule.spec`,
  `${E2E}/cluster/rolling-restart.spec`,
  `${E2E}/discovery/tls.spec`,
  `${E2E}/sdk/transports.spec`,
  `${E2E}/tls/secure-cluster.spec`,
  SMOKE_TEST,
];

/** Installs a Node.js version, and returns the variables that select it. */
export function useNode(pipeline: Pipeline, major: number): Record<string, string> {
  pipeline.once(`install Node.js ${major}`, () => installNode(major));
  return nodeVariables(major);
}

export function build(pipeline: Pipeline): void {
  const env = useNode(pipeline, SHIPPED_NODE);
  // Otherwise, the first command that a test happens to run would determine the code cache.
  const tools = ['build/bundle.ts', 'release/code-cache.ts'];
  const line = tools.map((tool) => `node tools/run.cjs tools/${tool}`).join(' && ');
  pipeline.once('build', () => pipeline.shell(line, env));
}

export function runEndToEnd(
  pipeline: Pipeline,
  major: number,
  args: readonly string[],
  variables: Record<string, string> = {},
): void {
  build(pipeline);
  // Earlier releases, npm and the tools have no code cache of their own.
  const cache = { NODE_COMPILE_CACHE: path.join(ROOT, '.nx/node-compile-cache') };
  const env = { ...useNode(pipeline, major), ...cache, ...variables, CONCLAVE_E2E: '1' };
  pipeline.jest(`end-to-end tests on Node.js ${major}`, { node: nodePath(major), args, env });
}

export function runUnitTests(
  pipeline: Pipeline,
  major: number,
  args: readonly string[],
  variables: Record<string, string> = {},
): void {
  const env = { ...useNode(pipeline, major), ...variables };
  pipeline.jest(`unit tests on Node.js ${major}`, { node: nodePath(major), args, env });
}

function endToEndPart(name: string, folders: readonly string[]): Part {
  const patterns = folders.map((folder) => `${E2E}/${folder}/`);
  return {
    name,
    summary: `End-to-end tests on Node.js ${SHIPPED_NODE}: ${folders.join(', ')}`,
    run: (pipeline) => runEndToEnd(pipeline, SHIPPED_NODE, patterns),
  };
}

function otherFolders(): string[] {
  const assigned = [...CLIENT_FOLDERS, ...RECOVERY_FOLDERS];
  return fs.readdirSync(path.join(ROOT, E2E)).filter((folder) => !assigned.includes(folder));
}

/** Runs test files as their parts do. `isLong` adds their exhaustive cases. */
export function filesPart(files: readonly string[], isLong: boolean): Part {
  const relative = files.map((file) => path.relative(ROOT, path.resolve(ROOT, file)));
  const endToEnd = relative.filter((file) => file.startsWith(E2E));
  const unit = relative.filter((file) => !endToEnd.includes(file));
  const env: Record<string, string> = isLong ? { ALL: '1' } : {};
  return {
    name: 'files',
    summary: 'The given test files',
    run(pipeline) {
      if (unit.length > 0) runUnitTests(pipeline, OLDEST_NODE, unit, env);
      if (endToEnd.length > 0) runEndToEnd(pipeline, SHIPPED_NODE, endToEnd, env);
    },
  };
}

/** Longest first. Two commands with one worker each warm up the JIT compiler half as often. */
function simulations(): string[] {
  const simulate = (flags: string): string => `npm run -s sim -- --fresh --workers 1 ${flags}`;
  return [
    'npm run -s sim:mutants -- --workers 1 --sample 4',
    simulate('--seeds 500'),
    simulate('--seeds 12 --level 2'),
    `npm run -s sim:determinism -- --quick --other-node ${nodePath(OLDEST_NODE)}`,
    simulate('--seeds 4 --failovers'),
    simulate('--seeds 6 --auto-join'),
    simulate('--seeds 20 --recoveries'),
    simulate('--seeds 40 --accidents'),
  ];
}

export const PARTS: readonly Part[] = [
  {
    name: 'unit',
    summary: `npm test with the slow tests, on Node.js ${OLDEST_NODE}`,
    run: (pipeline) => pipeline.checkAndTest({ ...useNode(pipeline, OLDEST_NODE), POINTS: '4' }),
  },
  {
    name: 'simulation',
    summary: 'Simulations with new seeds, a determinism check and a sample of mutants',
    run(pipeline) {
      useNode(pipeline, OLDEST_NODE);
      return pipeline.commandsInPairs(simulations(), useNode(pipeline, SHIPPED_NODE));
    },
  },
  endToEndPart('e2e-clients', CLIENT_FOLDERS),
  endToEndPart('e2e-recovery', RECOVERY_FOLDERS),
  endToEndPart('e2e-other', otherFolders()),
  {
    name: 'node-versions',
    summary: 'The tests that depend on the runtime, on the other supported Node.js versions',
    run(pipeline) {
      runUnitTests(pipeline, SHIPPED_NODE, RUNTIME_UNIT_TESTS);
      runEndToEnd(pipeline, OLDEST_NODE, OLDEST_NODE_E2E_TESTS);
      for (const major of SMOKE_TESTED_NODES) runEndToEnd(pipeline, major, [SMOKE_TEST]);
    },
  },
];
