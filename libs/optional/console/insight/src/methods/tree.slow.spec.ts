import { type Metadata, decodeUtf8, encodeUtf8 } from '@conclave/base';
import { PermissionType, TreeResponse } from '@conclave/wire';
import {
  Bench,
  type TestCall,
  requestBytes,
} from '../../../../../core/server/api/src/testing/bench.js';
import { SecuredBench } from '../../../../../core/server/api/src/testing/secured-bench.js';

const TREE = '/conclave.Insight/Tree';
const AUTH = '/etcdserverpb.Auth';

const put = (bench: Bench, key: string): void =>
  void bench.ok('/etcdserverpb.KV/Put', { key: encodeUtf8(key) });

/** Formats each row as `folder/ 12` or `key`. */
const rowsOf = ({ rows }: TreeResponse): string[] =>
  rows.map(({ name, keys }) => `${decodeUtf8(name)}${keys === 0 ? '' : ` ${keys}`}`);

const readTree = (bench: Bench, fields: object, by?: Metadata): TreeResponse =>
  bench.ok(TREE, { delimiter: '/', ...fields }, by);

/** Enough keys that building an outline takes several event-loop iterations. */
function wide(): Bench {
  const bench = new Bench();
  for (let i = 0; i < 6_000; i++) put(bench, `k${String(i).padStart(4, '0')}`);
  return bench;
}

test('groups keys into folders by the delimiter, at any retained revision', () => {
  const bench = new Bench();
  for (const key of ['a/x', 'a/y/z', 'b', 'a/x']) put(bench, key);
  const { revision } = bench.replica.machine.store;
  put(bench, 'c/d');
  expect(rowsOf(readTree(bench, {}))).toEqual(['a/ 2', 'b', 'c/ 1']);
  expect(rowsOf(readTree(bench, { prefix: encodeUtf8('a/') }))).toEqual(['a/x', 'a/y/ 1']);
  const before = readTree(bench, { revision });
  expect(before).toMatchObject({ revision, rowCount: 2, keyCount: 3, hidesSome: false });
  expect(before.header?.revision).toBe(revision + 1);
  expect(before.rows[0]).toMatchObject({ keys: 2, modRevision: revision });
  expect(rowsOf(before)).toEqual(['a/ 2', 'b']);
});

test('rejects compacted and future revisions and invalid patterns, as Range does', () => {
  const bench = new Bench();
  for (const key of ['a', 'b', 'c']) put(bench, key);
  expect(readTree(bench, { revision: 2 }).keyCount).toBe(1);
  bench.ok('/etcdserverpb.KV/Compact', { revision: 3 });
  const compacted = '11 etcdserver: mvcc: required revision has been compacted';
  expect(bench.status(TREE, { revision: 2 })).toBe(compacted);
  const future = '11 etcdserver: mvcc: required revision is a future revision';
  expect(bench.status(TREE, { revision: 9 })).toBe(future);
  expect(bench.status(TREE, { glob: encodeUtf8('a\\') })).toBe(
    '3 invalid pattern: the pattern ends with an unescaped \\',
  );
});

test('starts a window at an offset or a name, and returns the offset', () => {
  const bench = wide();
  const middle = readTree(bench, { offset: 3_000, limit: 2 });
  expect(rowsOf(middle)).toEqual(['k3000', 'k3001']);
  const { revision } = middle;
  const named = readTree(bench, { from: encodeUtf8('k59980'), limit: 5, revision });
  expect([named.offset, rowsOf(named)]).toEqual([5_999, ['k5999']]);
  expect(readTree(bench, { glob: encodeUtf8('k*99') })).toMatchObject({
    rowCount: 60,
    keyCount: 60,
  });
  expect(readTree(bench, { glob: encodeUtf8('other') })).toMatchObject({
    rowCount: 0,
    keyCount: 0,
  });
});

test('returns the first window before counting has finished if early is set', () => {
  const bench = wide();
  const first = readTree(bench, { early: true });
  expect(first).toMatchObject({ counting: true, revision: bench.replica.machine.store.revision });
  expect(first.rowCount).toBeLessThan(6_000);
  expect(first.rows).toHaveLength(100);
  const { revision } = first;
  const whole = readTree(bench, { revision });
  expect(whole).toMatchObject({ counting: false, rowCount: 6_000, rows: first.rows });
});

test('needs a leader for the current revision but not for an older one', () => {
  const bench = wide();
  const { revision } = readTree(bench, {});
  bench.replica.failure = 'no-leader';
  expect(readTree(bench, { revision, offset: 5_999 }).rows).toHaveLength(1);
  expect(bench.status(TREE)).toBe('14 etcdserver: no leader');
});

