// The kinds of measurement. `run(system, options)` returns the figures of one run, and the optional
// `prepare(system, options)` is called before the first run. A system is {name, endpoints, members,
// gateways}, where the last two are process IDs.
import { SETTLE_MS, idle } from '../idle.mjs';
import leases from '../lease-load.cjs';
import { joins } from '../life.mjs';
import { residentMib } from '../resource-usage.mjs';
import { largeRange } from '../range.mjs';
import { startOn } from '../start.mjs';
import { ROOT, System } from '../system.mjs';
import { watchers } from '../watchers.mjs';
import scenarios from './scenarios.cjs';

const { Grants, LeasedPuts } = leases;
const { OURS } = scenarios;

const CALLS = 100_000;
const EVENTS_MAX = 1_000;
const ETCD_JOINS = 2;

const sum = (values) => values.reduce((total, value) => total + value, 0);
const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const pidsOf = (system) => [...system.members, ...system.gateways];

/** Runs one round and verifies that every acknowledged key exists. */
async function drive(system, options, workload) {
  const one = new System(system.name, system.endpoints, () => pidsOf(system), options);
  await one.probe();
  const round = await one.round(workload);
  const verified = await one.verify();
  if (verified?.lost > 0) throw new Error(`${system.name}: ${verified.lost} keys are LOST`);
  const [members, gateways] = split(
    round.cpuSecondsEach ?? [round.serverCpuSeconds],
    system.members.length,
  ).map(sum);
  const per = (seconds) => (seconds * CALLS) / Math.max(1, round.ok);
  const { p50, p99, p999 } = round.latencyMs;
  return {
    ...{ perSecond: round.perSecond, seconds: round.seconds, p50, p99, p999 },
    ...{ cpu: per(members + gateways), memberCpu: per(members) },
    gatewayCpu: system.gateways.length === 0 ? null : per(gateways),
    memoryMib: sum(pidsOf(system).map(residentMib)),
    failedPart: (round.failed + round.unsent) / round.requests,
  };
}

/** Options for the initial warm-up, which lets V8 optimize the code. */
const toWarmUp = ({ firstWarmup, ...options }) => ({ ...options, warmup: 0, seconds: firstWarmup });
const split = (list, at) => [list.slice(0, at), list.slice(at)];

const load = {
  prepare: (system, options) => drive(system, toWarmUp(options)),
  run: (system, options) => drive(system, options),
};

/** Enables authentication, and sends the load as root. It needs a stage of its own. */
const securedLoad = {
  async prepare(system, options) {
    // A system with gateways shares its members with the preceding one.
    if (system.gateways.length === 0) {
      await new System(system.name, system.endpoints, () => [], options).secure();
    }
    await load.prepare(system, { ...options, user: ROOT });
  },
  run: (system, options) => load.run(system, { ...options, user: ROOT }),
};

/** Uses only the first `gatewayCount` gateways. */
const gatewaySubset = {
  prepare: (system, options) => load.prepare(some(system, options), options),
  run: (system, options) => load.run(some(system, options), options),
};

function some({ name, endpoints, members, gateways }, { gatewayCount }) {
  const first = {
    endpoints: endpoints.slice(0, gatewayCount),
    gateways: gateways.slice(0, gatewayCount),
  };
  return { name, members, ...first };
}

const deletes = { run: (system, options) => drive(system, options) };

const leasedPuts = {
  async prepare(system, options) {
    const had = system.leases ?? 0;
    system.leases = options.leases;
    const grants = { ...options, total: options.leases - had, warmup: 0 };
    const { failed } = await drive(system, grants, new Grants(had));
    if (failed > 0) throw new Error(`${system.name}: ${failed} leases were not granted`);
    await this.run(system, toWarmUp(options));
  },
  run: (system, options) => drive(system, options, new LeasedPuts(options)),
};

/** Writes one key until its watchers have received `deliveries` events in total. */
const fanOut = {
  async run(system, { watchers: count, conns, deliveries }) {
    const target = { endpoints: system.endpoints, pids: pidsOf(system) };
    const events = Math.min(EVENTS_MAX, Math.ceil(deliveries / count));
    const many = await watchers(target, { watchers: count, conns, events });
    return {
      ...{ perSecond: many.deliveredPerSecond, seconds: many.seconds, events },
      memberCpuMs: (many.cpuSecondsEach[0] * 1_000) / events,
      cpu: (many.serverCpuSeconds * 1e6) / many.delivered,
    };
  },
};

const range = {
  async run({ endpoints, members }, options) {
    const { ms, cpuMs, othersMaxMs } = await largeRange({ endpoints, pids: members }, options);
    return { cpuSeconds: sum(cpuMs) / 1_000, seconds: ms / 1_000, othersMaxMs };
  },
};

/** Uses its own data directory, which the first start creates. */
const start = {
  prepare: (system) => startOn(system.program, system.directory),
  run: (system) => startOn(system.program, system.directory),
};

/** All runs share one cluster, because filling takes longer than a join. etcd gets fewer runs. */
const join = {
  async runs({ name, program }, options) {
    const rounds = name.startsWith(OURS) ? options.rounds : Math.min(options.rounds, ETCD_JOINS);
    const all = await joins({ ...options, rounds }, program, options.onStart);
    return all.map(({ before, joined }) => ({
      ...{ p99Ms: joined.p99, p99MsBefore: before.p99, seconds: joined.seconds },
    }));
  },
};

const idleCpu = {
  prepare: () => pause(SETTLE_MS),
  run: ({ members }, { seconds }) => idle({ pids: members }, { seconds }),
};

export const MEASURES = {
  fanOut,
  load,
  securedLoad,
  gatewaySubset,
  deletes,
  leasedPuts,
  idleCpu,
  range,
  start,
  join,
};
