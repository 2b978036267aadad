import {
  CallerMetadata,
  type Channel,
  type ClientCallEvents,
  type Metadata,
  Status,
} from '@conclave/base';
import { AlarmAction, AlarmType, ReportRequest, ReportResponse } from '@conclave/wire';
import { Bench, type TestCall, requestBytes } from '../testing/bench.js';
import { MEMBER_ID } from '../testing/fake-replica.js';
import { SecuredBench } from '../testing/secured-bench.js';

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
    ...{
      metrics: '# HELP up\nup 1\ndown{a="b"} 2\n',
      vars: '{}',
      version: '0.1.0',
      startedMs: 5,
      nowMs: 9,
    },
    ...{ diskFreeBytes: 3, diskTotalBytes: 4, caller: '', callerIsAdmin: true },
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
    ...{ caller: '', certificateUser: 'root' },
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
