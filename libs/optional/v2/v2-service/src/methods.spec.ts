import { decodeUtf8 } from '@conclave/base';
import { fixedMemory } from '@conclave/memory';
import { FEATURE_SUPPORTED } from '@conclave/statemachine';
import { V2Request, V2Response, V2Service, EtcdError } from '@conclave/wire';
import { Bench, type TestCall } from '../../../../core/server/api/src/testing/bench.js';
import { SecuredBench } from '../../../../core/server/api/src/testing/secured-bench.js';
import { v2StoreOf } from './v2-keys.js';

const DO = V2Service.do.path;
const WAIT = V2Service.wait.path;
const S = 1_000_000_000n;

function newBench(): Bench {
  const bench = new Bench();
  bench.replica.raiseFeature(FEATURE_SUPPORTED);
  return bench;
}

function put(bench: Bench, path: string, fields: Partial<V2Request> = {}): V2Response {
  return bench.ok(DO, { method: 'PUT', path, ...fields });
}

/** Formats the responses of a watch: its start index, and then each event or error. */
function received(call: TestCall): string[] {
  return call.decoded(V2Response).map(({ etcdIndex, event, error }) => {
    if (error !== null) return `${error.code} ${error.cause} [${error.index}]`;
    if (event.length === 0) return `at ${etcdIndex}`;
    const { node } = JSON.parse(decodeUtf8(event)) as { node: { key: string } };
    return `${etcdIndex} ${node.key}`;
  });
}

test('starts at the same index as a single-member etcd, and returns the Raft index with a write', () => {
  const bench = newBench();
  expect(bench.ok(DO, { method: 'GET', path: '/' }).etcdIndex).toBe(3);
  const { etcdIndex, raftIndex, raftTerm, created, error } = put(bench, '/a');
  expect({ etcdIndex, raftIndex, raftTerm, created, error }).toEqual({
    etcdIndex: 4,
    raftIndex: bench.replica.commitIndex,
    raftTerm: bench.replica.term,
    created: true,
    error: null,
  });
  expect(bench.replica.machine.store.revision).toBe(1);
});

test('returns a store error as a response with the current index', () => {
  const bench = newBench();
  const { error } = bench.ok(DO, { method: 'DELETE', path: '/none' });
  expect(error).toEqual({ code: 100, cause: '/none', index: 3 });
  expect(bench.ok(DO, { method: 'GET', path: '/none' }).error).toEqual(error);
  expect(bench.status(DO, { method: 'SYNC', time: 2n ** 62n })).toBe(
    '2 etcdserver: unknown method',
  );
});

test('large events must fit into memory, and small writes and deletes always do', () => {
  const kB = (n: number) => ({ heapBytes: Infinity, totalBytes: n * 1_000 });
  const plan = { ...fixedMemory().plan(), state: kB(320), usable: kB(640) };
  const bench = new Bench({ memoryHost: { plan: () => plan, usedBytes: () => 0 } });
  bench.replica.raiseFeature(FEATURE_SUPPORTED);
  const status = (val: string, path = '/a') => bench.status(DO, { method: 'PUT', path, val });
  const large = 'v'.repeat(20_000);
  expect(status('<'.repeat(15_000))).toBe(`3 ${EtcdError.REQUEST_TOO_LARGE}`);
  const release = bench.api.ledger.setAside(600_000);
  expect(status(large)).toBe(`8 ${EtcdError.TOO_MANY_REQUESTS}`);
  release();
  expect([status(large), bench.api.ledger.setAsideBytes]).toEqual(['0 ', 0]);
  expect(status('', '/b')).toBe('0 ');
  expect(bench.ok(DO, { method: 'DELETE', path: '/a' }).error).toBeNull();
});

test('a large write that times out holds its memory until the member has caught up', () => {
  const bench = newBench();
  const { replica, api } = bench;
  const reads: ((error: 'timeout' | null) => void)[] = [];
  replica.linearizableRead = (_timeoutMs, done) => {
    reads.push(done);
    return () => undefined;
  };
  const request = { method: 'PUT', path: '/a', val: 'v'.repeat(20_000) };
  bench.ok(DO, request);
  expect({ held: api.ledger.setAsideBytes, reads }).toEqual({ held: 0, reads: [] });
  replica.failure = 'timeout';
  expect(bench.status(DO, request)).toContain('timed out');
  reads.pop()!('timeout');
  expect(api.ledger.setAsideBytes).toBeGreaterThan(0);
  reads.pop()!(null);
  expect(api.ledger.setAsideBytes).toBe(0);
});

test('the history of large events shrinks if memory is short, and raises no alarm', () => {
  const MIB = 2 ** 20;
  const retained = (totalBytes: number) => {
    const capacity = { heapBytes: Infinity, totalBytes };
    const plan = { ...fixedMemory(capacity).plan(), usable: capacity };
    const bench = new Bench({ memoryHost: { plan: () => plan, usedBytes: () => 0 } });
    bench.replica.raiseFeature(FEATURE_SUPPORTED);
    const { etcdIndex: since } = put(bench, '/a', { val: 'v'.repeat(MIB / 32) });
    for (let i = 0; i < 320; i++) {
      put(bench, '/a', { val: 'w'.repeat(MIB / 32) });
      bench.api.ledger.poll(i);
    }
    const { window } = v2StoreOf(bench.replica.machine);
    const first = window.find({ path: '/a', isRecursive: false, since, isResumed: false });
    expect(bench.replica.machine.alarms).toEqual([]);
    return { mib: Math.round(window.bytes / MIB), first };
  };
  expect(retained(12 * MIB)).toMatchObject({ mib: expect.closeTo(5, -0.5), first: { code: 401 } });
  expect(retained(4_096 * MIB)).toMatchObject({ mib: 20, first: { path: '/a' } });
});

