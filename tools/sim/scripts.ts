/** Saved scenarios. The unit tests replay every file in `SCRIPTS_FOLDER`. */
import * as path from 'node:path';
import { Random } from '@conclave/base';
import { ROOT, formatJson, readJson, writeAtomically } from '../workspace/files.js';
import type { Scenario, Simulator } from './build.js';

export const SCRIPTS_FOLDER = 'libs/test-support/sim/testdata/regressions';

/** The start of a script's name selects the simulator that replays it. */
const PREFIXES: Readonly<Record<string, string>> = { 2: 'l2-', accidents: 'accidents-' };

export function scriptName(level: string, rest: string): string {
  return (PREFIXES[level] ?? '') + rest;
}

export function levelOfScript(file: string): string {
  const name = path.basename(file);
  return Object.entries(PREFIXES).find(([, prefix]) => name.startsWith(prefix))?.[0] ?? '1';
}

export function readScript(name: string): Scenario {
  return readJson(ROOT, `${SCRIPTS_FOLDER}/${name}.json`);
}

/** Returns the path of the file, which is relative to the repository if `folder` is. */
export function writeScript(name: string, scenario: Scenario, folder = SCRIPTS_FOLDER): string {
  const file = `${folder}/${name}.json`;
  writeAtomically(
    path.resolve(ROOT, file),
    formatJson(Object.assign({ name }, scenario, { name })),
  );
  return file;
}

/** The most that `retime` delays a fault. */
const DELAY_MS_MAX = 300;

/**
 * Changes the timing of an accident scenario until it fails in `mutated` and passes in `original`.
 * Its seed determines only latencies and timeouts. Returns null if no attempt succeeds.
 */
export function retime(
  scenario: Scenario,
  simulators: { readonly original: Simulator; readonly mutated: Simulator },
  attempts: number,
): Scenario | null {
  const random = new Random(scenario.seed);
  for (let attempt = 1; attempt <= attempts; attempt++) {
    const faults = (scenario.faults as readonly { readonly atMs: number }[])
      .map((fault) => ({ ...fault, atMs: fault.atMs + random.below(DELAY_MS_MAX) }))
      .sort((a, b) => a.atMs - b.atMs);
    const variant = { ...scenario, faults, seed: attempt % 2 === 1 ? scenario.seed : attempt };
    if (simulators.mutated.runScenario(variant).exitCode === 0) continue;
    const { exitCode, message } = simulators.original.runScenario(variant);
    if (exitCode === 0) return variant;
    console.log(`${message}, even without the mutant: ${JSON.stringify(variant)}`);
  }
  return null;
}
