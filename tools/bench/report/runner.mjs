// Runs scenarios. The systems alternate so that machine noise affects all of them.
import { execFileSync } from 'node:child_process';
import path from 'node:path';
import { median } from '../summary.mjs';
import { MEASURES } from './measures.mjs';
import results from './results.cjs';
import scenarios from './scenarios.cjs';
import { Stage } from './stage.mjs';

const { ETCD, NEWEST, OURS, SCENARIOS, baselineOf } = scenarios;
const { FIGURE_DIGITS, machineOf, rounded } = results;

const ROUNDS = { seconds: 1, warmup: 0.2, firstWarmup: 0.5, compileSeconds: 2 };
/** A curve needs fewer rounds, because neighboring points confirm each other. */
const CURVE_ROUNDS = 3;
/** Settings for a smoke test. */
const QUICK = { rounds: 1, seconds: 0.3, warmup: 0.1, firstWarmup: 0.1, compileSeconds: 0.1 };
const QUICK_MAX = {
  keys: 2_000,
  watchers: 1_000,
  leases: 1_000,
  gatewayCount: 2,
  deliveries: 50_000,
};

/**
 * Runs the scenarios whose IDs are in `only`. Returns the results (see results.cjs) and the IDs of
 * the scenarios that `failed`. A failure does not stop the others.
 */
export async function measureAll(only, options, log, onStart) {
  const baselines = options.against === '' ? etcdsOf(options.peer) : [otherBuild(options.against)];
  const measured = {};
  const failed = [];
  const stops = [];
  let stage = null;
  let isStopped = false;
  onStart(() => {
    isStopped = true;
    return Promise.all([stage?.stop(), ...stops.map((stop) => stop())]);
  });
  const all = { ...options, onStart: (stop) => stops.push(stop) };
  for (const scenario of SCENARIOS.filter(({ id }) => only.includes(id))) {
    const startMs = performance.now();
    try {
      if (stage?.kind !== scenario.stage) {
        await stage?.stop();
        stage = new Stage(scenario.stage, options, log);
        await stage.open(baselines);
      }
      measured[scenario.id] = await pointsOf(scenario, stage, baselines, all);
      log(`${scenario.id}, ${((performance.now() - startMs) / 1_000).toFixed(0)} s`);
      for (const line of measured[scenario.id].flatMap(linesOf)) log(line);
    } catch (error) {
      if (isStopped) throw error;
      log(`${scenario.id} FAILED: ${error.message}`);
      failed.push(scenario.id);
      await stage?.stop();
      stage = null;
    }
  }
  await stage?.stop();
  return { results: { machine: machineOf(), scenarios: measured }, failed };
}

function otherBuild(file) {
  return { name: baselineOf(OURS), program: [process.execPath, path.resolve(file)] };
}

/** Returns the etcd programs to measure, newest first. */
function etcdsOf(peer) {
  const programs = peer === '' ? [['etcd']] : [[peer], ['etcd']];
  const etcds = new Map();
  for (const program of programs) {
    const formatted = execFileSync(program[0], ['--version'], { encoding: 'utf8' });
    const name = `${ETCD} ${/etcd Version: (\S+)/.exec(formatted)[1]}`;
    etcds.set(name, { name, program });
  }
  const newer = (a, b) => b.name.localeCompare(a.name, 'en', { numeric: true });
  return [...etcds.values()].sort(newer);
}

async function pointsOf(scenario, stage, baselines, options) {
  const names = scenario.systems.flatMap((name) => {
    if (options.against !== '')
      return name === ETCD || name === NEWEST ? [] : [name, baselineOf(name)];
    if (name === ETCD) return baselines.map((etcd) => etcd.name);
    return name === NEWEST ? [baselines[0].name] : [name];
  });
  const systems = names.map((name) => stage.systems.get(name));
  const points = [];
  for (const x of scenario.values ?? [null]) {
    const all = { ...options, ...ROUNDS, ...scenario.options };
    if (x !== null) Object.assign(all, { rounds: CURVE_ROUNDS, [scenario.option]: x });
    if (options.quick) toQuick(all);
    const runs = await runsOf(scenario, systems, all, stage);
    points.push({ x, ...(options.quick && { isQuick: true }), runs });
  }
  return points;
}

function toQuick(options) {
  Object.assign(options, QUICK);
  for (const [name, most] of Object.entries(QUICK_MAX)) {
    if (options[name] > most) options[name] = most;
  }
}

async function runsOf(scenario, systems, options, stage) {
  const measure = MEASURES[scenario.measure];
  const runs = Object.fromEntries(systems.map(({ name }) => [name, []]));
  if (scenario.isFilled) await stage.fill(options);
  if (measure.runs !== undefined) {
    for (const system of systems)
      runs[system.name] = (await measure.runs(system, options)).map(rounded);
    return runs;
  }
  const sequentially = async (work) => {
    for (const system of systems) await work(system);
  };
  const concurrently = (work) => Promise.all(systems.map(work));
  const withEach = scenario.isTogether ? concurrently : sequentially;
  if (measure.prepare !== undefined) await withEach((one) => measure.prepare(one, options));
  for (let i = 0; i < options.rounds; i++) {
    await withEach(async (one) => runs[one.name].push(rounded(await measure.run(one, options))));
  }
  return runs;
}

function linesOf({ x, runs }) {
  return Object.entries(runs).map(([name, all]) => {
    const formatted = Object.keys(all[0]).filter((figure) => all[0][figure] !== null);
    const figures = formatted.map((figure) => {
      return `${figure} ${median(all.map((run) => run[figure])).toPrecision(FIGURE_DIGITS)}`;
    });
    return `  ${x === null ? '' : `${x}, `}${name}: ${figures.join(', ')}`;
  });
}
