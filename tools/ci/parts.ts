/** The parts of `.ci/run`. Each can run alone, and together they must take less than 30 minutes on two cores. */
import * as path from 'node:path';
import { ROOT, listFiles } from '../workspace/files.js';
import { checkClients } from './clients.js';
import { GATE_FILES } from './gate-files.js';
import {
  OLDEST_NODE,
  SHIPPED_NODE,
  installNode,
  nodePath,
  nodeVariables,
} from './node-versions.js';
import { type Pipeline, inPairs } from './pipeline.js';
import { saveFailedSeed, savedSeeds } from './seeds.js';

export interface Part {
  readonly name: string;
  readonly summary: string;
  /** False if it needs none of the programs that CI installs for tests, and so no Debian system. */
  readonly needsTestPrograms?: boolean;
  /** It often waits for restarts, so another such part may run beside it. */
  readonly runsInPairs?: true;
  /** The part is skipped unless these variables are set. The values describe them. */
  readonly variables?: Readonly<Record<string, string>>;
  run(pipeline: Pipeline): void | Promise<void>;
}

export const E2E = 'apps/e2e/src';

/** One for each way of detection: level 1, level 2, accidents, a saved scenario and unit tests. */
export const MUTANT_SAMPLE = ['1', '33', '236', '401', '299a'];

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

export function runCommands(pipeline: Pipeline, ...lines: string[]): void {
  const env = useNode(pipeline, SHIPPED_NODE);
  for (const line of lines) pipeline.command(line, env);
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
  const run = { node: nodePath(major), args, env };
  for (const file of pipeline.jest(`end-to-end tests on Node.js ${major}`, run)) {
    saveFailedSeed(pipeline.root, { file, variables });
  }
}

export function runUnitTests(
  pipeline: Pipeline,
  major: number,
  args: readonly string[],
  variables: Record<string, string> = {},
): void {
  const env = { ...useNode(pipeline, major), ...variables };
  const run = { node: nodePath(major), args, env };
  for (const file of pipeline.jest(`unit tests on Node.js ${major}`, run)) {
    saveFailedSeed(pipeline.root, { file, variables });
  }
}

/** Runs test files as their parts do. */
export function runFiles(
  pipeline: Pipeline,
  files: readonly string[],
  variables: Record<string, string> = {},
): void {
  const relative = files.map((file) => path.relative(ROOT, path.resolve(ROOT, file)));
  const endToEnd = relative.filter((file) => file.startsWith(E2E));
  const unit = relative.filter((file) => !endToEnd.includes(file));
  if (unit.length > 0) runUnitTests(pipeline, OLDEST_NODE, unit, variables);
  if (endToEnd.length > 0) runEndToEnd(pipeline, SHIPPED_NODE, endToEnd, variables);
}

/** `isSearch` adds the exhaustive cases of the files. */
export function filesPart(files: readonly string[], isSearch: boolean): Part {
  return {
    name: 'files',
    summary: 'The given test files',
    run: (pipeline) => runFiles(pipeline, files, isSearch ? { ALL: '1' } : {}),
  };
}

function runSavedSeeds(pipeline: Pipeline): void {
  for (const record of savedSeeds(pipeline.root)) {
    const { variables } = record;
    if ('file' in record) runFiles(pipeline, [record.file], variables);
    else {
      build(pipeline);
      pipeline.command(record.command, { ...useNode(pipeline, SHIPPED_NODE), ...variables });
    }
  }
}

/** Longest first. Two commands with one worker each warm up the JIT compiler half as often. */
function simulations(): string[] {
  // The unit tests run the first seeds.
  const simulate = (flags: string): string => `npm run -s sim -- --from 1001 --workers 1 ${flags}`;
  return [
    `npm run -s sim:mutants -- --workers 1 --only ${MUTANT_SAMPLE.join(',')}`,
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
    summary: `npm test with the slow tests, except for the gate's, on Node.js ${OLDEST_NODE}`,
    run: (pipeline) => pipeline.checkAndTest(useNode(pipeline, OLDEST_NODE)),
  },
  {
    name: 'clients',
    summary: 'The linters and the unit tests of the Python, Go and shell clients',
    run: checkClients,
  },
  {
    name: 'simulation',
    summary: 'Simulations with fixed seeds, a determinism check and a sample of mutants',
    run(pipeline) {
      useNode(pipeline, OLDEST_NODE);
      const env = useNode(pipeline, SHIPPED_NODE);
      return inPairs(simulations(), (line) => pipeline.concurrentCommand(line, env));
    },
  },
  {
    name: 'saved-seeds',
    summary: 'The tests that once failed in a search, each with its seed',
    run: runSavedSeeds,
  },
  {
    name: 'e2e',
    summary: `The end-to-end tests, except for the gate's, on Node.js ${SHIPPED_NODE}`,
    run(pipeline) {
      const files = listFiles(ROOT, E2E).filter((file) => file.endsWith('.spec.ts'));
      runFiles(
        pipeline,
        files.filter((file) => !GATE_FILES.includes(file)),
      );
    },
  },
];
