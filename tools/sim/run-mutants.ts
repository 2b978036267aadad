/**
 * Applies each mutant in turn, and fails unless the simulator or the unit tests detect it.
 *
 *     npm run sim:mutants -- [--only 1,8,15] [--level 1|2|unit] [--sample N] [--from 1] [--workers 2]
 *
 * `--sample` runs N mutants, which FRESH_SEED selects.
 */
import { spawnSync } from 'node:child_process';
import { createHash, randomInt } from 'node:crypto';
import * as path from 'node:path';
import { parseArgs } from 'node:util';
import { ROOT } from '../workspace/files.js';
import { bundleSimulator } from './build.js';
import { type LeveledMutant, MUTANTS, findMutant } from './mutants/index.js';
import { runSeeds } from './pool.js';

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    level: { type: 'string' },
    sample: { type: 'string' },
    from: { type: 'string', default: '1' },
    workers: { type: 'string', default: '2' },
  },
});

/** A patch that uses a name that no longer exists crashes without testing any checker. */
const STALE_NAME = /.* is not (defined|a function)/;

/** What detected a mutant. */
interface Detection {
  readonly by: string;
  readonly message: string;
}

async function simulate(mutant: LeveledMutant): Promise<Detection | null> {
  using bundle = await bundleSimulator(mutant.level, mutant);
  const from = Number(values.from);
  const options = { durationMsMax: 10_000, ...mutant.draw };
  const job = { from, seeds: mutant.limit ?? 1, workers: Number(values.workers), options };
  const failures: (Detection & { seed: number })[] = [];
  await runSeeds({ ...job, bundle: bundle.file, bail: true }, (seed, outcome) => {
    if (outcome?.exitCode === 0) return;
    const by = `${outcome?.rule ?? 'a hang'} in ${seed - from + 1} of ${job.seeds} seeds`;
    failures.push({ seed, by, message: outcome?.message ?? '' });
  });
  return failures.sort((a, b) => a.seed - b.seed)[0] ?? null;
}

function runUnitTests({ id, tests = '' }: LeveledMutant): Detection | null {
  const setup = `--setupFilesAfterEnv=${path.join(__dirname, 'mutants/apply.ts')}`;
  const { stderr } = spawnSync(
    path.join(ROOT, 'node_modules/.bin/jest'),
    [tests, '-i', '--bail', setup],
    {
      cwd: ROOT,
      env: { ...process.env, MUTANT: id, FORCE_COLOR: '0', SEED: values.from },
      encoding: 'utf8',
    },
  );
  // Only a failed test counts, not a file that could not be loaded.
  const by = /● (?!Test suite failed|Console)(.+)/.exec(stderr)?.[1];
  return by === undefined ? null : { by, message: stderr };
}

function chooseMutants(): LeveledMutant[] {
  const named = values.only?.split(',').map(findMutant) ?? MUTANTS;
  const chosen = named.filter(({ level }) => (values.level ?? level) === level);
  if (values.sample === undefined) return chosen;
  const seed = process.env['FRESH_SEED'] ?? randomInt(1_000_000);
  console.log(`FRESH_SEED=${seed}`);
  const rank = ({ id }: LeveledMutant): number =>
    createHash('sha1').update(`${seed} ${id}`).digest().readUInt32BE();
  return chosen.sort((a, b) => rank(a) - rank(b)).slice(0, Number(values.sample));
}

async function main(): Promise<void> {
  const chosen = chooseMutants();
  let killed = 0;
  console.log('mutant | level | bug | detected by');
  for (const mutant of chosen) {
    const detection = mutant.level === 'unit' ? runUnitTests(mutant) : await simulate(mutant);
    const stale = STALE_NAME.exec(detection?.message ?? '')?.[0];
    if (detection !== null && stale === undefined) killed++;
    const result = stale === undefined ? (detection?.by ?? 'SURVIVED') : `INVALID PATCH: ${stale}`;
    console.log(`${mutant.id} | ${mutant.level} | ${mutant.what} | ${result}`);
  }
  console.log(`${killed} of ${chosen.length} killed`);
  process.exitCode = killed > 0 && killed === chosen.length ? 0 : 1;
}

void main();
