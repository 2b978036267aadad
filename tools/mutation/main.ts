/** `npm run mutation`: generates mutants of critical code, and checks that its unit tests detect them. */
import { hash } from 'node:crypto';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { type Options, UsageError, defineCommand, exitAfter, log, selection } from '../command.js';
import { ROOT, formatJson, listFiles, readJson, writeAtomically } from '../workspace/files.js';
import { AREAS, type Area, type Target } from './areas.js';
import { type Mutant, installInstrumenter, instrument, withOnly } from './instrument.js';
import { MutantRunner } from './mutant-runner.js';
import { type Explanations, type Outcome, findProblems, scoreOf } from './verdict.js';

const AREA_NAMES = AREAS.map(({ name }) => name);
const FLAGS = {
  area: ['', `Comma-separated areas: ${AREA_NAMES.join(', ')}`],
  file: ['', 'Only the sources whose path contains this text'],
  survivors: [false, 'Skip the mutants that the previous run killed'],
} as const;
type Values = Options<typeof FLAGS>;

const reportOf = (file: string): string => `dist/mutation/${file}.json`;

function previousKiller({ file, key }: Mutant): string | null {
  if (!fs.existsSync(path.join(ROOT, reportOf(file)))) return null;
  return readJson<Outcome[]>(ROOT, reportOf(file)).find((one) => one.key === key)?.killer ?? null;
}

/** Depends only on the mutant's key, so that other edits do not change the sample. */
function isSampled({ key }: Mutant, { sampling = 1 }: Area): boolean {
  return hash('sha1', key, 'buffer').readUInt32BE() % sampling === 0;
}

async function runTarget(area: Area, target: Target, values: Values): Promise<Outcome[]> {
  const files = listFiles(ROOT, 'libs').filter((file) => file.endsWith('.ts'));
  const tests = files.filter((file) => file.endsWith('.spec.ts') && target.tests.test(file));
  const paths = files
    .filter((file) => !file.endsWith('.spec.ts') && file.includes(values.file))
    .filter((file) => target.sources.some((part) => file.includes(part)));
  if (paths.length === 0) return [];
  const { sources, mutants } = await instrument(paths);
  const sample = mutants.filter((mutant) => isSampled(mutant, area));
  const known = new Map(values.survivors ? sample.map((one) => [one, previousKiller(one)]) : []);
  const open = sample.filter((mutant) => !known.get(mutant));
  using runner = new MutantRunner(withOnly(sources, open));
  await runner.recordCoverage(tests.map((file) => path.join(ROOT, file)));
  const all: Outcome[] = [];
  for (const file of paths) {
    const outcomes: Outcome[] = [];
    for (const mutant of sample.filter((one) => one.file === file)) {
      const killer = known.get(mutant) ?? (await runner.findKiller(mutant));
      outcomes.push({ file, line: mutant.line, key: mutant.key, killer });
    }
    if (outcomes.length === 0) continue;
    writeAtomically(path.join(ROOT, reportOf(file)), formatJson(outcomes));
    log(`${file}: ${summarize(outcomes)}`);
    all.push(...outcomes);
  }
  return all;
}

function summarize(outcomes: readonly Outcome[]): string {
  const killed = outcomes.filter(({ killer }) => killer !== null).length;
  return `${killed} of ${outcomes.length} killed (${scoreOf(outcomes)}%)`;
}

async function main(values: Values): Promise<void> {
  const names = selection('area', values.area, AREA_NAMES);
  const explanations = readJson<Explanations>(__dirname, 'survivors.json');
  installInstrumenter();
  const summaries: string[] = [];
  const problems: string[] = [];
  for (const area of AREAS.filter(({ name }) => names.includes(name))) {
    const outcomes: Outcome[] = [];
    for (const target of area.targets) outcomes.push(...(await runTarget(area, target, values)));
    if (values.file !== '' && outcomes.length === 0) continue;
    summaries.push(`${area.name}: ${summarize(outcomes)}`);
    // The recorded score applies only to the whole area.
    if (values.file !== '' && area.scoreMin !== undefined) continue;
    problems.push(...findProblems(area, outcomes, explanations));
  }
  if (summaries.length === 0) throw new UsageError(`--file matches no source: ${values.file}`);
  console.log([...problems, ...summaries, 'All outcomes are in dist/mutation.'].join('\n'));
  process.exitCode = problems.length === 0 ? 0 : 1;
}

const command = defineCommand('Check that unit tests detect generated mutants', FLAGS, main);
exitAfter(command.run('npm run mutation --', process.argv.slice(2)));
