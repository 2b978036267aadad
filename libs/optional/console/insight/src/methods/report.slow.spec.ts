import {
  CallerMetadata,
  type Channel,
  type ClientCallEvents,
  EMPTY_METADATA,
  type Metadata,
  Status,
  encodeUtf8,
  toByteString,
} from '@conclave/base';
import {
  AlarmAction,
  AlarmType,
  Compare,
  PutRequest,
  ReportRequest,
  ReportResponse,
  type SlowCall,
  type SlowResponse,
} from '@conclave/wire';
import { collectGarbage } from '@conclave/testkit/garbage';
import {
  Bench,
  type TestCall,
  requestBytes,
} from '../../../../../core/server/api/src/testing/bench.js';
import { MEMBER_ID } from '../../../../../core/server/api/src/testing/fake-replica.js';
import { SecuredBench } from '../../../../../core/server/api/src/testing/secured-bench.js';

const REPORT = '/conclave.Insight/Report';
const TOP = '/conclave.Insight/Top';
const OTHER = 5n;

/** Another member, which records the calls that it receives. */
class OtherMember implements Channel {
  readonly calls: { metadata: Metadata; bodies: Uint8Array[]; events: ClientCallEvents }[] = [];
  cancelled = 0;

  open(_: string, metadata: Metadata, __: number | null, events: ClientCallEvents) {
    const bodies: Uint8Array[] = [];
    this.calls.push({ metadata, bodies, events });
    return {
      send: (bytes: Uint8Array) => bodies.push(bytes) > 0,
      halfClose: () => undefined,
      cancel: () => void this.cancelled++,
      pauseInput: () => undefined,
      resumeInput: () => undefined,
    };
  }
}

function reportOfOther(bench: Bench, metadata?: Metadata): TestCall {
  return bench.raw(REPORT, requestBytes(REPORT, { memberID: OTHER }), metadata);
}

function withOther<B extends Bench>(bench: B): B {
  bench.replica.addMember(OTHER, 'two');
  bench.replica.connectedMs.set(OTHER, 1);
  return bench;
}

test('reports the metrics, variables, disk space and connected members', () => {
  const bench = withOther(new Bench());
  bench.replica.addMember(6n, 'three');
  expect(bench.ok(REPORT)).toMatchObject({
    metrics: '# HELP up\nup 1\ndown{a="b"} 2\n',
    vars: '{}',
    version: '0.1.0',
    startedMs: 5,
    nowMs: 9,
    diskFreeBytes: 3,
    diskTotalBytes: 4,
    caller: '',
    callerIsAdmin: true,
    connected: [OTHER, MEMBER_ID],
    status: { leader: MEMBER_ID, isLearner: false },
  });
});

test('the load history is included only on request', () => {
  const bench = new Bench();
  expect(bench.ok(REPORT)).toMatchObject({ load: null });
  expect(bench.ok(REPORT, { loadSinceMs: 7 })).toMatchObject({ load: { startMs: 7 } });
});

test('a member reports the alarms that are raised, without writing to the log', () => {
  const bench = new Bench();
  const raised = { memberID: MEMBER_ID, alarm: AlarmType.NOSPACE };
  bench.ok('/etcdserverpb.Maintenance/Alarm', { action: AlarmAction.ACTIVATE, ...raised });
  const { appliedIndex } = bench.replica;
  expect((bench.ok(REPORT) as ReportResponse).alarms).toEqual([raised]);
  expect(bench.replica.appliedIndex).toBe(appliedIndex);
});

test('returns only the requested metrics', () => {
  const { metrics } = new Bench().ok(REPORT, { metrics: ['do', 'x'] });
  expect(metrics).toBe('down{a="b"} 2\n');
});

test('reports the caller and whether it is an administrator', () => {
  const bench = new SecuredBench().enable();
  expect(bench.ok(REPORT, {}, bench.loginAs('eve'))).toMatchObject({
    caller: 'eve',
    callerIsAdmin: false,
  });
  expect(bench.ok(REPORT, {}, bench.loginAs('root'))).toMatchObject({ callerIsAdmin: true });
});

