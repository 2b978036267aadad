/** `npm run sim:mutants`: applies each mutant in turn, and fails unless the tests detect it. */
import { spawnSync } from 'node:child_process';
import * as path from 'node:path';
import { type Options, UsageError, defineCommand, exitAfter } from '../command.js';
import { ROOT } from '../workspace/files.js';
import { type Outcome, type Simulator, bundleSimulator } from './build.js';
import { type LeveledMutant, MUTANTS, findMutant } from './mutants/index.js';
import { runSeeds } from './pool.js';
import { readScript, retime, writeScript } from './scripts.js';

const FLAGS = {
  only: ['', 'Comma-separated IDs of mutants'],
  level: ['', 'Only the mutants of this level: 1, 2, accidents or unit'],
  from: [1, 'First seed'],
  retime: [0, 'If a saved scenario misses its mutant, try this many timings, and update its file'],
  workers: [2, 'Number of seeds that run in parallel'],
} as const;
type Values = Options<typeof FLAGS>;

/** A patch that uses a name that no longer exists crashes without testing any checker. */
const STALE_NAME = /.* is not (defined|a function)/;

/** What detected a mutant. */
interface Detection {
  readonly by: string;
  readonly message: string;
}

async function simulate(
  mutant: LeveledMutant,
  { from, workers }: Values,
): Promise<Detection | null> {
  using bundle = await bundleSimulator(mutant.level, mutant);
  const options = { durationMsMax: 10_000, ...mutant.draw };
  const job = { from, seeds: mutant.limit ?? 1, workers, options };
  const failures: (Detection & { seed: number })[] = [];
  await runSeeds({ ...job, bundle: bundle.file, bail: true }, (seed, outcome) => {
    if (outcome?.exitCode === 0) return;
    const by = `${outcome?.rule ?? 'a hang'} in ${seed - from + 1} of ${job.seeds} seeds`;
    failures.push({ seed, by, message: outcome?.message ?? '' });
  });
  return failures.sort((a, b) => a.seed - b.seed)[0] ?? null;
}

async function replay(mutant: LeveledMutant, values: Values): Promise<Detection | null> {
  using bundle = await bundleSimulator(mutant.level, mutant);
  const mutated = require(bundle.file) as Simulator;
  const outcomes: Outcome[] = [];
  for (const name of mutant.scripts ?? []) {
    let outcome = mutated.runScenario(readScript(name));
    if (outcome.exitCode === 0 && values.retime > 0) {
      using plain = await bundleSimulator(mutant.level);
      const original = require(plain.file) as Simulator;
      const found = retime(readScript(name), { original, mutated }, values.retime);
      if (found !== null) {
        console.log(`written: ${writeScript(name, found)}`);
        outcome = mutated.runScenario(found);
      }
    }
    outcomes.push(outcome);
  }
  if (outcomes.some(({ exitCode }) => exitCode === 0)) return null;
  return {
    by: `${outcomes.map(({ rule }) => rule).join(', ')} in ${mutant.scripts?.join(', ')}`,
    message: outcomes.map(({ message }) => message).join('\n'),
  };
}

function runUnitTests({ id, tests = '' }: LeveledMutant, seed: number): Detection | null {
  const setup = `--setupFilesAfterEnv=${path.join(__dirname, 'mutants/apply.ts')}`;
  const { stderr } = spawnSync(
    path.join(ROOT, 'node_modules/.bin/jest'),
    [tests, '-i', '--bail', setup],
    {
      cwd: ROOT,
      env: { ...process.env, MUTANT: id, FORCE_COLOR: '0', SEED: String(seed) },
      encoding: 'utf8',
    },
  );
  // Only a failed test counts, not a file that could not be loaded.
  const by = /● (?!Test suite failed|Console)(.+)/.exec(stderr)?.[1];
  return by === undefined ? null : { by, message: stderr };
}

async function detect(mutant: LeveledMutant, values: Values): Promise<Detection | null> {
  if (mutant.level === 'unit') return runUnitTests(mutant, values.from);
  return mutant.scripts === undefined ? simulate(mutant, values) : replay(mutant, values);
}

function chooseMutants(values: Values): LeveledMutant[] {
  const named = values.only === '' ? MUTANTS : values.only.split(',').map(findMutant);
  return named.filter(({ level }) => (values.level || level) === level);
}

async function main(values: Values): Promise<void> {
  const chosen = chooseMutants(values);
  if (chosen.length === 0) throw new UsageError('the flags select no mutant');
  let killed = 0;
  console.log('mutant | level | bug | detected by');
  for (const mutant of chosen) {
    const detection = await detect(mutant, values);
    const stale = STALE_NAME.exec(detection?.message ?? '')?.[0];
    if (detection !== null && stale === undefined) killed++;
    const result = stale === undefined ? (detection?.by ?? 'SURVIVED') : `INVALID PATCH: ${stale}`;
    console.log(`${mutant.id} | ${mutant.level} | ${mutant.what} | ${result}`);
  }
  console.log(`${killed} of ${chosen.length} killed`);
  process.exitCode = killed === chosen.length ? 0 : 1;
}

const command = defineCommand('Check that the tests detect each mutant', FLAGS, main);
exitAfter(command.run('npm run sim:mutants --', process.argv.slice(2)));
