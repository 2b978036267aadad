import { encodeUtf8 } from '@conclave/base';
import { MemoryEngine, TaskQueue } from '@conclave/testkit';
import { DeleteRangeRequest, PutRequest } from '@conclave/wire';
import { KvStore } from '@conclave/mvcc';
import { type PrefixSizes, PrefixSurvey, prefixOf } from './prefix-survey.js';

function store(): { kv: KvStore; tasks: TaskQueue } {
  const tasks = new TaskQueue();
  const kv = new KvStore({}, { engine: new MemoryEngine(tasks), scheduler: tasks });
  kv.load((failure) => expect(failure).toBeNull());
  tasks.run();
  return { kv, tasks };
}

function put(kv: KvStore, key: string, bytes = 1): void {
  const request = PutRequest.create({ key: encodeUtf8(key), value: new Uint8Array(bytes) });
  kv.stage({ type: 'put', request }, { exists: () => false, move() {} });
  expect(kv.continueStaging(() => {}) && kv.commit().ok).toBe(true);
}

function survey({ kv, tasks }: ReturnType<typeof store>, depth: number): PrefixSizes {
  let sizes: PrefixSizes | null = null;
  new PrefixSurvey(kv.index, depth, (result) => void (sizes = result)).start();
  tasks.run();
  return sizes as unknown as PrefixSizes;
}

test.each([
  ['/registry/pods/ns/p', 2, '/registry/pods/'],
  ['/registry/pods/ns/p', 1, '/registry/'],
  ['config/db/host', 2, 'config/db/'],
  ['config/db', 2, 'config/'],
  ['plain', 2, ''],
  ['/', 2, '/'],
  ['', 1, ''],
])('the prefix of %s at depth %d is %s', (key, depth, prefix) => {
  expect(prefixOf(key, depth)).toBe(prefix);
});

test('sums live keys, versions and bytes by prefix, largest first', () => {
  const opened = store();
  const { kv } = opened;
  for (let i = 0; i < 300; i++) put(kv, `/a/x/${i}`, 100);
  for (let i = 0; i < 10; i++) put(kv, `/b/y/${i}`, 5_000);
  put(kv, '/b/y/0', 5_000);
  const request = DeleteRangeRequest.create({ key: encodeUtf8('/a/x/7') });
  kv.stage({ type: 'delete-range', request }, { exists: () => false, move() {} });
  expect(kv.continueStaging(() => {}) && kv.commit().ok).toBe(true);
  const sizes = survey(opened, 2);
  expect(sizes).toMatchObject({ keys: 309, versions: 312, other: { keys: 0, versions: 0 } });
  expect(sizes.prefixes.map(({ prefix, keys, versions }) => [prefix, keys, versions])).toEqual([
    ['/a/x/', 299, 301],
    ['/b/y/', 10, 11],
  ]);
  expect(sizes.prefixes[1]?.bytesEstimate).toBe(10 * 5_006);
  expect(sizes.prefixes[1]?.historyBytes).toBeGreaterThan(5_006);
  expect(sizes.prefixes[1]?.historyBytes).toBeLessThan(5_050);
});

test('the total of a prefix includes its nested prefixes, wherever they sort', () => {
  const opened = store();
  for (const key of ['0', 'a/b/1', 'a/c', 'a/d/1', 'a/e', 'b/c/1', 'c']) put(opened.kv, key, 100);
  const rows = survey(opened, 2).prefixes.map((p) => [p.prefix, p.bytesEstimate, p.total.bytes]);
  expect(rows).toEqual([
    ['', 202, 202],
    ['a/', 206, 416],
    ['a/b/', 105, 105],
    ['a/d/', 105, 105],
    ['b/c/', 105, 105],
  ]);
});

test('yields during a large survey, and reports no prefixes for an empty store', () => {
  expect(survey(store(), 2)).toMatchObject({ keys: 0, prefixes: [] });
  const opened = store();
  for (let i = 0; i < 9_000; i++) put(opened.kv, `p${i % 3}/${i}`);
  let done = false;
  new PrefixSurvey(opened.kv.index, 1, () => void (done = true)).start();
  expect(done).toBe(false);
  opened.tasks.run();
  expect(done).toBe(true);
});

test('sums prefixes beyond the limit in `other`', () => {
  const opened = store();
  for (let i = 0; i < 10_050; i++) put(opened.kv, `${String(i).padStart(6, '0')}/k`);
  const sizes = survey(opened, 1);
  expect(sizes.prefixes).toHaveLength(10_000);
  expect(sizes.other).toEqual({ keys: 50, versions: 50 });
});
