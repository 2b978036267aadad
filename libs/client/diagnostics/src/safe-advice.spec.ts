import { AlarmType, Member, StatusResponse } from '@conclave/wire';
import type { ClusterFacts, Diagnosis, Finding, MemberFacts } from './facts.js';
import { diagnoseCluster } from './findings.js';
import { hasVisibleLeader } from './member-state.js';
import { MetricsText } from './metrics-text.js';
import { otherFlagsText, startCommandLines } from './start-commands.js';
import { NOW_MS, clusterOf } from './testing/members.js';
import { plaintextPeerWarning } from './url-schemes.js';

function diagnose(members: readonly MemberFacts[], more: Partial<ClusterFacts> = {}) {
  const voters = members.filter(({ member }) => !member.isLearner);
  const fault =
    2 * voters.filter(({ url }) => url !== null).length > voters.length ? '' : 'timeout';
  const probes = { silent: [], readFault: fault, writeFault: fault, alarms: [], authEnabled: true };
  const unknown = { leases: null, quotas: [], prefixes: null, backup: null };
  const rest = { showedCertificate: true, nowMs: NOW_MS };
  return diagnoseCluster({ members, ...probes, ...unknown, ...rest, ...more });
}

function withUrls(one: MemberFacts, change: (url: string) => string): MemberFacts {
  const { peerURLs, clientURLs } = one.member;
  const urls = { peerURLs: peerURLs.map(change), clientURLs: clientURLs.map(change) };
  return { ...one, member: { ...one.member, ...urls } };
}

const secure = (one: MemberFacts) => withUrls(one, (url) => url.replace('http:', 'https:'));
const cureOf = (findings: readonly Diagnosis[], wanted: Finding['code']) =>
  findings.find(({ code }) => code === wanted)?.cure;
const corrupt = (...ids: bigint[]) =>
  ids.map((memberID) => ({ memberID, alarm: AlarmType.CORRUPT }));

/** Every cluster of one to five members in which the first one responds. */
const SHAPES = [0, 1, 2, 3].reduce(
  (all) => [...new Set([...all, ...all.flatMap((shape) => [...'oxl'].map((one) => shape + one))])],
  ['o'],
);

test('no advice for a cluster with TLS contains an http URL', () => {
  const cures = SHAPES.flatMap((shape) => {
    const [first, ...rest] = clusterOf(shape).map(secure) as [MemberFacts];
    const local = withUrls(first, (url) => url.replace('10.0.0.1', 'localhost'));
    return diagnose([local, ...rest], { alarms: corrupt(1n) }).map(({ cure }) => cure);
  });
  expect(cures.filter((cure) => cure.includes('https://')).length).toBeGreaterThan(100);
  expect(cures.filter((cure) => cure.includes('http://'))).toEqual([]);
});

test('a corrupt voter is replaced only if the other voters form a quorum', () => {
  for (const shape of SHAPES) {
    const voters = shape.replaceAll('l', '');
    const others = voters.slice(1).replaceAll('x', '').length;
    const cure = cureOf(diagnose(clusterOf(shape), { alarms: corrupt(1n) }), 'corrupt');
    expect([shape, cure?.includes('recover rejoin')]).toEqual([shape, 2 * others > voters.length]);
  }
});

test.each([
  ['a corrupt majority', corrupt(1n, 2n)],
  ['an alarm that names no member', corrupt(0n, 9n)],
  ['a full, corrupt cluster', [...corrupt(0n), { memberID: 1n, alarm: AlarmType.NOSPACE }]],
])('no command is advised for %s', (_name, alarms) => {
  const findings = diagnose(clusterOf('ooo'), { alarms });
  expect(findings).toMatchObject(alarms.map(() => ({ isBlocked: true })));
  expect(findings.map(({ cure }) => cure).join()).not.toContain('conclavectl');
});

test('a peer URL mismatch has a remedy if it keeps the second voter from joining', () => {
  const [first, second] = clusterOf('ox') as [MemberFacts, MemberFacts];
  const metrics = new MetricsText('conclave_server_peer_url_mismatch{configured_urls="OLD"} 1');
  const moved = { ...first, metrics };
  expect(cureOf(diagnose([moved]), 'one-member')).toContain('peer URL mismatch');
  const findings = diagnose([moved, { ...second, member: { ...second.member, name: '' } }]);
  expect(cureOf(findings, 'not-started')).toContain('peer URL mismatch');
  expect(cureOf(findings, 'peer-url-mismatch')).toMatch(/^restart the member at/);
  expect(cureOf(diagnose([moved, second]), 'peer-url-mismatch')).toMatch(/^restore the quorum/);
});

