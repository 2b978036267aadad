import { decodeUtf8, encodeUtf8 } from '@conclave/base';
import {
  type LeasesResponse,
  type LocksResponse,
  putOp,
  rangeOp,
  firstUnder,
  keyLeaseId,
  predecessorOf,
} from '@conclave/wire';
import type { Bench } from '../../../../../core/server/api/src/testing/bench.js';
import { SecuredBench } from '../../../../../core/server/api/src/testing/secured-bench.js';

const LEASES = '/conclave.Insight/Leases';
const LOCKS = '/conclave.Insight/Locks';
const b = encodeUtf8;

function grant(bench: Bench, ID: bigint, ...keys: readonly string[]): void {
  bench.ok('/etcdserverpb.Lease/LeaseGrant', { ID, TTL: 60 });
  for (const key of keys) {
    bench.ok('/etcdserverpb.KV/Put', { key: b(key), value: b(`of ${ID}`), lease: ID });
  }
}

/** Formats each queue as `name: holder, waiters (count)`. */
function queues({ locks }: LocksResponse): string[] {
  return locks.map(({ name, places, placeCount }) => {
    const values = places.map(({ value }) => decodeUtf8(value));
    return `${decodeUtf8(name)}: ${values.join(', ')} (${placeCount})`;
  });
}

function rows({ leases }: LeasesResponse): string[] {
  return leases.map(({ lease, keys, keyCount }) => {
    return `${lease.toString(16)}: ${keys.map((key) => decodeUtf8(key)).join(', ')} (${keyCount})`;
  });
}

test('finds locks by their leases and lists each queue in order', () => {
  const bench = new SecuredBench();
  grant(bench, 0xbn, 'jobs/b', 'a/other');
  grant(bench, 0xan, 'jobs/a', 'leader/a', 'jobs/a/config');
  // This key is named like a queue entry but is attached to another lease.
  grant(bench, 0xcn, 'data/a');
  const response: LocksResponse = bench.ok(LOCKS);
  expect(queues(response)).toEqual(['jobs: of 11, of 10 (2)', 'leader: of 10 (1)']);
  expect(response).toMatchObject({ lockCount: 2, leaseCount: 3, hidesSome: false });
  expect(response.locks[0]?.places[0]).toMatchObject({ lease: 0xbn, grantedTtl: 60, ttl: 60 });
  expect(queues(bench.ok(LOCKS, { find: b('ead') }))).toEqual(['leader: of 10 (1)']);
  expect(queues(bench.ok(LOCKS, { limit: 1 }))).toEqual(['jobs: of 11, of 10 (2)']);
});

test('finds the locks of the HTTP API, and keeps nested names apart', () => {
  const bench = new SecuredBench();
  const [nested, outer] = [keyLeaseId(b('a/b/'), '1'), keyLeaseId(b('a/'), '2')];
  grant(bench, nested, 'a/b/first-acquisition-of-b');
  grant(bench, keyLeaseId(b('a/progress'), '3'), 'a/progress');
  grant(bench, outer, 'a/first-acquisition-of-a');
  expect(queues(bench.ok(LOCKS))).toEqual([`a: of ${outer} (1)`, `a/b: of ${nested} (1)`]);
});

test('the number of holders comes from the transaction that joins the queue', () => {
  const bench = new SecuredBench();
  grant(bench, 0xan, 'plain-put/a');
  const join = (name: string, limit: number | null): void => {
    const success = [putOp(b(`${name}/a`), b(''), 0xan)];
    if (limit !== null) success.push(rangeOp({ ...firstUnder(`${name}/`), limit }));
    bench.ok('/etcdserverpb.KV/Txn', { success });
  };
  join('election', null);
  join('mutex', 1);
  join('semaphore', 3);
  const admission = rangeOp({ ...predecessorOf('semaphore/', 100), limit: 4 });
  bench.ok('/etcdserverpb.KV/Txn', { success: [putOp(b('semaphore/a'), b(''), 0xan), admission] });
  bench.ok('/v3lockpb.Lock/Lock', { name: b('service'), lease: 0xan });
  const { locks }: LocksResponse = bench.ok(LOCKS);
  expect(locks.map(({ name, maxHolders }) => `${decodeUtf8(name)} ${maxHolders}`)).toEqual([
    'election 1',
    'mutex 1',
    'plain-put 0',
    'semaphore 3',
    'service 1',
  ]);
});