test('measures a TTL with the clock of the member instead of the caller', () => {
  const bench = newBench();
  bench.replica.clock.nowMs = 1_800_000_000_000;
  const theirs = 1_900_000_000n * S;
  const { event } = put(bench, '/k', { time: theirs, expiration: theirs + 30n * S });
  expect(JSON.parse(decodeUtf8(event))).toMatchObject({
    node: { ttl: 30, expiration: '2027-01-15T08:00:30Z' },
  });
});

test('reads locally unless quorum is set', () => {
  const bench = newBench();
  bench.ok(DO, { method: 'GET', path: '/' });
  expect(bench.replica.reads).toBe(0);
  bench.ok(DO, { method: 'GET', path: '/', quorum: true });
  expect(bench.replica.reads).toBe(1);
  bench.replica.failure = 'timeout';
  expect(bench.status(DO, { method: 'GET', path: '/', quorum: true })).toContain('timed out');
});

test('rejects writes but allows deletes if the quota is exceeded', () => {
  const bench = newBench();
  put(bench, '/k');
  bench.size.inUse = 2 ** 40;
  const expected = '8 etcdserver: mvcc: database space exceeded';
  expect(bench.status(DO, { method: 'PUT', path: '/k' })).toBe(expected);
  expect(bench.ok(DO, { method: 'DELETE', path: '/k' }).error).toBeNull();
  // The alarm also applies on a member that is below its quota.
  bench.size.inUse = 0;
  expect(bench.status(DO, { method: 'POST', path: '/k' })).toBe(expected);
});

describe('a v2 watch', () => {
  test('sends its index immediately, then one event, and ends', () => {
    const bench = newBench();
    const call = bench.call(WAIT, { path: '/a', recursive: true });
    expect(received(call)).toEqual(['at 3']);
    put(bench, '/b');
    put(bench, '/a/1');
    put(bench, '/a/2');
    expect(received(call)).toEqual(['at 3', '5 /a/1']);
    expect(call.ended?.code).toBe(0);
    expect(v2StoreOf(bench.replica.machine).waits.size).toBe(0);
  });

  test('replays the first past event, or all of them for a stream', () => {
    const bench = newBench();
    for (const path of ['/a', '/b', '/a']) put(bench, path);
    expect(received(bench.call(WAIT, { path: '/a', since: 5 }))).toEqual(['at 6', '6 /a']);
    const stream = bench.call(WAIT, { path: '/a', since: 1, stream: true });
    put(bench, '/a');
    expect(received(stream)).toEqual(['at 6', '4 /a', '6 /a', '7 /a']);
    expect(stream.ended).toBeNull();
    stream.events?.cancelled();
    expect(v2StoreOf(bench.replica.machine).waits.size).toBe(0);
  });

  test('a stream receives the deletion of its key once', () => {
    const bench = newBench();
    put(bench, '/a');
    const stream = bench.call(WAIT, { path: '/a', stream: true });
    bench.ok(DO, { method: 'DELETE', path: '/a' });
    expect(received(stream)).toEqual(['at 4', '5 /a']);
  });

  test('is unregistered if the client cancels before any event', () => {
    const bench = newBench();
    const call = bench.call(WAIT, { path: '/a' });
    expect(v2StoreOf(bench.replica.machine).waits.size).toBe(1);
    call.events?.cancelled();
    expect(v2StoreOf(bench.replica.machine).waits.size).toBe(0);
  });

  test('fails with the current index if it starts before the retained window', () => {
    const bench = newBench();
    for (let i = 0; i < 1_000; i++) put(bench, '/a');
    expect(received(bench.call(WAIT, { path: '/a', since: 3 }))).toEqual([
      '401 the requested history has been cleared [4/3] [1003]',
    ]);
  });

  test('replays missed events to a slow client, or fails if they are no longer retained', () => {
    const bench = newBench();
    const slow = bench.call(WAIT, { path: '/a', stream: true });
    const slower = bench.call(WAIT, { path: '/a', stream: true });
    for (const call of [slow, slower]) call.credit = 1;
    for (let i = 0; i < 3; i++) put(bench, '/a');
    expect(received(slow)).toEqual(['at 3', '4 /a']);
    slow.credit = 100;
    slow.events?.drained();
    expect(received(slow)).toEqual(['at 3', '4 /a', '5 /a', '6 /a']);
    for (let i = 0; i < 1_000; i++) put(bench, '/b');
    slower.events?.drained();
    expect(received(slower).at(-1)).toMatch(/^400 .* \[1006\]$/);
    expect(slower.ended?.code).toBe(0);
  });

  test('ends without sending later events if the caller loses its permission', () => {
    const bench = new SecuredBench();
    const call = bench.call(WAIT, { path: '/a' });
    bench.enable();
    const root = bench.loginAs('root');
    bench.ok(DO, { method: 'PUT', path: '/a' }, root);
    expect(received(call)).toEqual(['at 3']);
    expect(call.ended?.message).toBe('etcdserver: user name is empty');
  });
});

test('reports the leader, its uptime and operation counts in the stats', () => {
  const bench = newBench();
  const stats = (name: string): unknown =>
    JSON.parse(String((bench.ok(V2Service.stats.path, { name }) as { json?: string }).json));
  put(bench, '/a');
  bench.ok(DO, { method: 'GET', path: '/none' });
  expect(stats('store')).toMatchObject({ setsSuccess: 1, getsSuccess: 0, getsFail: 1 });
  bench.replica.clock.nowMs += 3_723_500;
  expect(stats('self')).toMatchObject({ state: 'StateLeader', leaderInfo: { uptime: '1h2m3.5s' } });
  expect(stats('leader')).toMatchObject({ followers: {} });
});
