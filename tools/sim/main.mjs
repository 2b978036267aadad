// The simulator's command line. See docs/internals/testing.md.
import { randomInt } from 'node:crypto';
import fs from 'node:fs';
import { createRequire } from 'node:module';
import os from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { ENTRIES, bundleSimulator, root } from './build.mjs';
import { MUTANTS } from './mutants/index.mjs';
import { lineCoverage } from './line-coverage.mjs';
import { runSeeds } from './pool.mjs';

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
  --coverage            Report the events that occurred and the lines that never ran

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
if (values.help) {
  console.log(USAGE);
  process.exit(0);
}

/** Outcome names, indexed by the simulator's exit code. */
const OUTCOMES = ['clean', 'crash', 'safety', 'liveness', 'correctness'];

const mutant = MUTANTS.find(({ id }) => id === values.mutant);
if (values.mutant !== undefined && mutant === undefined)
  throw new Error('--mutant: no such mutant');

const drawOptions = {
  // Use the same options as `sim:mutants`, so that its seeds can be reproduced.
  ...(mutant === undefined ? {} : { durationMsMax: 10_000, ...mutant.draw }),
  ...(values['auto-join'] ? { autoJoin: true } : {}),
  ...(values['real-log'] === undefined ? {} : { realLogShare: Number(values['real-log']) }),
  ...(values['duration-ms'] === undefined ? {} : { durationMsMax: Number(values['duration-ms']) }),
};

/** The packages whose line coverage is reported. */
const CORE = ['libs/core/raft/src', 'libs/server/log/src'];

const isLevel2Script =
  values.script !== undefined && path.basename(values.script).startsWith('l2-');
const level = isLevel2Script || drawOptions.autoJoin ? '2' : values.level;
if (!Object.hasOwn(ENTRIES, level)) throw new Error('--level must be 1 or 2');
const { outfile, remove } = await bundleSimulator(ENTRIES[level], mutant?.patches ?? []);
try {
  if (values.script !== undefined || values.seed !== undefined) process.exitCode = runOne();
  else process.exitCode = await runRange();
} finally {
  remove();
}

function runOne() {
  const simulator = createRequire(import.meta.url)(outfile);
  const scenario =
    values.script === undefined
      ? simulator.drawScenario(Number(values.seed), drawOptions)
      : JSON.parse(fs.readFileSync(values.script, 'utf8'));
  if (values.shrink) return shrink(simulator, scenario);
  const outcome = simulator.runScenario(scenario, {
    ...(values.until === undefined ? {} : { until: Number(values.until) }),
    ...(values.trace ? { trace: (line) => console.log(line) } : {}),
  });
  if (values.hash) console.log(outcome.hash);
  else console.log(describeOutcome(scenario.name ?? `seed ${scenario.seed}`, outcome));
  return outcome.exitCode;
}

function shrink(simulator, scenario) {
  const { scenario: small, outcome, runs } = simulator.shrinkScenario(scenario);
  console.log(describeOutcome(`after ${runs} runs, ${small.faults.length} faults`, outcome));
  if (outcome.exitCode === 0) return 0;
  const prefix = level === '2' ? 'l2-' : '';
  const name = values.name ?? `${prefix}seed-${scenario.seed}-${outcome.rule.toLowerCase()}`;
  const file = path.join(root, 'libs/test-support/sim/testdata/regressions', `${name}.json`);
  fs.mkdirSync(path.dirname(file), { recursive: true });
  fs.writeFileSync(file, `${JSON.stringify({ name, ...small }, null, 2)}\n`);
  console.log(`written: ${path.relative(root, file)}`);
  return outcome.exitCode;
}

function describeOutcome(title, { exitCode, message, events, hash }) {
  return `${title}: ${OUTCOMES[exitCode]} after ${events} events, hash ${hash}${message && `\n  ${message}`}`;
}