test('reports a member without TLS among members with TLS', () => {
  const [plain, ...others] = clusterOf('ooo') as [MemberFacts];
  const members = [plain, ...others.map(secure)];
  expect(diagnose(members)).toMatchObject([
    { code: 'mixed-tls', cure: expect.stringContaining('1 --peer-urls https://10.0.0.1:2380;') },
    { code: 'mixed-tls', what: expect.stringContaining('client URL') },
  ]);
  const listed = members.map(({ member }) => member);
  expect(plaintextPeerWarning(['http://new:2380'], listed)).toContain('does not use TLS');
  expect(plaintextPeerWarning(['https://new:2380'], listed)).toBeNull();
  expect(plaintextPeerWarning(['http://new:2380'], [plain.member])).toBeNull();
  expect(otherFlagsText(listed)).toContain('TLS');
});

test.each([
  ['ooo', /^restart the member/],
  ['oox', /^restarting a running member would lose the quorum/],
  ['oxx', /^restore the quorum first/],
])('advice to restart a member of %s matches %s', (shape, expected) => {
  const [first, ...rest] = clusterOf(shape) as [MemberFacts];
  const findings = diagnose([{ ...first, faults: ['refused'] }, ...rest]);
  expect(cureOf(findings, 'dead-url')).toMatch(expected);
});

test('without a quorum, an added voter that has not started should be started', () => {
  const [first, added] = clusterOf('ox') as [MemberFacts, MemberFacts];
  const findings = diagnose([first, { ...added, member: { ...added.member, name: '' } }]);
  expect(cureOf(findings, 'not-started')).toMatch(/^start the member with [^,]*$/);
});

test('advice does not turn a permanent learner into a voter', () => {
  const members = clusterOf('oool');
  expect(cureOf(diagnose(members), 'learner')).toMatch(/^if it is meant to vote/);
  const down = { ...(members[3] as MemberFacts), url: null, status: null };
  expect(cureOf(diagnose(members.with(3, down)), 'member-down')).toMatch(/member remove 4$/);
});

test('the lag of a member is known only if its leader has responded', () => {
  const [leader, follower] = clusterOf('oo') as [MemberFacts, MemberFacts];
  const lone = { ...follower, status: StatusResponse.create({ leader: 0n }) };
  expect(hasVisibleLeader(follower, [leader, follower])).toBe(true);
  expect(hasVisibleLeader(follower, [{ ...leader, status: null }, follower])).toBe(false);
  expect(hasVisibleLeader(lone, [lone])).toBe(false);
});

test('a start command does not listen on a host name', () => {
  const added = Member.create({ peerURLs: ['https://n4.example:2380'] });
  const options = { name: 'n4', dataDirectory: 'd', clientURLs: 'https://[::1]:2379' };
  expect(startCommandLines(options, added, [added]).join()).toMatch(
    /--listen-peer-urls https:\/\/LISTEN_IP:2380 .*--listen-client-urls '?https:\/\/\[::1\]:2379/,
  );
});

test('no restore is advised while the members have different data', () => {
  const metrics = new MetricsText('conclave_server_restore_skipped 1');
  const members = clusterOf('ooo').map((one) => ({ ...one, metrics }));
  expect(cureOf(diagnose(members), 'restore-skipped')).toContain('recover restore');
  expect(cureOf(diagnose(members, { alarms: corrupt(0n) }), 'restore-skipped')).toMatch(/^resolve/);
});

test('a closed client port is not a dead URL while its member has no leader', () => {
  const [first, ...rest] = clusterOf('oxx') as [MemberFacts];
  const hasDeadUrl = (
    leader: bigint,
    clientURLs = first.member.clientURLs,
    metrics: MemberFacts['metrics'] = null,
  ): boolean => {
    const status = StatusResponse.create({ ...first.status, leader });
    const one = {
      ...first,
      member: { ...first.member, clientURLs },
      status,
      metrics,
      faults: ['refused'],
    };
    return diagnose([one, ...rest]).some(({ code }) => code === 'dead-url');
  };
  expect(hasDeadUrl(0n)).toBe(false);
  expect(hasDeadUrl(1n)).toBe(true);
  expect(hasDeadUrl(0n, undefined, first.metrics)).toBe(true);
  expect(hasDeadUrl(0n, [...first.member.clientURLs, 'http://old:2379'])).toBe(true);
});
