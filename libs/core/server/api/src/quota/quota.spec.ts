import { encodeUtf8, fromByteString } from '@conclave/base';
import { Feature } from '@conclave/statemachine';
import { PutRequest, QuotaPriority, type QuotaSetRequest } from '@conclave/wire';
import { type AnyResponse, Bench, requestBytes } from '../testing/bench.js';
import { SecuredBench } from '../testing/secured-bench.js';

const SET = '/conclave.Quota/Set';
const PUT = '/etcdserverpb.KV/Put';
const LOCK = '/v3lockpb.Lock/Lock';
const GRANT = '/etcdserverpb.Lease/LeaseGrant';
const OK = '0 ';
const RATE_LIMITED =
  '8 conclave: write rate limit exceeded for prefix "a/": the limit is 2 per second; retry later';

class QuotaBench extends Bench {
  constructor() {
    super({ quotaBytes: 100_000 });
    this.replica.raiseFeature(Feature.ISOLATION);
  }

  set(prefix: string, fields: Partial<QuotaSetRequest>): void {
    this.ok(SET, { ...fields, prefix: fromByteString(prefix) });
  }

  put(key: string, value = 'v'): string {
    return this.status(PUT, { key: fromByteString(key), value: encodeUtf8(value) });
  }

  putInTxn(...keys: string[]): string {
    const success = keys.map((key) => ({
      request: { $case: 'requestPut', requestPut: PutRequest.create({ key: encodeUtf8(key) }) },
    }));
    return this.status('/etcdserverpb.KV/Txn', { success });
  }

  delete(key: string): string {
    return this.status('/etcdserverpb.KV/DeleteRange', { key: encodeUtf8(key) });
  }

  list(): AnyResponse {
    return this.ok('/conclave.Quota/List');
  }
}

test('invalid requests are rejected', () => {
  const bench = new QuotaBench();
  const prefix = encodeUtf8('a');
  expect(bench.status(SET, {})).toMatch(/^3 /);
  expect(bench.status(SET, { prefix, priority: 4 })).toMatch(/^3 /);
  expect(bench.status('/conclave.Quota/Remove', { prefix })).toMatch(/^5 /);
});

describe('a full prefix', () => {
  test('reports the escaped prefix, the limit and the usage, and raises no alarm', () => {
    const bench = new QuotaBench();
    bench.set('\x1b\xff', { maxBytes: 5 });
    expect([bench.put('\x1b\xff1'), bench.put('\x1b\xff1', 'w')]).toEqual([OK, OK]);
    expect(bench.put('\x1b\xff2')).toBe(
      '9 conclave: quota exceeded for prefix "\\x1b\\xff": 4 of 5 bytes used, and this write needs 4 more; delete keys or raise the quota',
    );
    expect(bench.replica.machine.alarms).toEqual([]);
    const usage = { usedBytes: 4, usedKeys: 1, historyBytes: 14, writes: 2, writtenBytes: 8 };
    expect(bench.list().quotas).toMatchObject([{ ...usage, recentRejections: ['bytes'] }]);
    bench.replica.advance(61_000);
    expect(bench.list().quotas[0].recentRejections).toEqual([]);
  });

  test('rejects a lock with the same status', () => {
    const bench = new QuotaBench();
    bench.set('a/', { maxKeys: 1 });
    bench.put('a/x');
    expect(bench.status(LOCK, { name: encodeUtf8('a') })).toMatch(/^9 .*1 of 1 keys used/);
  });
});