async function runRange() {
  const from = values.fresh ? freshBase() : Number(values.from);
  const to = from + Number(values.seeds);
  const sum = { seeds: 0, events: 0, virtualUs: 0, commits: 0, reads: 0, elections: 0 };
  const coverage = new Map();
  const counts = values.coverage ? fs.mkdtempSync(path.join(os.tmpdir(), 'conclave-lines-')) : null;
  let worst = 0;
  const startMs = performance.now();
  await runSeeds({
    bundle: outfile,
    from,
    to,
    workers: Number(values.workers),
    options: drawOptions,
    env: counts === null ? {} : { NODE_V8_COVERAGE: counts },
    onSeed(outcome) {
      sum.seeds++;
      for (const field of ['events', 'virtualUs', 'commits', 'reads', 'elections']) {
        sum[field] += outcome[field];
      }
      for (const [name, times] of outcome.coverage) {
        coverage.set(name, (coverage.get(name) ?? 0) + times);
      }
      if (outcome.exitCode !== 0) {
        worst = Math.max(worst, outcome.exitCode);
        console.log(describeOutcome(`seed ${outcome.seed}`, outcome));
      }
      return false;
    },
  });
  report(sum, (performance.now() - startMs) / 1000);
  reportCoverage(coverage);
  if (counts !== null) reportLines(counts);
  return worst;
}

/**
 * Derives the first seed from the commit, so that a run is repeatable. It is above the range of
 * hand-picked seeds.
 */
function freshBase() {
  const base = 1_000_000 + 1_000 * Number(process.env.FRESH_SEED ?? randomInt(1_000_000));
  console.log(`fresh seeds: --from ${base} --seeds ${values.seeds}`);
  return base;
}

function report(sum, seconds) {
  const perSecond = (n) => Math.round(n / seconds).toLocaleString('en');
  const days = (sum.virtualUs / 86_400e6).toFixed(2);
  console.log(
    `${sum.seeds} seeds, ${sum.events.toLocaleString('en')} events, ${days} virtual days, ` +
      `${sum.commits.toLocaleString('en')} writes, ${sum.reads.toLocaleString('en')} reads, ` +
      `${sum.elections.toLocaleString('en')} elections won in ${seconds.toFixed(1)} s: ` +
      `${(sum.seeds / seconds).toFixed(1)} seeds/s, ${perSecond(sum.events)} events/s, ` +
      `${perSecond(sum.virtualUs / 1e6)} times real time`,
  );
}

function reportLines(counts) {
  const folders = CORE.map((folder) => path.join(root, folder));
  const files = lineCoverage(counts, outfile, folders);
  fs.rmSync(counts, { recursive: true, force: true });
  const sum = { lines: 0, never: 0 };
  for (const [i, folder] of folders.entries()) {
    let [lines, never] = [0, 0];
    for (const [file, found] of files) {
      if (!file.startsWith(folder)) continue;
      lines += found.lines;
      never += found.never.length;
      const name = path.relative(root, file);
      if (found.never.length > 0) console.log(`never run: ${name}: ${spans(found.never)}`);
      if (found.partly.length > 0) console.log(`run in part: ${name}: ${spans(found.partly)}`);
    }
    const share = ((100 * (lines - never)) / lines).toFixed(1);
    sum.lines += lines;
    sum.never += never;
    console.log(`${CORE[i]}: ${lines - never} of ${lines} lines run, ${share} %`);
  }
  const share = ((100 * (sum.lines - sum.never)) / sum.lines).toFixed(1);
  console.log(`the core: ${sum.lines - sum.never} of ${sum.lines} lines run, ${share} %`);
}

/** Formats 1, 2, 3, 7 as `1-3 7`. */
function spans(lines) {
  const found = [];
  for (const line of lines) {
    const newest = found.at(-1);
    if (newest !== undefined && newest[1] === line - 1) newest[1] = line;
    else found.push([line, line]);
  }
  return found.map(([a, b]) => (a === b ? `${a}` : `${a}-${b}`)).join(' ');
}

function reportCoverage(coverage) {
  const simulator = createRequire(import.meta.url)(outfile);
  const goals = drawOptions.autoJoin ? simulator.SOMETIMES_WITH_AUTO_JOIN : simulator.SOMETIMES;
  const seen = [...coverage.keys()];
  const never = goals.filter((name) => !seen.some((event) => event.startsWith(name)));
  if (values.coverage) {
    for (const [name, times] of [...coverage].sort())
      console.log(`${String(times).padStart(12)} ${name}`);
  }
  if (never.length > 0) console.log(`never seen: ${never.join(', ')}`);
}
