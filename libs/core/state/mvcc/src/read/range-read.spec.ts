import { encodeUtf8 as b } from '@conclave/base';
import { PutRequest, RangeRequest, RangeResponse } from '@conclave/wire';
import type { PendingRead, RangeResult } from '../index.js';
import { StoreHarness } from '../testing/store-harness.js';

const OLD = 'old'.repeat(1_000);

function put(harness: StoreHarness, value: string): void {
  harness.write({ type: 'put', request: PutRequest.create({ key: b('k'), value: b(value) }) });
}

/** Starts a get whose record is only in the engine. */
function startGet(): { harness: StoreHarness; read: PendingRead | null; seen: string[] } {
  const harness = new StoreHarness({ cacheBytesMax: 1_000 });
  put(harness, OLD);
  harness.flush();
  const seen: string[] = [];
  const done = (result: RangeResult): void => {
    if (!result.ok) return void seen.push(result.code);
    const [kv] = RangeResponse.decode(result.body).kvs;
    seen.push(`${result.revision} ${Buffer.from(kv?.value ?? []).toString()}`);
  };
  const read = harness.store.range(RangeRequest.create({ key: b('k') }), done);
  expect(seen).toEqual([]);
  return { harness, read, seen };
}

test('a get from the engine returns the value at its start, and does not cache it', () => {
  const { harness, seen } = startGet();
  put(harness, 'new');
  harness.store.compact(harness.store.revision);
  harness.compactFully();
  expect(seen).toEqual([`2 ${OLD}`]);
  const result = harness.range(RangeRequest.create({ key: b('k') }));
  expect(result.ok && Buffer.from(result.body).includes('new')).toBe(true);
});

test('a cancelled get delivers no result', () => {
  const { harness, read, seen } = startGet();
  read?.cancel();
  harness.tasks.run();
  expect(seen).toEqual([]);
});

test('a get restarts once after the state is replaced', () => {
  const { harness, seen } = startGet();
  harness.store.reset();
  harness.store.load(() => {});
  harness.tasks.run();
  expect(seen).toEqual([`2 ${OLD}`]);
});
