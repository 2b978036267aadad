import { encodeUtf8 } from '@conclave/base';
import { SecuredBench } from '../testing/secured-bench.js';

test('the ledger counts the caches of the store and of permissions', () => {
  const bench = new SecuredBench().enable();
  const { store, auth } = bench.replica.machine;
  const key = encodeUtf8('a');
  const ann = bench.loginAs('ann');
  bench.ok('/etcdserverpb.KV/Put', { key }, ann);
  for (let i = 0; i < 3; i++) bench.ok('/etcdserverpb.KV/Range', { key }, ann);
  const storeBytes = store.caches.reduce((sum, { bytes }) => sum + bytes, 0);
  expect(Math.min(storeBytes, auth.cache.bytes)).toBeGreaterThan(0);
  expect(bench.api.ledger.caches.bytes).toBe(storeBytes + auth.cache.bytes);
});

test('tokens take free memory, but do not count toward the alarm', () => {
  const capacity = { heapBytes: 2 ** 24, totalBytes: 2 ** 24 };
  const plan = { limitBytes: Infinity, usable: capacity, lasting: capacity, state: capacity };
  const bench = new SecuredBench(null, { memoryHost: { plan: () => plan, usedBytes: () => 0 } });
  const { ledger, memory } = bench.enable().api.context;
  const before = { free: ledger.free.totalBytes, ratio: memory.ratio };
  for (let i = 0; i < 100; i++) bench.loginAs('ann');
  expect(before.free - ledger.free.totalBytes).toBeGreaterThan(10_000);
  expect(memory.ratio).toBe(before.ratio);
});
