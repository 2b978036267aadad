// The `range` command: the cost of reading all keys, and its effect on other clients.
//
// Both systems hold the same keys. Each is queried for the values, the keys only and the count,
// while other clients get single keys at a fixed rate. The result includes their maximum latency
// and the servers' CPU time.
import load from './load.cjs';
import { startPair } from './local.mjs';
import { cpuSeconds, residentMib } from './resource-usage.mjs';
import { median } from './summary.mjs';
import { System } from './system.mjs';
import workloads from './workload.cjs';

const { Load } = load;
const { RANGE, Workload, keyOf, rangeMessage } = workloads;

const OTHERS = { clients: 50, conns: 5, rate: 500 };
/** Cheap queries are repeated so that they take a measurable time. */
const SHAPES = {
  'with values': { how: {}, times: 1 },
  'keys only': { how: { keysOnly: true }, times: 5 },
  'count only': { how: { countOnly: true }, times: 50 },
};

/** Returns `{figures, lines}` and logs a line after each query. */
export async function ranges(options, log, onStart) {
  const pair = startPair({ ...options, members: 1 }, log);
  onStart(() => pair.stop());
  await pair.ready();
  const all = { ...options, tls: pair.tls };
  const named = [
    ['conclave', pair.ours],
    [options.against === '' ? 'etcd' : 'against', pair.etcd],
  ];
  const systems = named.map(([name, cluster]) => {
    const rows = Object.fromEntries(Object.keys(SHAPES).map((shape) => [shape, []]));
    return { name, endpoints: cluster.endpoints, pids: cluster.pids(), rows };
  });
  for (const { name, endpoints } of systems)
    await new System(name, endpoints, () => [], all).fill();
  for (let i = 0; i < options.rounds; i++) {
    for (const system of systems) {
      for (const shape of Object.keys(SHAPES)) {
        const row = await largeRange(system, { ...all, shape });
        system.rows[shape].push(row);
        log(lineOf(system.name, shape, row));
      }
    }
  }
  const figures = systems.map(({ name, rows }) => {
    return { name, ranges: Object.entries(rows).map(([shape, of]) => ({ shape, ...medians(of) })) };
  });
  const lines = figures.flatMap((system) => {
    return system.ranges.map((row) => `median ${lineOf(system.name, row.shape, row)}`);
  });
  return { figures, lines };
}

/**
 * Measures one system that is already filled. `cpuMs` and `mib` have one entry per process in
 * `pids`.
 */
export async function largeRange({ endpoints, pids }, options) {
  const { keys, keySize, valSize, timeoutMs, tls, shape = 'with values' } = options;
  const { how, times } = SHAPES[shape];
  const rangeEnd = Buffer.concat([keyOf(keySize, keys - 1), Buffer.from([0])]);
  const message = rangeMessage(keyOf(keySize, 0), { ...how, rangeEnd });
  const rangeClient = new Load(endpoints, { clients: 1, conns: 1, timeoutMs: 10 * timeoutMs, tls });
  const others = new Load(endpoints, { ...OTHERS, timeoutMs, tls });
  try {
    await Promise.all([rangeClient.connect(), others.connect()]);
    const gets = others.run(new Workload({ ...options, command: 'get' }), { rate: OTHERS.rate });
    const before = pids.map(cpuSeconds);
    const startMs = performance.now();
    let bytes = 0;
    for (let i = 0; i < times; i++) bytes = await rangeClient.request(RANGE, message, null);
    const ms = (performance.now() - startMs) / times;
    const cpuMs = pids.map((pid, i) => ((cpuSeconds(pid) - before[i]) * 1_000) / times);
    others.finish();
    const { latencyMs, failed } = await gets;
    if (failed > 0) throw new Error(`${failed} gets failed beside a range`);
    const least = how.countOnly ? 1 : keys * (how.keysOnly ? keySize : valSize);
    if (bytes < least) throw new Error(`a range of ${keys} keys had ${bytes} bytes`);
    const waited = { othersMaxMs: latencyMs.max, othersP99Ms: latencyMs.p99 };
    return { ms, bytes, cpuMs, mib: pids.map(residentMib), ...waited };
  } finally {
    rangeClient.close();
    others.close();
  }
}

/** Returns the median of each field. Arrays are reduced element by element. */
function medians(rows) {
  const of = (name) => {
    const all = rows.map((row) => row[name]);
    return Array.isArray(all[0])
      ? all[0].map((_, i) => median(all.map((one) => one[i])))
      : median(all);
  };
  return Object.fromEntries(Object.keys(rows[0]).map((name) => [name, of(name)]));
}

function lineOf(name, shape, { ms, cpuMs, mib, othersMaxMs, othersP99Ms }) {
  const costs = cpuMs.map((one, i) => `${i === 0 ? '' : 'gateway '}${one.toFixed(1)} ms of CPU`);
  return (
    `${name}, ${shape}: ${ms.toFixed(1)} ms, ${costs.join(', ')} (${mib.join(', ')} MiB); ` +
    `others waited ${othersMaxMs.toFixed(1)} ms at most, p99 ${othersP99Ms.toFixed(1)}`
  );
}
