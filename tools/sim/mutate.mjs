// Mutation testing: applies random small changes to a package and checks that its unit tests or the
// level 1 simulator detect each one. See docs/internals/testing.md.
//   npm run sim:mutate -- --count 300 --seed S [--first tests|simulator] [--workers 2]
//                         [--seeds 60] [--only 17,203] [--json FILE]
import fs from 'node:fs';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { ENTRIES, bundleSimulator, root } from './build.mjs';
import { mutationsOf } from './mutation/mutations.mjs';
import { runSeeds } from './pool.mjs';
import { runUnitTests } from './mutation/unit-runner.mjs';

const { values } = parseArgs({
  options: {
    package: { type: 'string', default: 'libs/core/raft' },
    count: { type: 'string', default: '300' },
    seed: { type: 'string', default: String(1 + Math.floor(Math.random() * 1e9)) },
    workers: { type: 'string', default: '2' },
    /** The number of scenarios per mutant, each with at most `duration-ms` of faults. */
    seeds: { type: 'string', default: '60' },
    from: { type: 'string', default: '1' },
    'duration-ms': { type: 'string', default: '4000' },
    only: { type: 'string' },
    /** Which runs first: the unit tests, which are faster, or the simulator. */
    first: { type: 'string', default: 'tests' },
    json: { type: 'string' },
  },
});
const seed = Number(values.seed);
const folder = `${values.package}/src`;
/** A scenario normally takes about 0.05 s. */
const HANG_MS = 15_000;
const NODE_ARGUMENTS = ['--max-old-space-size=700'];

const all = everyMutant();
const chosen = sample(all, Number(values.count)).map((mutant, i) => ({ ...mutant, id: i + 1 }));
const only = values.only === undefined ? null : new Set(values.only.split(',').map(Number));
const waiting = chosen.filter(({ id }) => only === null || only.has(id));
const total = waiting.length;
const results = [];
/** The trace hash of each scenario without a mutant. */
const baselineHashes = new Map();
const startMs = performance.now();
console.log(
  `${total} of ${all.length} mutants of ${folder}, seed ${seed}; ` +
    `checked by ${values.seeds} scenarios from seed ${values.from} and the unit tests, ${values.first} first`,
);
await withoutMutant();
await Promise.all(Array.from({ length: Number(values.workers) }, runWorker));
report();

