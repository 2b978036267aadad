/**
 * Cloud Foundry read its entire tree in one request, which etcd could not serve at 250,000
 * instances. Conclave must send such a response without blocking other clients. The server runs in
 * the test process, so that event-loop delays can be measured.
 */
import { NO_PROBE, Random } from '@conclave/base';
import { ClientEndpoints } from '@conclave/client-endpoints';
import { API_DEFAULTS, Api } from '@conclave/api';
import { FEATURE_SUPPORTED } from '@conclave/statemachine';
import { V2Service } from '@conclave/wire';
import { Bench } from '../../../../libs/server/api/src/testing/bench.js';
import { run } from '../testing/process.js';

const KEYS = Number(process.env['V2_KEYS'] ?? 50_000);
const CELLS = 1_000;
/**
 * The complete response takes over a second of CPU time, so building it at once would exceed this.
 */
const ITERATION_MS_MAX = 300;
const VALUE = JSON.stringify({
  instance_guid: 'i'.repeat(36),
  cell_id: 'c'.repeat(20),
  state: 'RUNNING',
});

/** Returns the CPU time of this process, which does not depend on the machine's load. */
function cpuTimeMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

/**
 * Starts measuring. The returned function stops and returns the CPU time of the longest event-loop
 * iteration.
 */
function measureIterations(): () => number {
  let isOver = false;
  let longestMs = 0;
  let last = cpuTimeMs();
  const turn = (): void => {
    const now = cpuTimeMs();
    longestMs = Math.max(longestMs, now - last);
    last = now;
    if (!isOver) setImmediate(turn);
  };
  turn();
  return () => {
    isOver = true;
    return longestMs;
  };
}

test(`${KEYS} keys are read as one tree`, async () => {
  const bench = new Bench();
  bench.replica.raiseFeature(FEATURE_SUPPORTED);
  for (let i = 0; i < KEYS; i++) {
    const path = `/v1/actual/process-${i % CELLS}/${i}`;
    bench.ok(V2Service.do.path, { method: 'PUT', path, val: VALUE });
  }
  const scheduler = { yieldTo: (task: () => void) => void setImmediate(task) };
  const ports = { replica: bench.replica, probe: NO_PROBE, random: new Random(1), scheduler };
  const api = new Api(API_DEFAULTS, {
    ...ports,
    sizeBytes: () => bench.size,
    newMemberId: () => 1n,
  });
  const view = {
    clusterId: () => 'c1a5',
    versions: () => ({ server: '3.6.9', cluster: null, storage: null }),
    alarms: () => [],
    hasLeader: () => true,
    isLearner: () => false,
  };
  const edge = new ClientEndpoints(
    { v2: true },
    { handler: api, view, probe: NO_PROBE, exposition: () => '' },
  );
  const { port } = await edge.listen('http://127.0.0.1:0');
  const url = `http://127.0.0.1:${port}/v2/keys/v1/actual?recursive=true`;
  const longestMs = measureIterations();
  const startMs = performance.now();
  const counted = await run('sh', ['-c', `curl -s '${url}' | grep -o RUNNING | wc -l`], {
    timeoutMs: 60_000,
  });
  const tookMs = performance.now() - startMs;
  const turnMs = longestMs();
  console.log(`${KEYS} keys in ${tookMs.toFixed(0)} ms, longest iteration ${turnMs.toFixed(0)} ms`);
  expect(Number(counted.stdout)).toBe(KEYS);
  expect(turnMs).toBeLessThan(ITERATION_MS_MAX);
  await new Promise<void>((done) => edge.shutdown(0, done));
}, 120_000);
