import { decodeUtf8 } from '@conclave/base';
import { FEATURE_SUPPORTED, Feature } from '@conclave/statemachine';
import { V2Request, V2Response, V2Service } from '@conclave/wire';
import { Bench, type TestCall } from './testing/bench.js';
import { SecuredBench } from './testing/secured-bench.js';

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

/** What a wait was told: its index, and of each answer behind the event or error. */
function told(call: TestCall): string[] {
  return call.decoded(V2Response).map(({ etcdIndex, event, error }) => {
    if (error !== null) return `${error.code} ${error.cause} [${error.index}]`;
    if (event.length === 0) return `at ${etcdIndex}`;
    const { node } = JSON.parse(decodeUtf8(event)) as { node: { key: string } };
    return `${etcdIndex} ${node.key}`;
  });
}

test('a new cluster of one stands where an etcd of one does, and a write says where the log is', () => {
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

test('a fault of the request is an answer with the index of the moment', () => {
  const bench = newBench();
  const { error } = bench.ok(DO, { method: 'DELETE', path: '/none' });
  expect(error).toEqual({ code: 100, cause: '/none', index: 3 });
  expect(bench.ok(DO, { method: 'GET', path: '/none' }).error).toEqual(error);
  expect(bench.refused(DO, { method: 'SYNC', time: 2n ** 62n })).toBe(
    '2 etcdserver: unknown method',
  );
});

test('a time to live is counted by the clock of the member, not by that of the caller', () => {
  const bench = newBench();
  bench.replica.clock.nowMs = 1_800_000_000_000;
  const theirs = 1_900_000_000n * S;
  const { event } = put(bench, '/k', { time: theirs, expiration: theirs + 30n * S });
  expect(JSON.parse(decodeUtf8(event))).toMatchObject({
    node: { ttl: 30, expiration: '2027-01-15T08:00:30Z' },
  });
});

test('a read looks at this member, or at the newest state if it is to', () => {
  const bench = newBench();
  bench.ok(DO, { method: 'GET', path: '/' });
  expect(bench.replica.reads).toBe(0);
  bench.ok(DO, { method: 'GET', path: '/', quorum: true });
  expect(bench.replica.reads).toBe(1);
  bench.replica.failure = 'timeout';
  expect(bench.refused(DO, { method: 'GET', path: '/', quorum: true })).toContain('timed out');
});

test('without room nothing is added, and keys can be deleted', () => {
  const bench = newBench();
  put(bench, '/k');
  bench.size.inUse = 2 ** 40;
  const refusal = '8 etcdserver: mvcc: database space exceeded';
  expect(bench.refused(DO, { method: 'PUT', path: '/k' })).toBe(refusal);
  expect(bench.ok(DO, { method: 'DELETE', path: '/k' }).error).toBeNull();
  // The alarm holds where another member has the room.
  bench.size.inUse = 0;
  expect(bench.refused(DO, { method: 'POST', path: '/k' })).toBe(refusal);
});

test('who asks a cluster that was just founded waits until every member knows the v2 keys', () => {
  const bench = new Bench();
  const call = bench.ask(DO, { method: 'GET', path: '/' });
  const wait = bench.ask(WAIT, { path: '/' });
  expect([call.ended, told(wait)]).toEqual([null, []]);
  bench.replica.raiseFeature(FEATURE_SUPPORTED);
  bench.replica.advance(100);
  expect([call.ended?.code, told(wait)]).toEqual([0, ['at 3']]);
});

test('beside a member of an older build nobody waits for them', () => {
  const bench = new Bench();
  bench.replica.raiseFeature(Feature.AUTH);
  const refusal = '12 conclave: this request is not supported by every member of the cluster';
  expect(bench.refused(DO, { method: 'GET', path: '/' })).toBe(refusal);
  expect(bench.refused(WAIT, { path: '/' })).toBe(refusal);
});

describe('a wait', () => {
  test('tells its index at once, then one event, and ends', () => {
    const bench = newBench();
    const call = bench.ask(WAIT, { path: '/a', recursive: true });
    expect(told(call)).toEqual(['at 3']);
    put(bench, '/b');
    put(bench, '/a/1');
    put(bench, '/a/2');
    expect(told(call)).toEqual(['at 3', '5 /a/1']);
    expect(call.ended?.code).toBe(0);
    expect(bench.replica.machine.v2.waits.size).toBe(0);
  });

  test('from the past has the first event at once; a stream all of them, and goes on', () => {
    const bench = newBench();
    for (const path of ['/a', '/b', '/a']) put(bench, path);
    expect(told(bench.ask(WAIT, { path: '/a', since: 5 }))).toEqual(['at 6', '6 /a']);
    const stream = bench.ask(WAIT, { path: '/a', since: 1, stream: true });
    put(bench, '/a');
    expect(told(stream)).toEqual(['at 6', '4 /a', '6 /a', '7 /a']);
    expect(stream.ended).toBeNull();
    stream.events?.cancelled();
    expect(bench.replica.machine.v2.waits.size).toBe(0);
  });

  test('whose client goes away before any event leaves nothing behind', () => {
    const bench = newBench();
    const call = bench.ask(WAIT, { path: '/a' });
    expect(bench.replica.machine.v2.waits.size).toBe(1);
    call.events?.cancelled();
    expect(bench.replica.machine.v2.waits.size).toBe(0);
  });

  test('from before the history is refused, with the index of now', () => {
    const bench = newBench();
    for (let i = 0; i < 1_000; i++) put(bench, '/a');
    expect(told(bench.ask(WAIT, { path: '/a', since: 3 }))).toEqual([
      '401 the requested history has been cleared [4/3] [1003]',
    ]);
  });

  test('of a slow client queues nothing: it gets what it missed, or is told that it is gone', () => {
    const bench = newBench();
    const slow = bench.ask(WAIT, { path: '/a', stream: true });
    const slower = bench.ask(WAIT, { path: '/a', stream: true });
    for (const call of [slow, slower]) call.credit = 1;
    for (let i = 0; i < 3; i++) put(bench, '/a');
    expect(told(slow)).toEqual(['at 3', '4 /a']);
    slow.credit = 100;
    slow.events?.drained();
    expect(told(slow)).toEqual(['at 3', '4 /a', '5 /a', '6 /a']);
    for (let i = 0; i < 1_000; i++) put(bench, '/b');
    slower.events?.drained();
    expect(told(slower).at(-1)).toMatch(/^400 .* \[1006\]$/);
    expect(slower.ended?.code).toBe(0);
  });

  test('ends with the right to it, before it sees what was written later', () => {
    const bench = new SecuredBench();
    const call = bench.ask(WAIT, { path: '/a' });
    bench.enable();
    const root = bench.by('root');
    bench.ok(DO, { method: 'PUT', path: '/a' }, root);
    expect(told(call)).toEqual(['at 3']);
    expect(call.ended?.message).toBe('etcdserver: user name is empty');
  });
});

test('stats tell who leads since when, and count what was asked', () => {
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
