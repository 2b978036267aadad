/**
 * Cloud Foundry read its entire tree in one request, which etcd could not serve at 250,000
 * instances. Conclave must send such a response without blocking other clients. The server runs in
 * the test process, so that its event-loop iterations can be counted.
 */
import { NO_PROBE, Random } from '@conclave/base';
import { ClientEndpoints } from '@conclave/client-endpoints';
import { API_DEFAULTS, Api } from '@conclave/api';
import { FEATURE_SUPPORTED } from '@conclave/statemachine';
import { v2Endpoint } from '@conclave/v2-http';
import { v2Attachment } from '@conclave/v2-service';
import { V2Service } from '@conclave/wire';
import { Bench } from '../../../../libs/core/server/api/src/testing/bench.js';
import { run } from '../testing/process.js';

const KEYS = Number(process.env['V2_KEYS'] ?? 50_000);
const CELLS = 1_000;
/** The most keys that the server may encode, on average, in one event-loop iteration. */
const ITERATION_KEYS_MAX = 5_000;
const VALUE = JSON.stringify({
  instance_guid: 'i'.repeat(36),
  cell_id: 'c'.repeat(20),
  state: 'RUNNING',
});

test(`${KEYS} keys are read as one tree`, async () => {
  const bench = new Bench();
  bench.replica.raiseFeature(FEATURE_SUPPORTED);
  for (let i = 0; i < KEYS; i++) {
    const path = `/v1/actual/process-${i % CELLS}/${i}`;
    bench.ok(V2Service.do.path, { method: 'PUT', path, val: VALUE });
  }
  const scheduler = { yieldTo: jest.fn((task: () => void) => void setImmediate(task)) };
  const ports = { replica: bench.replica, probe: NO_PROBE, random: new Random(1), scheduler };
  const api = new Api(API_DEFAULTS, {
    ...ports,
    sizeBytes: () => bench.size,
    newMemberId: () => 1n,
  });
  api.attach(v2Attachment(bench.replica));
  const view = {
    clusterId: () => 'c1a5',
    versions: () => ({ server: '3.6.9', cluster: null, storage: null }),
    alarms: () => [],
    hasLeader: () => true,
    isLearner: () => false,
  };
  const edge = new ClientEndpoints(
    {},
    { handler: api, view, probe: NO_PROBE, exposition: () => '' },
    [v2Endpoint],
  );
  const { port } = await edge.listen('http://127.0.0.1:0');
  const url = `http://127.0.0.1:${port}/v2/keys/v1/actual?recursive=true`;
  const counted = await run('sh', ['-c', `curl -s '${url}' | grep -o RUNNING | wc -l`], {
    timeoutMs: 60_000,
  });
  expect(Number(counted.stdout)).toBe(KEYS);
  expect(scheduler.yieldTo.mock.calls.length).toBeGreaterThan(KEYS / ITERATION_KEYS_MAX);
  await new Promise<void>((done) => edge.shutdown(0, done));
});
