/** Bundles the simulator into one file, which runs faster than separate modules. */
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { type Plugin, build } from 'esbuild';
import { UsageError } from '../command.js';
import { ROOT } from '../workspace/files.js';
import { type Mutant, mutate, patchesOf } from './mutants/mutant.js';

/** Level 1 simulates consensus alone. Level 2 simulates complete members, gateways and clients. */
const ENTRIES: Readonly<Record<string, string>> = {
  1: 'libs/test-support/sim/src/consensus/index.ts',
  2: 'libs/test-support/sim/src/cluster/index.ts',
  accidents: 'libs/test-support/sim/src/cluster/accidents/index.ts',
};

export interface Scenario {
  readonly seed: number;
  readonly name?: string;
  readonly faults: readonly unknown[];
}

export interface Outcome {
  readonly exitCode: number;
  readonly rule: string;
  readonly message: string;
  readonly hash: string;
  readonly events: number;
  readonly virtualUs: number;
  readonly commits: number;
  readonly reads: number;
  readonly elections: number;
  readonly coverage: { readonly counts: ReadonlyMap<string, number> };
}

/** The exports of a bundle. */
export interface Simulator {
  readonly SOMETIMES: readonly string[];
  readonly SOMETIMES_WITH_AUTO_JOIN: readonly string[];
  readonly SOMETIMES_WITH_RECOVERIES: readonly string[];
  drawScenario(seed: number, options: object): Scenario;
  runScenario(scenario: Scenario, options?: object): Outcome;
  shrinkScenario(scenario: Scenario): { scenario: Scenario; outcome: Outcome; runs: number };
}

export async function bundleSimulator(
  level: string,
  mutant?: Mutant,
): Promise<{ file: string } & Disposable> {
  const entry = ENTRIES[level];
  if (entry === undefined) throw new UsageError('--level must be 1 or 2');
  return bundleEntry(entry, mutant);
}

/** Returns the path of a temporary bundle, which disposal removes. */
export async function bundleEntry(
  entry: string,
  mutant?: Mutant,
): Promise<{ file: string } & Disposable> {
  const file = path.join(fs.mkdtempSync(path.join(os.tmpdir(), 'conclave-sim-')), 'sim.cjs');
  await build({
    entryPoints: [path.join(ROOT, entry)],
    outfile: file,
    bundle: true,
    platform: 'node',
    target: 'node20',
    format: 'cjs',
    conditions: ['@conclave/source'],
    external: ['rocksdb-native', 'bufferutil', 'utf-8-validate'],
    sourcemap: 'inline',
    sourcesContent: false,
    keepNames: true,
    plugins: mutant === undefined ? [] : [mutantPlugin(mutant)],
  });
  return { file, [Symbol.dispose]: () => fs.rmSync(path.dirname(file), { recursive: true }) };
}

function mutantPlugin(mutant: Mutant): Plugin {
  const unused = new Set(patchesOf(mutant).map(({ file }) => path.join(ROOT, file)));
  return {
    name: 'mutant',
    setup(context) {
      context.onLoad({ filter: /\.ts$/ }, ({ path: file }) => {
        if (!unused.delete(file)) return undefined;
        return { contents: mutate(mutant, file, fs.readFileSync(file, 'utf8')), loader: 'ts' };
      });
      context.onEnd(() => {
        if (unused.size > 0) throw new Error(`not part of the bundle: ${[...unused].join(', ')}`);
      });
    },
  };
}