test('lists a waiter that has lost its lease, because it blocks the queue forever, and omits data', () => {
  const bench = new SecuredBench();
  for (const key of ['jobs/config', 'jobs/694d8c1f2b3a4e05', 'jobs/694d8c1f2b3a4e05'])
    bench.ok('/etcdserverpb.KV/Put', { key: b(key) });
  grant(bench, 0xan, 'jobs/a');
  const { locks }: LocksResponse = bench.ok(LOCKS);
  expect(locks[0]?.places.map(({ lease }) => lease)).toEqual([0n, 0xan]);
});

test('finds leases by ID prefix and by key substring', () => {
  const bench = new SecuredBench();
  grant(bench, 0xa1n, 'x/1', 'y/1');
  grant(bench, 0xa2n, 'x/2');
  grant(bench, 0xb1n);
  expect(rows(bench.ok(LEASES))).toEqual(['a1: x/1, y/1 (2)', 'a2: x/2 (1)', 'b1:  (0)']);
  expect(rows(bench.ok(LEASES, { find: b('a') }))).toEqual(['a1: x/1, y/1 (2)', 'a2: x/2 (1)']);
  expect(rows(bench.ok(LEASES, { find: b('y/') }))).toEqual(['a1: y/1 (2)']);
  expect(rows(bench.ok(LEASES, { find: b('00000000000000a2') }))).toEqual(['a2: x/2 (1)']);
  expect(rows(bench.ok(LEASES, { find: b('0a2') }))).toEqual([]);
  expect(bench.ok(LEASES, { limit: 2 })).toMatchObject({ more: true, leaseCount: 3 });
  expect(bench.ok(LEASES, { limit: 3 })).toMatchObject({ more: false });
});

test('hides leases and locks whose keys the caller may not read', () => {
  const bench = new SecuredBench();
  grant(bench, 0xan, 'a/a');
  grant(bench, 0xbn, 'secret/b');
  bench.enable();
  expect(bench.ok(LEASES, {}, bench.loginAs('root')).leases).toHaveLength(2);
  for (const user of ['eve', 'ann']) {
    const { leases, hidesSome }: LeasesResponse = bench.ok(LEASES, {}, bench.loginAs(user));
    expect([user, leases.length, hidesSome]).toEqual([user, user === 'ann' ? 1 : 0, true]);
    const { locks, lockCount }: LocksResponse = bench.ok(LOCKS, {}, bench.loginAs(user));
    expect([locks.length, lockCount]).toEqual(user === 'ann' ? [1, 1] : [0, 0]);
  }
});

test('does not reveal through the search text whether a hidden key exists', () => {
  const bench = new SecuredBench();
  grant(bench, 0xan, 'a/a');
  grant(bench, 0xbn, 'secret/b');
  bench.enable();
  const ann = bench.loginAs('ann');
  for (const method of [LEASES, LOCKS]) {
    const hides = ['secret', 'secrex', 'a'].map((find) => {
      return bench.ok(method, { find: b(find) }, ann).hidesSome;
    });
    expect([method, ...hides]).toEqual([method, true, true, true]);
  }
});

test('counts the keys of a lease towards the limit per event-loop iteration', () => {
  const bench = new SecuredBench();
  const { leases } = bench.replica.machine;
  for (let id = 1n; id <= 20n; id++) {
    leases.grant(id, 60, 0);
    for (let i = 0; i < 1_000; i++) leases.move(`${id}/${i}`, 0n, id);
  }
  const call = bench.open(LEASES);
  call.events?.message(new Uint8Array());
  expect(bench.replica.tasks.run()).toBeGreaterThan(20);
  expect(call.ended?.code).toBe(0);
});

test('scans 100,000 leases over several event-loop iterations', () => {
  const bench = new SecuredBench();
  const { leases } = bench.replica.machine;
  for (let id = 1n; id <= 100_000n; id++) leases.grant(id, 60, 0);
  const call = bench.open(LOCKS);
  call.events?.message(new Uint8Array());
  expect(call.ended).toBeNull();
  bench.replica.tasks.run();
  expect(call.ended).toEqual({ code: 0, message: '' });
});