test('reports the user of a certificate while authentication is disabled', () => {
  const metadata = new Map([[CallerMetadata.COMMON_NAME, 'root']]);
  expect(new Bench().ok(REPORT, {}, metadata)).toMatchObject({
    caller: '',
    certificateUser: 'root',
  });
});

test('forwards to another member with the identity of the caller and relays its response', () => {
  const bench = withOther(new SecuredBench().enable());
  const other = new OtherMember();
  const call = reportOfOther(bench, bench.loginAs('ann'));
  expect(other.calls).toHaveLength(0);
  bench.replica.others.set(OTHER, other);
  bench.replica.advance(50);
  const [forwarded] = other.calls;
  expect([...(forwarded?.metadata.values() ?? [])]).toContain('ann');
  expect(ReportRequest.decode(forwarded?.bodies[0] as Uint8Array).memberID).toBe(OTHER);
  forwarded?.events.message(ReportResponse.encode(ReportResponse.create({ version: '9' })));
  forwarded?.events.ended(Status.OK, '');
  expect(call.decoded(ReportResponse)).toMatchObject([{ version: '9' }]);
});

test('reports a disconnected member immediately, with a status that is not retried', () => {
  const bench = withOther(new Bench());
  bench.replica.connectedMs.delete(OTHER);
  expect(reportOfOther(bench).ended).toEqual({
    code: Status.FAILED_PRECONDITION,
    message: 'conclave: member two is not connected (reported by one)',
  });
});

test('reports within two seconds a member that disconnects or stalls during the request', () => {
  const bench = withOther(new Bench());
  const other = new OtherMember();
  bench.replica.others.set(OTHER, other);
  const lost = reportOfOther(bench);
  other.calls[0]?.events.ended(Status.UNAVAILABLE, 'the link was lost', 'lost');
  expect(lost.ended?.message).toBe(
    'conclave: member two disconnected during the request (reported by one)',
  );
  const still = reportOfOther(bench);
  bench.replica.advance(2_100);
  expect(still.ended).toEqual({
    code: Status.FAILED_PRECONDITION,
    message: 'conclave: member two did not respond within 2000 ms (reported by one)',
  });
  expect(other.cancelled).toBe(1);
});

test('reports an unknown member as not found', () => {
  expect(new Bench().status(REPORT, { memberID: 99n })).toBe('5 conclave: member 63 not found');
});

test('Top has defaults and limits', () => {
  const bench = new Bench();
  expect(bench.ok(TOP)).toEqual({ json: '{"depth":2,"limit":20}', countedMs: 0 });
  expect(bench.ok(TOP, { depth: 1, limit: 5 }).json).toBe('{"depth":1,"limit":5}');
  expect(bench.status(TOP, { depth: 9 })).toMatch(/^3 .*depth must be at most 8/);
  expect(bench.status(TOP, { limit: 1_001 })).toMatch(/^3 /);
});

test('rejects more than 100 metric names', () => {
  const metrics = Array.from({ length: 101 }, (_, i) => `m${i}`);
  expect(new Bench().status(REPORT, { metrics })).toBe(
    '3 conclave: too many metric names in request: 101 (limit 100)',
  );
});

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

  test('does not decode a transaction with 20,000 operations to find its key', () => {
    const bench = new Bench({ maxTxnOps: 20_000 });
    const compare = Array(20_000).fill(Compare.create({ key: k('x') }));
    slowly(bench, `${KV}/Txn`, { compare }, 30);
    expect(slowest(bench).map(({ method, key }) => [method, key.length])).toEqual([
      [`${KV}/Txn`, 0],
    ]);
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

const EVENTS = '/conclave.Insight/Events';
const GATEWAYS = '/conclave.Insight/Gateways';

test('any user may read the events, but only root may list the gateways', () => {
  const bench = new SecuredBench().enable();
  const [ann, root] = [bench.loginAs('ann'), bench.loginAs('root')];
  expect(bench.call(EVENTS, {}).ended?.code).not.toBe(Status.OK);
  expect(bench.call(EVENTS, {}, ann).ended?.code).toBe(Status.OK);
  expect(bench.call(GATEWAYS, {}, ann).ended?.code).toBe(Status.PERMISSION_DENIED);
  expect(bench.ok(GATEWAYS, {}, root)).toMatchObject({ gateways: [{ name: 'g1' }] });
});
