/** The simulator's command line. See docs/internals/testing.md. */
import { randomInt } from 'node:crypto';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { parseArgs } from 'node:util';
import { ROOT } from '../workspace/files.js';
import { type Outcome, type Scenario, type Simulator, bundleSimulator } from './build.js';
import { findMutant } from './mutants/index.js';
import { runSeeds } from './pool.js';

const USAGE = `Usage: npm run sim -- [FLAGS]

Runs a range of seeds, or one scenario. Exits with code 0 only if all of them pass.

  --level 1|2           1 simulates Raft and the log, and 2 simulates whole clusters (1)
  --auto-join           Draw level 2 scenarios in which the members have --auto-join
  --mutant ID           Apply a mutant from tools/sim/mutants
  --real-log SHARE      Share of the level 1 scenarios that use the real log, from 0 to 1
  --duration-ms N       Longest virtual duration of a scenario

A range of seeds:
  --seeds N             Number of seeds (100)
  --from N              First seed (1)
  --fresh               Start from a random seed, or derive it from FRESH_SEED
  --workers N           Number of seeds that run in parallel (2)
  --coverage            Report how often each event occurred

One scenario:
  --seed N              Run this seed
  --script FILE         Replay a script; a name that starts with l2- selects level 2
  --trace               Print a trace
  --until N             Stop after N events
  --hash                Print only the hash of the trace
  --shrink              Reduce a failure to a regression script
  --name NAME           The name of that script`;

const { values } = parseArgs({
  options: {
    help: { type: 'boolean', short: 'h' },
    seeds: { type: 'string', default: '100' },
    from: { type: 'string', default: '1' },
    fresh: { type: 'boolean', default: false },
    level: { type: 'string', default: '1' },
    seed: { type: 'string' },
    until: { type: 'string' },
    trace: { type: 'boolean', default: false },
    hash: { type: 'boolean', default: false },
    shrink: { type: 'boolean', default: false },
    name: { type: 'string' },
    script: { type: 'string' },
    workers: { type: 'string', default: '2' },
    coverage: { type: 'boolean', default: false },
    'real-log': { type: 'string' },
    'duration-ms': { type: 'string' },
    'auto-join': { type: 'boolean', default: false },
    mutant: { type: 'string' },
  },
});

/** Outcome names, indexed by the simulator's exit code. */
const OUTCOMES = ['clean', 'crash', 'safety', 'liveness', 'correctness'];

const mutant = values.mutant === undefined ? undefined : findMutant(values.mutant);
const drawOptions = {
  // Use the same options as `sim:mutants`, so that its seeds can be reproduced.
  ...(mutant !== undefined && { durationMsMax: 10_000, ...mutant.draw }),
  ...(values['auto-join'] && { autoJoin: true }),
  ...(values['real-log'] !== undefined && { realLogShare: Number(values['real-log']) }),
  ...(values['duration-ms'] !== undefined && { durationMsMax: Number(values['duration-ms']) }),
};
const isLevel2 = drawOptions.autoJoin ?? path.basename(values.script ?? '').startsWith('l2-');
const level = isLevel2 ? '2' : (mutant?.level ?? values.level);

async function main(): Promise<void> {
  if (values.help) return console.log(USAGE);
  using bundle = await bundleSimulator(level, mutant);
  const simulator = require(bundle.file) as Simulator;
  const isOne = values.script !== undefined || values.seed !== undefined;
  process.exitCode = isOne ? runOne(simulator) : await runRange(simulator, bundle.file);
}

function runOne(simulator: Simulator): number {
  const scenario =
    values.script === undefined
      ? simulator.drawScenario(Number(values.seed), drawOptions)
      : (JSON.parse(fs.readFileSync(values.script, 'utf8')) as Scenario);
  if (values.shrink) return shrink(simulator, scenario);
  const outcome = simulator.runScenario(scenario, {
    ...(values.until !== undefined && { until: Number(values.until) }),
    ...(values.trace && { trace: console.log }),
  });
  console.log(
    values.hash ? outcome.hash : describe(scenario.name ?? `seed ${scenario.seed}`, outcome),
  );
  return outcome.exitCode;
}

function shrink(simulator: Simulator, scenario: Scenario): number {
  const { scenario: small, outcome, runs } = simulator.shrinkScenario(scenario);
  console.log(describe(`after ${runs} runs, ${small.faults.length} faults`, outcome));
  if (outcome.exitCode === 0) return 0;
  const prefix = level === '2' ? 'l2-' : '';
  const name = values.name ?? `${prefix}seed-${scenario.seed}-${outcome.rule.toLowerCase()}`;
  const file = `libs/test-support/sim/testdata/regressions/${name}.json`;
  fs.writeFileSync(path.join(ROOT, file), `${JSON.stringify({ name, ...small }, null, 2)}\n`);
  console.log(`written: ${file}`);
  return outcome.exitCode;
}

function describe(title: string, outcome: Outcome | null): string {
  if (outcome === null) return `${title}: did not finish`;
  const { exitCode, message, events, hash } = outcome;
  return `${title}: ${OUTCOMES[exitCode]} after ${events} events, hash ${hash}${message && `\n  ${message}`}`;
}

async function runRange(simulator: Simulator, bundle: string): Promise<number> {
  const from = values.fresh ? freshBase() : Number(values.from);
  const job = { bundle, from, seeds: Number(values.seeds), workers: Number(values.workers) };
  const sum = { events: 0, virtualUs: 0, commits: 0, reads: 0, elections: 0 };
  const coverage = new Map<string, number>();
  let [seeds, worst] = [0, 0];
  await runSeeds({ ...job, options: drawOptions }, (seed, outcome) => {
    seeds++;
    worst = Math.max(worst, outcome?.exitCode ?? 1);
    if (outcome?.exitCode !== 0) console.log(describe(`seed ${seed}`, outcome));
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
  const goals = drawOptions.autoJoin ? simulator.SOMETIMES_WITH_AUTO_JOIN : simulator.SOMETIMES;
  const never = goals.filter((name) => !seen.some((event) => event.startsWith(name)));
  if (never.length > 0) console.log(`never seen: ${never.join(', ')}`);
  return worst;
}

/** Returns a first seed above the range of hand-picked seeds. FRESH_SEED makes it repeatable. */
function freshBase(): number {
  const base = 1_000_000 + 1_000 * Number(process.env['FRESH_SEED'] ?? randomInt(1_000_000));
  console.log(`fresh seeds: --from ${base} --seeds ${values.seeds}`);
  return base;
}

void main();
