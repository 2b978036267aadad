import { MetricsText, assessRestart, diagnoseCluster, faultTolerance } from '@conclave/diagnostics';
import { ClientError } from '@conclave/sdk';
import {
  AlarmType,
  Member,
  ReportResponse,
  ResponseHeader,
  StatusErrorKind,
  StatusResponse,
} from '@conclave/wire';
import {
  METRICS_READ,
  type ReportResult,
  WriteProbe,
  buildSnapshot,
  parseKeyspaceUsage,
  restartEvidence,
} from './cluster-snapshot.js';
import { healthHeadline } from './health.js';

const NOW_MS = Date.parse('2026-06-01T12:00:00Z');

function reportOf(memberId: bigint): ReportResponse {
  return ReportResponse.create({
    header: ResponseHeader.create({ memberId, revision: 9 }),
    status: StatusResponse.create({ leader: 1n, version: '3.7.1' }),
    metrics: 'etcd_disk_backend_snapshot_duration_seconds_count 1\n',
    nowMs: NOW_MS,
  });
}

function snapshotWith(...responses: readonly ReportResult[]): ReturnType<typeof buildSnapshot> {
  const results = responses.map((response, i) => {
    const [ID, name] = [BigInt(i + 1), `m${i + 1}`];
    const urls = { clientURLs: [`http://10.0.0.${i}:2379`], peerURLs: [`http://10.0.0.${i}:2380`] };
    return { member: Member.create({ ID, name, ...urls }), response, receivedMs: NOW_MS };
  });
  const probes = { readFault: '', writeFault: null, authEnabled: true };
  return buildSnapshot({ startedMs: NOW_MS, atMs: NOW_MS, results, ...probes });
}

const down = new ClientError(
  'failed-precondition',
  'conclave: member m3 is not connected (reported by m1)',
);

test('healthy members produce no findings', () => {
  const { cluster } = snapshotWith(reportOf(1n), reportOf(2n), reportOf(3n));
  expect(diagnoseCluster(cluster)).toEqual([]);
  expect(faultTolerance(cluster.members).spare).toBe(1);
});

test('requests every metric that the checks read', () => {
  const all = jest.spyOn(MetricsText.prototype, 'all');
  diagnoseCluster(snapshotWith(reportOf(1n), reportOf(2n), down).cluster);
  const names = all.mock.calls.map(([name]) => name);
  all.mockRestore();
  expect(names).toContain('process_open_fds');
  expect(names.filter((name) => !METRICS_READ.some((one) => name.startsWith(one)))).toEqual([]);
});

test('reports why a member is down without repeating its name', () => {
  const { cluster, members } = snapshotWith(reportOf(1n), reportOf(2n), down);
  expect(diagnoseCluster(cluster)[0]).toMatchObject({
    code: 'member-down',
    what: 'm3 is unreachable: not connected (reported by m1)',
  });
  expect(members[2]?.report).toBeNull();
  const evidence = { isFresh: true, isServing: true };
  expect(assessRestart(cluster.members[0]!, cluster.members, evidence).may).toBe('no');
});

test('takes alarms from the member with the highest applied index', () => {
  const alarms = [{ memberID: 1n, alarm: AlarmType.NOSPACE }];
  const ahead = reportOf(2n);
  const status = StatusResponse.create({ leader: 1n, version: '3.7.1', raftAppliedIndex: 7 });
  const { cluster } = snapshotWith(reportOf(1n), { ...ahead, status, alarms });
  expect(cluster.alarms).toEqual(alarms);
  expect(snapshotWith(down).cluster.alarms).toBeNull();
});

test('evidence expires with the age of the poll, or as soon as a later request fails', () => {
  const snapshot = snapshotWith(reportOf(1n), reportOf(2n), reportOf(3n));
  expect(restartEvidence(snapshot, false, NOW_MS + 3_000)).toEqual({
    isFresh: true,
    isServing: true,
  });
  expect(restartEvidence(snapshot, true, NOW_MS).isFresh).toBe(false);
  const slowPoll = { ...snapshot, atMs: NOW_MS + 8_000 };
  expect(restartEvidence(slowPoll, false, slowPoll.atMs).isFresh).toBe(false);
  const failing = { ...snapshot, cluster: { ...snapshot.cluster, writeFault: 'timeout' } };
  expect(restartEvidence(failing, false, NOW_MS).isServing).toBe(false);
});

test('a poll from before the loss of the leader is not fresh, but one that shows the loss is', () => {
  const before = snapshotWith(reportOf(1n), reportOf(2n), reportOf(3n));
  const after = { ...before, cluster: { ...before.cluster, readFault: 'no leader' } };
  expect(restartEvidence(before, false, NOW_MS, true).isFresh).toBe(false);
  expect(restartEvidence(after, false, NOW_MS, true).isFresh).toBe(true);
});

test('the headline is healthy only if the facts are fresh and writes are accepted', () => {
  const titleOf = (errors: string[], isFresh: boolean): string => {
    const errorDetails = errors.map((_, index) => ({
      index,
      kind: StatusErrorKind.MIGRATING,
      peerID: 0n,
    }));
    const status = StatusResponse.create({ leader: 1n, version: '3.7.1', errors, errorDetails });
    const { cluster } = snapshotWith(...[1n, 2n, 3n].map((id) => ({ ...reportOf(id), status })));
    return healthHeadline(cluster.members, diagnoseCluster(cluster), isFresh).title;
  };
  expect(titleOf([], true)).toBe('Healthy. Tolerates 1 member failure.');
  expect(titleOf([], false)).toContain('out of date');
  const migrating = ['conclave: this cluster follows another one (conclavectl migrate)'];
  expect(titleOf(migrating, true)).toBe('Critical: the cluster rejects writes.');
  expect(titleOf(migrating, false)).toBe('Critical: the cluster rejects writes.');
});

test('the write path is tested only while proposals are pending, or until it works again', async () => {
  const probe = new WriteProbe();
  const poll = (pending: number, problem: string): Promise<string | null> => {
    const report = ReportResponse.create({ metrics: `etcd_server_proposals_pending ${pending}` });
    return probe.run([report], () => Promise.resolve(problem));
  };
  expect(await poll(0, '')).toBeNull();
  expect(await poll(3, 'timed out')).toBe('timed out');
  expect(await poll(0, 'timed out')).toBe('timed out');
  expect(await poll(0, '')).toBe('');
  expect(await poll(0, '')).toBeNull();
});

test('sorts prefixes by size, including their history', () => {
  const prefixes = [
    { prefix: 'many/', keys: 1_000, bytes: 10_000, historyBytes: 0 },
    { prefix: 'large/', keys: 10, bytes: 30_000, historyBytes: 0 },
    { prefix: 'changed/', keys: 10, bytes: 5_000, historyBytes: 50_000 },
  ].map(({ prefix, ...total }) => ({ prefix, ...total, bytesEstimate: total.bytes, total }));
  const usage = parseKeyspaceUsage(JSON.stringify({ keys: 1_020, prefixes }));
  expect(usage.prefixes.map(({ prefix }) => prefix)).toEqual(['changed/', 'large/', 'many/']);
  expect(usage).toMatchObject({ keys: 1_020, historyBytes: 50_000 });
});