test('returns the keys that the user may read, and reports that others may be hidden', () => {
  const bench = new SecuredBench();
  for (const key of ['a/1', 'a/2', 'b/1', 'c/1', 'c/2', 'd']) put(bench, key);
  const [key, rangeEnd] = [encodeUtf8('c/2'), encodeUtf8('c/3')];
  const perm = { permType: PermissionType.READ, key, rangeEnd };
  bench.ok(`${AUTH}/RoleGrantPermission`, { name: 'a', perm });
  bench.enable();
  const all = readTree(bench, {}, bench.loginAs('root'));
  expect([rowsOf(all), all.hidesSome]).toEqual([['a/ 2', 'b/ 1', 'c/ 2', 'd'], false]);
  const part = readTree(bench, {}, bench.loginAs('ann'));
  expect([rowsOf(part), part.hidesSome, part.keyCount]).toEqual([['a/ 2', 'c/ 1'], true, 3]);
  expect(readTree(bench, { prefix: encodeUtf8('a/') }, bench.loginAs('ann')).hidesSome).toBe(false);
  expect(readTree(bench, { glob: encodeUtf8('a/*') }, bench.loginAs('ann')).hidesSome).toBe(false);
  const denied = '7 etcdserver: permission denied';
  expect(bench.status(TREE, { prefix: encodeUtf8('d') }, bench.loginAs('ann'))).toBe(denied);
  expect(bench.status(TREE, {}, bench.loginAs('eve'))).toBe(denied);
  bench.ok(`${AUTH}/UserRevokeRole`, { name: 'ann', role: 'a' }, bench.loginAs('root'));
  const { revision } = part;
  expect(bench.status(TREE, { revision }, bench.loginAs('ann'))).toBe(denied);
});

test('cancels a build that has no waiters, and starts the next one', () => {
  const bench = wide();
  const calls = Array.from({ length: 6 }, () => bench.open(TREE));
  for (const [i, call] of calls.entries()) {
    const body = new Uint8Array([0x0a, 1, 0x6b, 0x3a, 2, 0x2a, 0x30 + i]);
    call.events?.message(body);
  }
  for (const call of calls.slice(0, 5)) call.events?.cancelled();
  bench.replica.tasks.run();
  expect(calls.map(({ messages }) => messages.length)).toEqual([0, 0, 0, 0, 0, 1]);
  expect(readTree(bench, {}).rowCount).toBe(6_000);
});

test('delays a compaction until a build in progress has finished', () => {
  const bench = wide();
  const { revision } = bench.replica.machine.store;
  const send = (method: string, fields: object): TestCall => {
    const call = bench.open(method);
    call.events?.message(requestBytes(method, fields));
    return call;
  };
  const whole = send(TREE, { delimiter: '/' });
  const early = send(TREE, { delimiter: '/', early: true, offset: 4_500 });
  send('/etcdserverpb.KV/Put', { key: encodeUtf8('new') });
  send('/etcdserverpb.KV/Compact', { revision: revision + 1 });
  bench.replica.tasks.run();
  const responses = [whole, early].map((call) => call.decoded(TreeResponse)[0]);
  const last = { name: encodeUtf8('k4599') };
  expect(responses[0]).toMatchObject({ revision, rowCount: 6_000, keyCount: 6_000 });
  expect(responses[1]?.rows.at(-1)).toMatchObject(last);
  const compacted = '11 etcdserver: mvcc: required revision has been compacted';
  expect(bench.status(TREE, { revision })).toBe(compacted);
  expect(readTree(bench, {}).keyCount).toBe(6_001);
});

test('runs 1,000 small builds that were queued behind large ones', () => {
  const bench = wide();
  const calls = Array.from({ length: 1_000 }, (_, i) => {
    const call = bench.open(TREE);
    const large = { glob: encodeUtf8(`k*${i}`) };
    const fields = i < 4 ? large : { prefix: encodeUtf8(`x${i}`) };
    call.events?.message(requestBytes(TREE, fields));
    return call;
  });
  bench.replica.tasks.run();
  expect(calls.filter(({ ended }) => ended?.code === 0)).toHaveLength(1_000);
});

test('treats a negative revision as the current one, as Range does', () => {
  const bench = new Bench();
  put(bench, 'a');
  expect(readTree(bench, { revision: -1 }).keyCount).toBe(1);
  put(bench, 'b');
  expect(readTree(bench, { revision: -1 })).toMatchObject({ revision: 3, keyCount: 2 });
});
