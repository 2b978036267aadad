import { findingsOf, restartOf, survivalOf } from '@conclave/diagnostics';
import { ClientError } from '@conclave/sdk';
import { AlarmType, Member, ReportResponse, ResponseHeader, StatusResponse } from '@conclave/wire';
import { headlineOf } from './headline.js';
import { type Told, evidenceOf, sightOf } from './sight.js';

const NOW_MS = Date.parse('2026-06-01T12:00:00Z');

function reportOf(memberId: bigint): ReportResponse {
  return ReportResponse.create({
    header: ResponseHeader.create({ memberId, revision: 9 }),
    status: StatusResponse.create({ leader: 1n, version: '3.7.1' }),
    metrics: 'etcd_disk_backend_snapshot_duration_seconds_count 1\n',
    nowMs: NOW_MS,
  });
}

function sightWith(...answers: readonly Told[]): ReturnType<typeof sightOf> {
  const told = answers.map((answer, i) => {
    const [ID, name] = [BigInt(i + 1), `m${i + 1}`];
    const urls = { clientURLs: [`http://10.0.0.${i}:2379`], peerURLs: [`http://10.0.0.${i}:2380`] };
    return { member: Member.create({ ID, name, ...urls }), answer, receivedMs: NOW_MS };
  });
  const probes = { readFault: '', writeFault: null, authEnabled: true };
  return sightOf({ startedMs: NOW_MS, atMs: NOW_MS, told, ...probes });
}

const down = new ClientError(
  'failed-precondition',
  'conclave: member m3 is not connected (reported by m1)',
);
const older = new ClientError('unimplemented', 'unknown method Report');

test('of members that are well the checks of doctor have nothing to say', () => {
  const { cluster } = sightWith(reportOf(1n), reportOf(2n), reportOf(3n));
  expect(findingsOf(cluster)).toEqual([]);
  expect(survivalOf(cluster.members).spare).toBe(1);
});

test('a member that is down is told with the reason, without its name twice', () => {
  const { cluster, members } = sightWith(reportOf(1n), reportOf(2n), down);
  expect(findingsOf(cluster)[0]).toMatchObject({
    code: 'member-down',
    what: 'm3 is unreachable: not connected (reported by m1)',
  });
  expect(members[2]?.report).toBeNull();
  const evidence = { isFresh: true, isServing: true };
  expect(restartOf(cluster.members[0]!, cluster.members, evidence).may).toBe('no');
});

test('a member of an older release is there, and no more is said of it', () => {
  const { cluster, members, isBlind } = sightWith(reportOf(1n), reportOf(2n), older);
  expect([members[2]?.isOlder, isBlind]).toEqual([true, false]);
  expect(findingsOf(cluster)).toEqual([]);
  expect(survivalOf(cluster.members).there).toBe(3);
  expect(sightWith(older, older).isBlind).toBe(true);
});

test('alarms are those that the member with the newest state tells of', () => {
  const alarms = [{ memberID: 1n, alarm: AlarmType.NOSPACE }];
  const ahead = reportOf(2n);
  const status = StatusResponse.create({ leader: 1n, version: '3.7.1', raftAppliedIndex: 7 });
  const { cluster } = sightWith(reportOf(1n), { ...ahead, status, alarms });
  expect(cluster.alarms).toEqual(alarms);
  expect(sightWith(older).cluster.alarms).toBeNull();
});

test('evidence expires with the age of the poll, or as soon as a later request fails', () => {
  const sight = sightWith(reportOf(1n), reportOf(2n), reportOf(3n));
  expect(evidenceOf(sight, false, NOW_MS + 3_000)).toEqual({ isFresh: true, isServing: true });
  expect(evidenceOf(sight, true, NOW_MS).isFresh).toBe(false);
  const slowPoll = { ...sight, atMs: NOW_MS + 8_000 };
  expect(evidenceOf(slowPoll, false, slowPoll.atMs).isFresh).toBe(false);
  const failing = { ...sight, cluster: { ...sight.cluster, writeFault: 'timeout' } };
  expect(evidenceOf(failing, false, NOW_MS).isServing).toBe(false);
});

test('the headline is healthy only if the facts are fresh and writes are accepted', () => {
  const titleOf = (errors: string[], isFresh: boolean): string => {
    const status = StatusResponse.create({ leader: 1n, version: '3.7.1', errors });
    const { cluster } = sightWith(...[1n, 2n, 3n].map((id) => ({ ...reportOf(id), status })));
    return headlineOf(cluster.members, findingsOf(cluster), isFresh).title;
  };
  expect(titleOf([], true)).toBe('Healthy. Tolerates 1 member failure.');
  expect(titleOf([], false)).toContain('out of date');
  const migrating = ['conclave: this cluster follows another one (conclavectl migrate)'];
  expect(titleOf(migrating, true)).toBe('Critical: the cluster rejects writes.');
  expect(titleOf(migrating, false)).toBe('Critical: the cluster rejects writes.');
});
