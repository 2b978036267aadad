import { Random, encodeUtf8, keyHash } from '@conclave/base';
import { MemoryEngine, testSeed } from '@conclave/testkit';
import { DeleteRangeRequest, PutRequest, RangeRequest, RangeResponse } from '@conclave/wire';
import { ChangedKeys } from './changed-keys.js';
import { StoreHarness } from '../testing/store-harness.js';

const seed = testSeed(process.env);

function hashesOf(bytes: Uint8Array | null): number[] | null {
  if (bytes === null) return null;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  return Array.from({ length: bytes.length / 4 }, (_, i) => view.getInt32(4 * i, true)).sort();
}

test(`returns all changes after a revision, or null if some were evicted (SEED=${seed})`, () => {
  const random = new Random(seed);
  const changed = new ChangedKeys();
  expect(changed.since(1)).toBeNull();
  changed.begin(5);
  const all: { hash: number; revision: number }[] = [];
  let known = 0;
  for (let revision = 6; revision < 20_000; revision++) {
    for (let n = 1 + random.below(3); n > 0; n--) {
      const hash = random.uint32() | 0;
      changed.add(hash, revision);
      all.push({ hash, revision });
    }
    if (random.below(300) !== 0) continue;
    const from = Math.max(5, revision - random.below(12_000));
    const found = hashesOf(changed.since(from));
    if (found === null) continue;
    const lo = all.findIndex((change) => change.revision > from);
    const hashes = lo < 0 ? [] : all.slice(lo).map(({ hash }) => hash);
    expect(found).toEqual(hashes.sort());
    known++;
  }
  expect(known).toBeGreaterThan(10);
  expect(changed.since(4)).toBeNull();
  expect(changed.since(5)).toBeNull();
});

test('the store reports puts and deletes, and starts over after a reload', () => {
  const at = new StoreHarness();
  const [a, b] = [encodeUtf8('a'), encodeUtf8('b')];
  const since = (revision: number) => hashesOf(at.store.changedSince(revision));
  at.write({ type: 'put', request: PutRequest.create({ key: a }) });
  at.write({ type: 'put', request: PutRequest.create({ key: b }) });
  at.write({ type: 'delete-range', request: DeleteRangeRequest.create({ key: a }) });
  expect(since(1)).toEqual([keyHash(a), keyHash(b), keyHash(a)].sort());
  expect(since(3)).toEqual([keyHash(a)]);
  expect(since(4)).toEqual([]);
  at.flush();
  at.store.reset();
  expect(since(4)).toBeNull();
  at.store.attach(at.engine);
  at.store.load(() => {});
  at.tasks.run();
  expect([since(3), since(4)]).toEqual([null, []]);
});

test('a cached get returns the latest value after each change', () => {
  const at = new StoreHarness();
  const key = encodeUtf8('a');
  const get = (): string[] => {
    const result = at.range(RangeRequest.create({ key }));
    if (!result.ok) throw new Error(result.code);
    return RangeResponse.decode(result.body).kvs.map((kv) => Buffer.from(kv.value).toString());
  };
  const put = (value: string): void => {
    at.write({ type: 'put', request: PutRequest.create({ key, value: encodeUtf8(value) }) });
    expect([get(), get()]).toEqual([[value], [value]]);
  };
  put('1');
  put('2');
  at.write({ type: 'delete-range', request: DeleteRangeRequest.create({ key }) });
  expect(get()).toEqual([]);
  put('3');
  at.flush();
  at.store.reset();
  at.store.attach(new MemoryEngine(at.tasks));
  at.store.load(() => {});
  at.tasks.run();
  expect(get()).toEqual([]);
});