describe('the write rate', () => {
  test('limits requests that put under the prefix, and nothing else', () => {
    const bench = new QuotaBench();
    bench.set('a/', { writesPerSecond: 2 });
    bench.set('a/b/', { writesPerSecond: 100 });
    expect([bench.putInTxn('a/1', 'a/2', 'a/3'), bench.put('a/b/1')]).toEqual([OK, OK]);
    expect([bench.put('a/b/1'), bench.putInTxn('b', 'a/1')]).toEqual([RATE_LIMITED, RATE_LIMITED]);
    expect(bench.status(LOCK, { name: encodeUtf8('a/l') })).toBe(RATE_LIMITED);
    expect([bench.put('b'), bench.delete('a/1')]).toEqual([OK, OK]);
    bench.replica.advance(500);
    expect([bench.put('a/1'), bench.put('a/1')]).toEqual([OK, RATE_LIMITED]);
  });

  test('bounds a burst of concurrent writes', () => {
    const bench = new QuotaBench();
    bench.set('a/', { writesPerSecond: 2 });
    const calls = Array.from({ length: 5 }, () => bench.open(PUT));
    for (const call of calls) call.events?.message(requestBytes(PUT, { key: encodeUtf8('a/1') }));
    bench.replica.tasks.run();
    expect(calls.map((call) => call.ended?.code)).toEqual([0, 0, 8, 8, 8]);
  });

  test('is not consumed by a client that waits for a lock', () => {
    const bench = new QuotaBench();
    bench.set('a/', { writesPerSecond: 2 });
    const lock = (ID: bigint): string =>
      bench.status(LOCK, { name: encodeUtf8('a'), lease: bench.ok(GRANT, { ID, TTL: 60 }).ID });
    expect([lock(1n), lock(2n)]).toEqual([OK, 'no response']);
    bench.replica.advance(1_000);
    expect([bench.put('a/1'), bench.put('a/1')]).toEqual([OK, OK]);
  });

  test('is neither consumed by nor revealed to a user without permission', () => {
    const bench = new SecuredBench();
    const key = encodeUtf8('a/');
    bench.ok(SET, { prefix: key, writesPerSecond: 1 });
    const [eve, ann] = [bench.enable().loginAs('eve'), bench.loginAs('ann')];
    const calls = [eve, ann, eve].map((user) => bench.open(PUT, user));
    for (const call of calls) call.events?.message(requestBytes(PUT, { key }));
    bench.replica.tasks.run();
    expect(calls.map((call) => call.ended?.code)).toEqual([7, 0, 7]);
  });
});

describe('the reserve of the backend quota', () => {
  test('stops low and then normal priority, without an alarm', () => {
    const bench = new QuotaBench();
    bench.set('low/', { priority: QuotaPriority.LOW });
    bench.set('high/', { priority: QuotaPriority.HIGH });
    const accepted = (inUse: number): string[] => {
      bench.size.inUse = inUse;
      return ['low/', 'normal/', 'high/'].filter((key) => bench.put(key) === OK);
    };
    expect(accepted(79_999)).toEqual(['low/', 'normal/', 'high/']);
    expect(accepted(80_000)).toEqual(['normal/', 'high/']);
    expect(bench.put('normal/', 'x'.repeat(20_000))).toMatch(/reserved/);
    expect(accepted(90_000)).toEqual(['high/']);
    expect(bench.putInTxn('high/', 'normal/')).toBe(
      '8 conclave: the remaining database space is reserved for higher-priority prefixes: 90000 of 100000 bytes used; compact the history or delete keys',
    );
    expect(bench.status('/conclave.V2/Do', { method: 'PUT', path: '/a' })).toMatch(/reserved/);
    expect(bench.list()).toMatchObject({
      lowPriorityDbSizeLimit: 80_000,
      normalPriorityDbSizeLimit: 90_000,
    });
    expect(bench.replica.machine.alarms).toEqual([]);
  });

  test('allows the requests that free space or keep leases alive', () => {
    const bench = new QuotaBench();
    bench.set('high/', { priority: QuotaPriority.HIGH });
    bench.put('a');
    bench.size.inUse = 95_000;
    expect([bench.delete('a'), bench.putInTxn('compact_rev_key')]).toEqual([OK, OK]);
    bench.ok('/etcdserverpb.KV/Compact', { revision: 3 });
    bench.ok(GRANT, { TTL: 60 });
  });

  test('does not exist without a priority', () => {
    const bench = new QuotaBench();
    bench.set('a', { maxKeys: 5 });
    bench.size.inUse = 99_000;
    expect(bench.put('a')).toBe(OK);
  });
});
