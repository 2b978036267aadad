import { collectGarbage } from '@conclave/testkit/garbage';
import { EMPTY_METADATA, encodeUtf8, toByteString } from '@conclave/base';
import { Compare, PutRequest, type SlowCall, type SlowResponse } from '@conclave/wire';
import { Bench, requestBytes, type TestCall } from '../testing/bench.js';
import { SecuredBench } from '../testing/secured-bench.js';

const KV = '/etcdserverpb.KV';
const k = encodeUtf8;
const MINUTE = 60_000;

/** Makes a call that takes `tookMs`. */
function slowly(bench: Bench, method: string, fields: object, tookMs: number): TestCall {
  const call = bench.open(method);
  call.events?.message(requestBytes(method, fields));
  bench.replica.clock.run(tookMs);
  bench.replica.tasks.run();
  return call;
}

function slowest(bench: Bench, fields: object = {}): readonly SlowCall[] {
  return (bench.ok('/conclave.Insight/Slow', fields) as SlowResponse).calls;
}

describe('Insight.Slow', () => {
  test('reports the client, request and result of the slowest calls', () => {
    const bench = new Bench();
    bench.replica.clock.run(500);
    const startMs = bench.replica.clock.wallMs();
    slowly(bench, `${KV}/Put`, { key: k('app/x'), value: k('12345') }, 30);
    slowly(bench, `${KV}/Range`, { key: k('app/'), rangeEnd: k('app0') }, 70);
    const requestPut = PutRequest.create({ key: k('changed') });
    const success = [{ request: { $case: 'requestPut', requestPut } }];
    const compare = [Compare.create({ key: k('guarded') })];
    slowly(bench, `${KV}/Txn`, { compare, success }, 50);
    const calls = slowest(bench);
    expect(calls.map(({ key, tookUs }) => [toByteString(key), tookUs])).toEqual([
      ['app/', 70_000],
      ['guarded', 50_000],
      ['app/x', 30_000],
    ]);
    expect(calls[2]).toMatchObject({
      timeMs: startMs,
      method: `${KV}/Put`,
      address: 'test',
      user: '',
      code: 0,
      stalledUs: 0,
    });
    expect(calls[2]?.requestBytes).toBeGreaterThan(10);
    expect(calls[2]?.answerBytes).toBeGreaterThan(5);
    expect(toByteString(calls[0]?.rangeEnd ?? k(''))).toBe('app0');
  });

  test('retains a slow write despite slower reads, and for more than an hour', () => {
    const bench = new Bench();
    slowly(bench, `${KV}/Put`, { key: k('mine') }, 40);
    for (let i = 0; i < 100; i++) slowly(bench, `${KV}/Range`, { key: k('theirs') }, 100 + i);
    for (let i = 0; i < 70; i++) {
      bench.replica.clock.run(MINUTE);
      slowly(bench, `${KV}/Put`, { key: k('later') }, 5);
    }
    const calls = slowest(bench);
    expect(calls.filter(({ key }) => toByteString(key) === 'mine')).toHaveLength(1);
    expect(calls.filter(({ key }) => toByteString(key) === 'theirs')).toHaveLength(20);
    bench.replica.clock.run(25 * 60 * MINUTE);
    expect(slowest(bench)).toEqual([]);
  });

  test('does not let slow key reads displace other slow calls', () => {
    const bench = new Bench();
    for (let i = 0; i < 30; i++) slowly(bench, `${KV}/Range`, { key: k('x') }, 100 + i);
    slowly(bench, '/etcdserverpb.Lease/LeaseLeases', {}, 50);
    expect(slowest(bench).filter(({ method }) => method.endsWith('LeaseLeases'))).toHaveLength(1);
  });

  test('excludes monitoring calls', () => {
    const bench = new Bench();
    slowly(bench, '/etcdserverpb.Cluster/MemberList', { linearizable: true }, 50);
    expect(slowest(bench)).toEqual([]);
  });

  test('retains only the slowest calls of each minute', () => {
    const bench = new Bench();
    for (let i = 1; i <= 300; i++) slowly(bench, `${KV}/Put`, { key: k('x') }, 2 + ((i * 7) % 300));
    const took = slowest(bench).map(({ tookUs }) => tookUs / 1_000);
    expect(took).toEqual(Array.from({ length: 20 }, (_, i) => 301 - i));
  });

  test('filters by time and limits the number of calls', () => {
    const bench = new Bench();
    slowly(bench, `${KV}/Put`, { key: k('early') }, 90);
    bench.replica.clock.run(1_000);
    const minTimeMs = bench.replica.clock.wallMs();
    for (const ms of [20, 30]) slowly(bench, `${KV}/Put`, { key: k('late') }, ms);
    expect(slowest(bench, { minTimeMs }).map(({ tookUs }) => tookUs)).toEqual([30_000, 20_000]);
    expect(slowest(bench, { maxTimeMs: minTimeMs - 1 })).toHaveLength(1);
    expect(slowest(bench, { limit: 2 })).toHaveLength(2);
  });

  test('records the username of a slow login', () => {
    const bench = new SecuredBench().enable();
    slowly(bench, '/etcdserverpb.Auth/Authenticate', { name: 'ann', password: 'ann' }, 90);
    const response = bench.ok('/conclave.Insight/Slow', {}, bench.loginAs('root')) as SlowResponse;
    expect(response.calls[0]).toMatchObject({ user: 'ann', tookUs: 90_000 });
  });

  test('does not retain the long names of failed logins', async () => {
    const bench = new SecuredBench().enable();
    await collectGarbage();
    const before = process.memoryUsage();
    for (let i = 0; i < 20; i++) {
      const name = String(i).padEnd(1_000_000, 'x');
      slowly(bench, '/etcdserverpb.Auth/Authenticate', { name, password: 'x' }, 90);
    }
    await collectGarbage();
    expect(process.memoryUsage().heapUsed - before.heapUsed).toBeLessThan(10_000_000);
    const response = bench.ok('/conclave.Insight/Slow', {}, bench.loginAs('root')) as SlowResponse;
    expect(response.calls[0]?.user).toHaveLength(256);
  });

  test('records whether an abandoned call was cancelled or exceeded its deadline', () => {
    const bench = new Bench();
    const give = (timeoutMs: number | null): void => {
      bench.replica.stuck = true;
      const call = bench.open(`${KV}/Put`, EMPTY_METADATA, timeoutMs);
      call.events?.message(requestBytes(`${KV}/Put`, { key: k('x') }));
      bench.replica.clock.run(2_000);
      call.events?.cancelled();
      bench.replica.stuck = false;
    };
    give(null);
    give(2_001);
    expect(slowest(bench).map(({ code }) => code)).toEqual([1, 4]);
    expect(slowest(bench)[0]?.phases).toEqual([{ name: 'propose', fromUs: 0, tookUs: 2_000_000 }]);
  });

  test('excludes lock waits and calls without a request', () => {
    const bench = new Bench();
    bench.ok('/etcdserverpb.Lease/LeaseGrant', { ID: 7n, TTL: 600 });
    slowly(bench, '/v3lockpb.Lock/Lock', { name: k('l'), lease: 7n }, 5_000);
    const silent = bench.open(`${KV}/Put`);
    bench.replica.clock.run(5_000);
    silent.events?.cancelled();
    expect(slowest(bench)).toEqual([]);
  });
});