function everyMutant() {
  const found = [];
  for (const name of fs.readdirSync(path.join(root, folder), { recursive: true }).sort()) {
    if (!name.endsWith('.ts') || /\.(spec|bench)\.ts$|^index\.ts$|^testing\//.test(name)) continue;
    const file = path.join(root, folder, name);
    const source = fs.readFileSync(file, 'utf8');
    for (const { operator, start, end, text } of mutationsOf(source)) {
      const line = source.slice(0, start).split('\n').length;
      const change = `${source.slice(start, end) || '(begin)'} -> ${text || '(nothing)'}`;
      const mutated = source.slice(0, start) + text + source.slice(end);
      found.push({ operator, file, location: `${folder}/${name}:${line}`, change, text: mutated });
    }
  }
  return found;
}

/** Returns `count` distinct mutants, determined by the seed. */
function sample(mutants, count) {
  let state = seed >>> 0;
  const below = (n) => {
    // mulberry32
    state = (state + 0x6d2b79f5) >>> 0;
    let t = Math.imul(state ^ (state >>> 15), state | 1);
    t ^= t + Math.imul(t ^ (t >>> 7), t | 61);
    return ((t ^ (t >>> 14)) >>> 0) % n;
  };
  const rest = [...mutants];
  for (let i = 0; i < Math.min(count, rest.length); i++) {
    const k = i + below(rest.length - i);
    [rest[i], rest[k]] = [rest[k], rest[i]];
  }
  return rest.slice(0, count);
}

/** Checks that the unmodified code passes the simulator and the tests. */
async function withoutMutant() {
  const verdict = await simulate({ file: '', text: '' });
  for (const [scenario, hash] of verdict.hashes) baselineHashes.set(scenario, hash);
  if (verdict.by !== 'none') throw new Error(`without a mutant: ${verdict.by} (${verdict.how})`);
  const { ok, how } = await runUnitTests(folder, null);
  if (!ok) throw new Error(`without a mutant the tests fail: ${how}`);
}

async function runWorker() {
  const checks = values.first === 'simulator' ? [simulate, test] : [test, simulate];
  for (let mutant = waiting.shift(); mutant !== undefined; mutant = waiting.shift()) {
    let verdict = await checks[0](mutant);
    if (verdict.by === 'none') verdict = { ...verdict, ...(await checks[1](mutant)) };
    results.push({ ...mutant, ...verdict });
    if (verdict.by === 'none') {
      console.log(`${results.length}/${total} SURVIVED ${name({ ...mutant, ...verdict })}`);
    } else if (results.length % 20 === 0) console.log(`${results.length}/${total}`);
  }
}

/** Returns what killed the mutant and how. `otherRuns` counts the scenarios whose trace changed. */
async function simulate({ file, text }) {
  let bundle;
  try {
    bundle = await bundleSimulator(ENTRIES[1], [], file === '' ? null : { file, text });
  } catch {
    return { by: 'the compiler', how: '' };
  }
  let verdict = null;
  const hashes = new Map();
  const from = Number(values.from);
  try {
    await runSeeds({
      bundle: bundle.outfile,
      from,
      to: from + Number(values.seeds),
      workers: 1,
      options: { durationMsMax: Number(values['duration-ms']) },
      hangMs: HANG_MS,
      nodeArguments: NODE_ARGUMENTS,
      onSeed({ seed: scenario, exitCode, rule, hash }) {
        hashes.set(scenario, hash);
        if (exitCode !== 0)
          verdict ??= { by: 'simulation', how: rule, scenarios: scenario - from + 1 };
        return verdict !== null;
      },
    });
  } catch {
    // The bundle failed to load or ran out of memory.
    verdict ??= { by: 'simulation', how: 'timeout', scenarios: 1 };
  } finally {
    bundle.remove();
  }
  const otherRuns = [...hashes].filter(
    ([scenario, hash]) => hash !== baselineHashes.get(scenario),
  ).length;
  return { ...(verdict ?? { by: 'none', how: '' }), otherRuns, hashes };
}

async function test({ file, text }) {
  try {
    const { ok, how } = await runUnitTests(folder, { file, text });
    return ok ? { by: 'none', how: '' } : { by: 'tests', how };
  } catch {
    return { by: 'the compiler', how: '' };
  }
}

function name({ id, location, operator, change, otherRuns }) {
  return `${id} ${location} ${operator}: ${one(change)} [${otherRuns} scenarios differ]`;
}

function one(change) {
  const line = change.replaceAll(/\s+/g, ' ');
  return line.length > 160 ? `${line.slice(0, 160)} ...` : line;
}

function report() {
  const compiled = results.filter(({ by }) => by !== 'the compiler');
  const of = (by) => compiled.filter((result) => result.by === by);
  const survivors = of('none').sort((a, b) => a.id - b.id);
  const rules = new Map();
  for (const { how } of of('simulation')) rules.set(how, (rules.get(how) ?? 0) + 1);
  const scenarios = of('simulation')
    .map((result) => result.scenarios)
    .sort((a, b) => a - b);
  for (const survivor of survivors) console.log(`survived: ${name(survivor)}`);
  const idle = survivors.filter(({ otherRuns }) => otherRuns === 0).length;
  const share = ((100 * (compiled.length - survivors.length)) / compiled.length).toFixed(1);
  console.log(`detected by: ${[...rules].map(([rule, times]) => `${rule} ${times}`).join(', ')}`);
  console.log(
    `seed ${seed}: ${compiled.length} mutants (${results.length - compiled.length} more did not compile), ` +
      `${of('simulation').length} killed by simulation (median scenario ${scenarios[scenarios.length >> 1] ?? 0}), ` +
      `${of('tests').length} by tests, ${survivors.length} survived (${idle} of them changed no scenario): ${share} % killed, ` +
      `in ${((performance.now() - startMs) / 60_000).toFixed(1)} min`,
  );
  if (values.json !== undefined) {
    const short = results.map(({ text: _text, file: _file, hashes: _hashes, ...rest }) => rest);
    fs.writeFileSync(values.json, `${JSON.stringify(short, null, 1)}\n`);
  }
}
