import { encodeUtf8 } from '@conclave/base';
import { type KeyChange, PermissionType } from '@conclave/wire';
import { type AnyResponse, Bench } from '../../../../../core/server/api/src/testing/bench.js';
import { SecuredBench } from '../../../../../core/server/api/src/testing/secured-bench.js';

const CHANGES = '/conclave.Insight/Changes';

function put(bench: Bench, ...keys: readonly string[]): void {
  for (const key of keys) bench.ok('/etcdserverpb.KV/Put', { key: encodeUtf8(key) });
}

function remove(bench: Bench, key: string): void {
  bench.ok('/etcdserverpb.KV/DeleteRange', { key: encodeUtf8(key) });
}

/** Formats each change as `key from to`, with `*` if the key was deleted in between. */
function formatChanges({ changes }: AnyResponse): readonly string[] {
  return changes.map(({ key, fromRevision, toRevision, recreated }: KeyChange) => {
    return `${Buffer.from(key).toString()} ${fromRevision} ${toRevision}${recreated ? ' *' : ''}`;
  });
}

test('lists exactly the keys that were created, modified, deleted or recreated', () => {
  const bench = new Bench();
  put(bench, 'a/same', 'a/changed', 'a/gone', 'a/again', 'b');
  put(bench, 'a/changed', 'a/new', 'a/brief');
  for (const key of ['a/gone', 'a/again', 'a/brief']) remove(bench, key);
  put(bench, 'a/again', 'b');
  const request = { prefix: encodeUtf8('a/'), fromRevision: 6 };
  const response = bench.ok(CHANGES, request);
  expect(formatChanges(response)).toEqual([
    'a/again 5 13 *',
    'a/changed 3 7',
    'a/gone 4 0',
    'a/new 0 8',
  ]);
  expect([response.next.length, response.toRevision]).toEqual([0, 14]);
  // In reverse, and up to an intermediate revision.
  expect(formatChanges(bench.ok(CHANGES, { ...request, fromRevision: 8, toRevision: 6 }))).toEqual([
    'a/changed 7 3',
    'a/new 8 0',
  ]);
});

test('returns pages without gaps', () => {
  const bench = new Bench();
  put(bench, 'a', 'b', 'c', 'd', 'e');
  const keys: string[] = [];
  for (let from = encodeUtf8(''), i = 0; i === 0 || from.length > 0; i++) {
    const page = bench.ok(CHANGES, { fromRevision: 1, limit: 2, from });
    keys.push(...formatChanges(page));
    from = page.next;
    expect(i).toBeLessThan(3);
  }
  expect(keys).toEqual(['a 0 2', 'b 0 3', 'c 0 4', 'd 0 5', 'e 0 6']);
});

test('rejects compacted and future revisions', () => {
  const bench = new Bench();
  put(bench, 'a', 'b', 'c');
  bench.ok('/etcdserverpb.KV/Compact', { revision: 3 });
  expect(bench.status(CHANGES, { fromRevision: 2 })).toContain('has been compacted');
  expect(bench.status(CHANGES, { fromRevision: 3, toRevision: 9 })).toContain('future revision');
  expect(formatChanges(bench.ok(CHANGES, { fromRevision: 3 }))).toEqual(['c 0 4']);
});

test('omits keys that the caller may not read, and reports that', () => {
  const bench = new SecuredBench();
  const before = bench.replica.machine.store.revision;
  put(bench, 'Z', 'a1', 'a2', 'b');
  bench.enable();
  const response = bench.ok(CHANGES, { fromRevision: before }, bench.loginAs('ann'));
  expect(formatChanges(response)).toEqual([`a1 0 ${before + 2}`, `a2 0 ${before + 3}`]);
  expect(response.hidesSome).toBe(true);
  expect(bench.status(CHANGES, { prefix: encodeUtf8('a') }, bench.loginAs('eve'))).toContain(
    'denied',
  );
});

test('examines at most 20,000 keys across all readable ranges', () => {
  const bench = new SecuredBench();
  for (let i = 0; i < 11_000; i++) put(bench, `a${i}`, `c${i}`);
  const perm = { permType: PermissionType.READ, key: encodeUtf8('c'), rangeEnd: encodeUtf8('d') };
  bench.ok('/etcdserverpb.Auth/RoleGrantPermission', { name: 'a', perm });
  bench.enable();
  const ann = bench.loginAs('ann');
  const first = bench.ok(CHANGES, {}, ann);
  expect(Buffer.from(first.next).toString()).toMatch(/^c/);
  expect(bench.ok(CHANGES, { from: first.next }, ann).next).toHaveLength(0);
});
