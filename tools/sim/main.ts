/** The simulator's command line. See docs/internals/testing.md. */
import * as fs from 'node:fs';
import { FAILURES_FOLDER, drawFreshSeed } from '../ci/seeds.js';
import { type Options, defineCommand, exitAfter } from '../command.js';
import { type Outcome, type Scenario, type Simulator, bundleSimulator } from './build.js';
import { FAILOVER_DRAW } from './mutants/failover.js';
import { findMutant } from './mutants/index.js';
import { runSeeds } from './pool.js';
import { SCRIPTS_FOLDER, levelOfScript, scriptName, writeScript } from './scripts.js';

const FLAGS = {
  level: [1, '1 simulates Raft and the log, and 2 simulates whole clusters'],
  autoJoin: [false, 'Draw level 2 scenarios in which the members have --auto-join'],
  failovers: [false, 'Draw level 2 scenarios in which the leader is lost again and again'],
  accidents: [false, 'Draw scenarios with accidents to disks, addresses, flags and backups'],
  recoveries: [false, 'Draw accident scenarios in which an operator follows advice, with one slip'],
  mutant: ['', 'Apply the mutant with this ID from tools/sim/mutants'],
  realLogPercent: [null, 'Share of the level 1 scenarios that use the real log'],
  durationMs: [null, 'Longest virtual duration of a scenario'],
  seeds: [100, 'Number of seeds'],
  minutes: [null, 'Start no further seed after this time'],
  from: [1, 'First seed'],
  fresh: [false, 'Start from a random seed, or derive it from FRESH_SEED, and save the failures'],
  failures: [FAILURES_FOLDER, 'The folder in which --fresh saves failed scenarios'],
  workers: [2, 'Number of seeds that run in parallel'],
  coverage: [false, 'Report how often each event occurred'],
  seed: [null, 'Run only this seed'],
  script: ['', 'Replay a script; a name that starts with l2- or accidents- selects that mode'],
  trace: [false, 'With --seed or --script: print a trace'],
  until: [null, 'With --seed or --script: stop after this many events'],
  hash: [false, 'With --seed or --script: print only the hash of the trace'],
  shrink: [false, 'With --seed or --script: reduce a failure to a regression script'],
  name: ['', 'The name of that script'],
} as const;
type Flags = Options<typeof FLAGS>;
type Values = Omit<Flags, 'level'> & { readonly level: string };

/** Codes 1 to 4 are outcomes. */
const USAGE_EXIT_CODE = 64;

/** One bug can fail thousands of seeds. */
const SAVED_FAILURES_MAX = 20;

/** Outcome names, indexed by the simulator's exit code. */
const OUTCOMES = ['clean', 'crash', 'safety', 'liveness', 'correctness'];

async function main(flags: Flags): Promise<void> {
  const mutant = flags.mutant === '' ? undefined : findMutant(flags.mutant);
  const drawOptions = {
    // Use the same options as `sim:mutants`, so that its seeds can be reproduced.
    ...(mutant !== undefined && { durationMsMax: 10_000, ...mutant.draw }),
    ...(flags.autoJoin && { autoJoin: true }),
    ...(flags.failovers && FAILOVER_DRAW),
    ...(flags.recoveries && { recoveries: true }),
    ...(flags.realLogPercent !== null && { realLogShare: flags.realLogPercent / 100 }),
    ...(flags.durationMs !== null && { durationMsMax: flags.durationMs }),
  };
  const scriptLevel = levelOfScript(flags.script);
  let level = mutant?.level ?? String(flags.level);
  if (flags.failovers || (drawOptions.autoJoin ?? scriptLevel === '2')) level = '2';
  if (flags.accidents || flags.recoveries || scriptLevel === 'accidents') level = 'accidents';
  using bundle = await bundleSimulator(level, mutant);
  const simulator = require(bundle.file) as Simulator;
  const values = { ...flags, level };
  process.exitCode =
    flags.script !== '' || flags.seed !== null
      ? runOne(simulator, values, drawOptions)
      : await runRange(simulator, bundle.file, values, drawOptions);
}

function runOne(simulator: Simulator, values: Values, drawOptions: object): number {
  const scenario =
    values.script === ''
      ? simulator.drawScenario(Number(values.seed), drawOptions)
      : (JSON.parse(fs.readFileSync(values.script, 'utf8')) as Scenario);
  if (values.shrink) return shrink(simulator, scenario, values);
  const outcome = simulator.runScenario(scenario, {
    ...(values.until !== null && { until: values.until }),
    ...(values.trace && { trace: console.log }),
  });
  console.log(
    values.hash ? outcome.hash : describe(scenario.name ?? `seed ${scenario.seed}`, outcome),
  );
  return outcome.exitCode;
}

