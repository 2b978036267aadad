/** `npm run sim:mutants`: applies each mutant in turn, and fails unless the tests detect it. */
import { spawnSync } from 'node:child_process';
import { createHash, randomInt } from 'node:crypto';
import * as path from 'node:path';
import { type Options, UsageError, defineCommand, exitAfter } from '../command.js';
import { ROOT } from '../workspace/files.js';
import { bundleSimulator } from './build.js';
import { type LeveledMutant, MUTANTS, findMutant } from './mutants/index.js';
import { runSeeds } from './pool.js';

const FLAGS = {
  only: ['', 'Comma-separated IDs of mutants'],
  level: ['', 'Only the mutants of this level: 1, 2, accidents or unit'],
  sample: [null, 'Run this many mutants, which FRESH_SEED selects'],
  from: [1, 'First seed'],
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

function chooseMutants(values: Values): LeveledMutant[] {
  const named = values.only === '' ? MUTANTS : values.only.split(',').map(findMutant);
  const chosen = named.filter(({ level }) => (values.level || level) === level);
  if (values.sample === null) return chosen;
  const seed = process.env['FRESH_SEED'] ?? randomInt(1_000_000);
  console.log(`FRESH_SEED=${seed}`);
  const rank = ({ id }: LeveledMutant): number =>
    createHash('sha1').update(`${seed} ${id}`).digest().readUInt32BE();
  return chosen.sort((a, b) => rank(a) - rank(b)).slice(0, values.sample);
}

async function main(values: Values): Promise<void> {
  const chosen = chooseMutants(values);
  if (chosen.length === 0) throw new UsageError('the flags select no mutant');
  let killed = 0;
  console.log('mutant | level | bug | detected by');
  for (const mutant of chosen) {
    const detection =
      mutant.level === 'unit' ? runUnitTests(mutant, values.from) : await simulate(mutant, values);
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
