import { NO_PROBE, encodeUtf8 } from '@conclave/base';
import type { Footprint } from '@conclave/memory';
import { Bench } from '../testing/bench.js';
import { SecuredBench } from '../testing/secured-bench.js';
import { StateMemory } from './state-memory.js';

/** Returns the labels of the metric, and the owner in the log, if the state takes 80% of the capacity. */
function report({ replica: { machine } }: Bench) {
  const seen: Record<string, unknown> = {};
  const memory = new StateMemory(
    machine,
    {
      stateShare: ({ heapBytes }: Footprint) => (0.8 * heapBytes) / machine.footprint.heapBytes,
      refreshPlan() {},
    },
    {
      ...NO_PROBE,
      gauge: (_name, _value, labels) => void Object.assign(seen, labels),
      log: (_level, _message, fields) => void (seen['logged'] = fields?.['owner']),
    },
  );
  memory.poll(0);
  return seen;
}

function put(bench: Bench, key: string, times = 1, lease = 0n): void {
  for (let i = 0; i < times; i++) bench.ok('/etcdserverpb.KV/Put', { key: encodeUtf8(key), lease });
}

test.each([
  [{ '/a/b/1': 30, '/a/b/2': 30, '/a/c/1': 20, '/z': 1 }, '/a/b/'],
  [{ 'a/b/1': 20, 'a/c/1': 20, 'a/d/1': 20, 'b/1': 30 }, 'a/'],
  [{ 'a/1': 20, 'b/1': 20, 'c/1': 20 }, ''],
  [{ 'a/1': 1, 'z\x1b/1': 20 }, 'z\\x1b/'],
])('the history %j belongs to %j', (versions, owner) => {
  const bench = new Bench();
  for (const [key, times] of Object.entries(versions)) put(bench, key, times);
  expect(report(bench)).toEqual({ budget: 'state', kind: 'versions', owner, logged: owner });
});

test('leases belong to the prefix of their keys', () => {
  const bench = new Bench();
  for (let i = 1n; i <= 200n; i++) bench.ok('/etcdserverpb.Lease/LeaseGrant', { ID: i, TTL: 60 });
  put(bench, 'sessions/1', 1, 1n);
  for (let i = 0; i < 10; i++) put(bench, `config/${i}`);
  expect(report(bench)).toMatchObject({ kind: 'leases', owner: 'sessions/' });
});

test('with authentication, only the log names the prefix', () => {
  const bench = new SecuredBench().enable();
  const root = bench.loginAs('root');
  for (let i = 0; i < 100; i++)
    bench.ok('/etcdserverpb.KV/Put', { key: encodeUtf8(`a/${i}`) }, root);
  expect(report(bench)).toMatchObject({ kind: 'keys', owner: '', logged: 'a/' });
});