function shrink(simulator: Simulator, scenario: Scenario, values: Values): number {
  const { scenario: small, outcome, runs } = simulator.shrinkScenario(scenario);
  console.log(describe(`after ${runs} runs, ${small.faults.length} faults`, outcome));
  if (outcome.exitCode === 0) return 0;
  const name = values.name || failureName(values, scenario.seed, outcome);
  console.log(`written: ${writeScript(name, small)}`);
  return outcome.exitCode;
}

function failureName({ level }: Values, seed: number, outcome: Outcome | null): string {
  return scriptName(level, `seed-${seed}-${outcome?.rule.toLowerCase() ?? 'hang'}`);
}

function describe(title: string, outcome: Outcome | null): string {
  if (outcome === null) return `${title}: did not finish`;
  const { exitCode, message, events, hash } = outcome;
  return `${title}: ${OUTCOMES[exitCode]} after ${events} events, hash ${hash}${message && `\n  ${message}`}`;
}

async function runRange(
  simulator: Simulator,
  bundle: string,
  values: Values,
  drawOptions: { autoJoin?: boolean },
): Promise<number> {
  const from = values.fresh ? freshBase(values.seeds) : values.from;
  const job = { bundle, from, seeds: values.seeds, workers: values.workers };
  const sum = { events: 0, virtualUs: 0, commits: 0, reads: 0, elections: 0 };
  const coverage = new Map<string, number>();
  let [seeds, worst, failures] = [0, 0, 0];
  const budgetMs = 60_000 * (values.minutes ?? Infinity);
  await runSeeds({ ...job, budgetMs, options: drawOptions }, (seed, outcome) => {
    seeds++;
    worst = Math.max(worst, outcome?.exitCode ?? 1);
    if (outcome?.exitCode !== 0) {
      console.log(describe(`seed ${seed}`, outcome));
      if (values.fresh && ++failures <= SAVED_FAILURES_MAX) {
        const scenario = simulator.drawScenario(seed, drawOptions);
        const folder = `${values.failures}/${SCRIPTS_FOLDER}`;
        console.log(`saved: ${writeScript(failureName(values, seed, outcome), scenario, folder)}`);
      }
    }
    if (outcome === null) return;
    for (const field of Object.keys(sum) as (keyof typeof sum)[]) sum[field] += outcome[field];
    for (const [name, times] of outcome.coverage.counts) {
      coverage.set(name, (coverage.get(name) ?? 0) + times);
    }
  });
  console.log(
    `${seeds} seeds, ${sum.events} events, ${(sum.virtualUs / 86_400e6).toFixed(2)} virtual days, ` +
      `${sum.commits} writes, ${sum.reads} reads, ${sum.elections} elections won ` +
      `in ${process.uptime().toFixed(1)} s`,
  );
  const seen = [...coverage.keys()].sort();
  if (values.coverage) {
    for (const name of seen) console.log(`${String(coverage.get(name)).padStart(12)} ${name}`);
  }
  if (values.level === 'accidents') {
    const share = (name: string): string =>
      `${((100 * (coverage.get(name) ?? 0)) / seeds).toFixed(1)}%`;
    const ends = seen.filter((name) => name.startsWith('end: '));
    console.log(
      `runs end with: ${ends.map((name) => `${share(name)} ${name.slice(5)}`).join(', ')}`,
    );
    console.log(
      `excused by the checker: ${share('end: lacks writes (cannot know)')} of runs lose a write that no member can know of`,
    );
  }
  let goals = drawOptions.autoJoin ? simulator.SOMETIMES_WITH_AUTO_JOIN : simulator.SOMETIMES;
  if (values.recoveries) goals = simulator.SOMETIMES_WITH_RECOVERIES;
  const never = goals.filter((name) => !seen.some((event) => event.startsWith(name)));
  if (never.length > 0) console.log(`never seen: ${never.join(', ')}`);
  return worst;
}

/** Returns a first seed above the range of hand-picked seeds. FRESH_SEED makes it repeatable. */
function freshBase(seeds: number): number {
  const base = 1_000_000 + 1_000 * Number(process.env['FRESH_SEED'] ?? drawFreshSeed());
  console.log(`fresh seeds: --from ${base} --seeds ${seeds}`);
  return base;
}

const command = defineCommand('Run a range of seeds, or one scenario', FLAGS, main);
exitAfter(command.run('npm run sim --', process.argv.slice(2)), USAGE_EXIT_CODE);
