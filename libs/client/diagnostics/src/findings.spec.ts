import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  AlarmType,
  MIGRATED_ALARM_ID,
  HashKVResponse,
  StatusErrorKind,
  type StatusResponse,
} from '@conclave/wire';
import {
  CODES,
  type ClusterFacts,
  type Diagnosis,
  type Finding,
  type MemberFacts,
} from './facts.js';
import { describeInterruptions, describeWriteOutage, diagnoseCluster } from './findings.js';
import { MetricsText } from './metrics-text.js';
import {
  DAY_MS,
  type MemberOverrides,
  NOW_MS,
  clusterOf,
  errorOf,
  memberOf,
} from './testing/members.js';

function diagnose(
  members: readonly MemberFacts[],
  more: Partial<ClusterFacts> = {},
): readonly Diagnosis[] {
  const fine = {
    silent: [],
    readFault: '',
    writeFault: '',
    alarms: [],
    authEnabled: true,
    leases: 0,
    quotas: [],
  };
  const rest = { prefixes: null, backup: null, showedCertificate: false, nowMs: NOW_MS };
  return diagnoseCluster({ members, ...fine, ...rest, ...more });
}

const codesOf = (findings: readonly Finding[]): readonly string[] =>
  findings.map(({ code }) => code);
const three = (last: MemberOverrides = {}): readonly MemberFacts[] => [
  memberOf(1),
  memberOf(2),
  memberOf(3, last),
];

test('reports nothing for three healthy members', () => {
  expect(diagnose(three())).toEqual([]);
});

test.each<[string, MemberOverrides]>([
  ['clocks-apart', { clockMs: 5_000 }],
  ['certificate-ends', { certificateEndMs: NOW_MS + 3 * DAY_MS }],
  [
    'certificate-ends',
    { metrics: `conclave_tls_certificate_expiry_seconds{port="peers"} ${NOW_MS / 1e3}` },
  ],
  ['setting-ignored', { metrics: 'conclave_tls_trusts_host_store{port="clients"} 1' }],
  ['setting-ignored', { metrics: 'conclave_tls_trusts_host_store{port="peers"} 1' }],
  ['accepts-plaintext', { metrics: 'conclave_tls_accepts_plaintext{port="peers"} 1' }],
  ['few-files', { metrics: 'process_open_fds 900\nprocess_max_fds 1024' }],
  ['many-watches', { metrics: 'etcd_debugging_mvcc_watcher_total 200000' }],
  [
    'slow-watches',
    {
      metrics:
        'etcd_debugging_mvcc_slow_watcher_total 3\netcd_debugging_mvcc_pending_events_total 20000',
    },
  ],
  [
    'overloaded',
    { metrics: 'conclave_overloaded{type="get"} 0\nconclave_overloaded{type="list"} 1' },
  ],
  ['slow-cpu', { metrics: 'conclave_recent_event_loop_delay_seconds 0.256' }],
  ['slow-disk', { metrics: 'conclave_recent_wal_fsync_seconds 0.128' }],
  [
    'backup-old',
    { metrics: `conclave_backup_last_success_seconds ${(NOW_MS - 2 * DAY_MS) / 1e3}` },
  ],
  ['localhost-urls', { member: { peerURLs: ['http://localhost:2380'] } }],
  ['localhost-urls', { member: { clientURLs: ['http://[::1]:2379'] } }],
  ['versions-differ', { status: { ...(memberOf(3).status as StatusResponse), version: '3.6.0' } }],
  ['behind', { status: { ...(memberOf(3).status as StatusResponse), raftAppliedIndex: -9_000 } }],
])('reports %s for the affected member', (code, overrides) => {
  const findings = diagnose(three(overrides));
  expect(codesOf(findings)).toEqual([code]);
  expect(findings[0]?.what).toContain(code === 'backup-old' ? '48 hours' : 'n3');
});

test.each([
  ['', 0.9, 'n3', 'stop the client at 10.0.0.7'],
  ['g1 at 10.0.0.2', 0.9, 'the gateway g1 at 10.0.0.2', 'stop the client at 10.0.0.7'],
  ['gateway at 10.0.0.2', 0.9, 'the gateway at 10.0.0.2', 'stop the client at 10.0.0.7'],
  ['', 0.01, 'n3', 'all clients'],
])(
  'names the busiest client of an overload (gateway "%s", share %d)',
  (gateway, share, server, cure) => {
    const metrics =
      `conclave_overloaded{type="list"} ${Number(gateway === '')}\n` +
      `conclave_overloaded_client_ratio{client="10.0.0.7",gateway="${gateway}",type="list"} ${share}`;
    const what = `${server} is overloaded; the busiest client is 10.0.0.7, with ${100 * share}% of the lists`;
    expect(diagnose(three({ metrics }))).toMatchObject([
      { what, cure: expect.stringContaining(cure) },
    ]);
  },
);

test('prefers recent metrics, and falls back to totals since startup', () => {
  const slow = (name: string): string =>
    `${name}_bucket{le="0.128"} 10\n${name}_bucket{le="0.256"} 100\n${name}_count 100\n`;
  const old =
    slow('conclave_event_loop_delay_seconds') +
    slow('etcd_disk_wal_fsync_duration_seconds') +
    `etcd_server_leader_changes_seen_total 50\nprocess_start_time_seconds ${NOW_MS / 1e3 - 7_200}`;
  const found = diagnose(three({ metrics: old }));
  expect(found.map(({ what }) => what)).toEqual([
    'the leader changed 25 times per hour on average since startup',
    'n3: p99 WAL fsync latency above 128 ms (since startup)',
    'n3: p99 event-loop delay above 128 ms (since startup)',
  ]);
  const recent = ['event_loop_delay_seconds', 'wal_fsync_seconds', 'leader_changes'];
  const well = recent.map((name) => `conclave_recent_${name} 0\n`).join('');
  expect(diagnose(three({ metrics: well + old }))).toEqual([]);
  const changed = { metrics: 'conclave_recent_leader_changes 6' };
  expect(diagnose(three(changed))[0]?.what).toBe('the leader changed 6 times in the last hour');
});

test('does not report a version mismatch for a member without metrics', () => {
  const ours = { metrics: 'conclave_supported_feature_number 3' };
  const withoutMetrics = { ...memberOf(3), metrics: null };
  expect(diagnose([memberOf(1, ours), memberOf(2, ours), withoutMetrics])).toEqual([]);
  const older = { metrics: 'conclave_supported_feature_number 2' };
  expect(codesOf(diagnose([memberOf(1, ours), memberOf(2, older), withoutMetrics]))).toEqual([
    'versions-differ',
  ]);
});

test('reports different releases with the same feature number', () => {
  const members = ['1.0.0', '1.1.0', '1.1.0'].map((version, i) => {
    const metrics = `conclave_supported_feature_number 11\nconclave_build_info{version="${version}"} 1`;
    return memberOf(i + 1, { metrics });
  });
  expect(codesOf(diagnose(members))).toEqual(['versions-differ']);
});

test('reports a history that nothing compacts, and warns when it fills half of the quota', () => {
  const report = (enabled: number, compacted: number, dbSize = 1): string[] => {
    const metrics = `conclave_server_auto_compaction_enabled ${enabled}\netcd_debugging_mvcc_compact_revision ${compacted}`;
    const status = { ...(memberOf(1).status as StatusResponse), dbSize, dbSizeQuota: 100 };
    const members = [1, 2, 3].map((i) => memberOf(i, { metrics, ...(i === 1 && { status }) }));
    return diagnose(members).map(({ level, code }) => `${level} ${code}`);
  };
  expect(report(0, -1)).toEqual(['note no-compaction']);
  expect(report(0, -1, 50)).toEqual(['warning no-compaction']);
  expect([report(1, -1), report(0, 7)]).toEqual([[], []]);
});

test.each([
  ['conclave_feed_stopped_seconds{reason="full"} 0', []],
  ['conclave_feed_stopped_seconds{reason="full"} 1', ['note feed-interrupted']],
  ['conclave_feed_stopped_seconds{reason="full"} 29', ['note feed-interrupted']],
  ['conclave_feed_stopped_seconds{reason="full"} 30', ['warning feed-stopped']],
  ['conclave_feed_storage_used_ratio 0.79', []],
  ['conclave_feed_storage_used_ratio 0.8', ['warning feed-storage']],
  ['conclave_feed_stream_unlimited 1', ['note feed-storage']],
  ['conclave_feed_state_too_large 1', ['warning feed-state-too-large']],
])('checks the change feed: %s', (metrics, expected) => {
  expect(diagnose(three({ metrics })).map(({ level, code }) => `${level} ${code}`)).toEqual(
    expected,
  );
});

test('warns about the default NATS token if the store itself is protected', () => {
  const members = three({ metrics: 'conclave_feed_default_token 1' });
  const levelWith = (authEnabled: boolean): string | undefined =>
    diagnose(members, { authEnabled }).find(({ code }) => code === 'default-feed-token')?.level;
  expect([levelWith(true), levelWith(false)]).toEqual(['warning', 'note']);
});

test('reports open access only if authentication is known to be off', () => {
  expect(codesOf(diagnose(three(), { authEnabled: false }))).toEqual(['open-to-all']);
  expect(diagnose(three(), { authEnabled: false, showedCertificate: true })).toEqual([]);
  expect(diagnose(three(), { authEnabled: null })).toEqual([]);
});

test('counts a member that its peers can reach toward the quorum', () => {
  const unreachable: MemberOverrides = { url: null, status: null, faults: ['timeout'] };
  const seen =
    'etcd_network_active_peers{Local="1",Remote="3"} 1\netcd_network_active_peers{Remote="2"} 1';
  const members = [
    memberOf(1, { metrics: seen }),
    memberOf(2, unreachable),
    memberOf(3, unreachable),
  ];
  expect(codesOf(diagnose(members))).toEqual(['not-from-here', 'not-from-here']);
  const dead = [memberOf(1), memberOf(2, unreachable), memberOf(3, unreachable)];
  const failing = { readFault: 'timeout', writeFault: 'timeout' };
  expect(codesOf(diagnose(dead, failing))).toEqual(['no-quorum', 'member-down', 'member-down']);
});

test.each([
  ['not-from-here', 'etcd_network_active_peers{Remote="3"} 1', 'signed by unknown authority'],
  ['not-from-here', 'etcd_network_active_peers{Remote="3"} 1', 'is valid for a, not b'],
  ['member-down', '', 'has expired'],
])('%s advises installing a certificate after an x509 error (%#)', (code, metrics, error) => {
  const rejected = memberOf(3, { url: null, status: null, faults: [`x509: certificate ${error}`] });
  const cureWith = (url: string): string | undefined =>
    diagnose([memberOf(1, { metrics, url }), memberOf(2, { url }), rejected]).find(
      (finding) => finding.code === code,
    )?.cure;
  expect(cureWith('https://n1:2379')).toMatch(/^install a certificate on that member/);
  expect(cureWith('http://n1:2379')).toMatch(/^check --cacert; if it is correct, install/);
});

test('without a quorum, no finding advises a command that needs one', () => {
  const alarms = [{ memberID: 1n, alarm: AlarmType.CORRUPT }];
  const findings = diagnose(clusterOf('oxxxl'), { readFault: 'x', writeFault: 'x', alarms });
  expect(codesOf(findings)).toEqual(expect.arrayContaining(['corrupt', 'learner', 'even-members']));
  const commands = findings.flatMap(({ cure }) => cure.match(/conclavectl .*/g) ?? []);
  expect(commands).toEqual(['conclavectl recover continue --dry-run -- USUAL-FLAGS  # on MEMBER']);
});

test('a fork is critical, and no finding advises replacing the forked member', () => {
  const status = {
    ...(memberOf(1).status as StatusResponse),
    ...errorOf(StatusErrorKind.FORKED, 3n),
  };
  const findings = diagnose([memberOf(1, { status }), ...clusterOf('oox').slice(1)]);
  expect(findings).toMatchObject([
    { code: 'forked', level: 'trouble', what: expect.stringContaining('n3 has forked') },
    { code: 'member-down', cure: 'resolve the fork first, then repeat the check', isBlocked: true },
  ]);
});

test('a fork from former members is resolved by stopping them', () => {
  const status = {
    ...(memberOf(1).status as StatusResponse),
    ...errorOf(StatusErrorKind.FORKED, 3n),
  };
  expect(diagnose([memberOf(1, { status })])[0]).toMatchObject({
    code: 'forked',
    cure: expect.stringContaining('stop them. To use one again'),
  });
});

test.each([
  { readFault: '', writeFault: null },
  { readFault: null, writeFault: '' },
])('quorum is not reported lost if a test request succeeds through a gateway: %j', (probes) => {
  const hidden: MemberOverrides = { url: null, status: null, faults: ['getaddrinfo ENOTFOUND'] };
  const findings = diagnose([memberOf(1), memberOf(2, hidden), memberOf(3, hidden)], probes);
  expect(codesOf(findings)).toEqual(['not-from-here', 'not-from-here']);
  expect(describeWriteOutage(findings)).toBeNull();
});

test('with five members, one failure is a warning and two are critical', () => {
  const unreachable: MemberOverrides = { url: null, status: null, faults: ['timeout'] };
  const five = [1, 2, 3].map((n) => memberOf(n));
  const levels = (last: readonly MemberFacts[]): readonly string[] =>
    diagnose([...five, ...last]).map(({ level }) => level);
  expect(levels([memberOf(4), memberOf(5, unreachable)])).toEqual(['warning']);
  expect(levels([memberOf(4, unreachable), memberOf(5, unreachable)])).toEqual([
    'trouble',
    'trouble',
  ]);
});

test('attributes a hash mismatch to the minority, at the same compaction revision only', () => {
  const hashed = (n: number, hash: number, compactRevision = 1): MemberFacts =>
    memberOf(n, { hash: HashKVResponse.create({ hash, compactRevision }) });
  const [found] = diagnose([hashed(1, 7), hashed(2, 8), hashed(3, 7)]);
  expect(found).toMatchObject({ code: 'hash-differs', what: expect.stringMatching(/^n2: /) });
  expect(diagnose([hashed(1, 7), hashed(2, 8, 2), hashed(3, 7)])).toEqual([]);
});

test('recommends commands according to quota usage', () => {
  const alarms = [{ memberID: 3n, alarm: AlarmType.NOSPACE }];
  const [empty] = diagnose(three(), { alarms });
  expect(empty?.cure).toMatch(/conclavectl alarm disarm$/);
  const status = { ...(memberOf(3).status as StatusResponse), dbSizeInUse: 900, dbSize: 900 };
  const [near] = diagnose(three({ status }));
  expect(near).toMatchObject({ code: 'quota-near', level: 'warning' });
  expect(near?.cure).toContain('conclavectl compaction 9 && conclavectl defrag --cluster;');
  // Free pages count toward etcd's quota, but not toward Conclave's.
  const file = { ...status, dbSizeInUse: 10 };
  expect(codesOf(diagnose(three({ status: file })))).toEqual(['quota-near']);
  const ours = { status: file, metrics: 'conclave_cluster_feature_number 3' };
  expect(diagnose(three(ours))).toEqual([]);
});

describe('states in which writes fail', () => {
  const withStatus = (fields: Partial<StatusResponse>): MemberOverrides => ({
    status: { ...(memberOf(3).status as StatusResponse), ...fields },
  });
  const all = (fields: Partial<StatusResponse>): readonly MemberFacts[] =>
    [1, 2, 3].map((n) => memberOf(n, withStatus(fields)));
  const migration = errorOf(StatusErrorKind.MIGRATING);
  const noLeader = { leader: 0n, errors: ['etcdserver: no leader'] };
  const stalled = withStatus(errorOf(StatusErrorKind.DISK_STALLED));
  const timeouts = { readFault: 'timeout', writeFault: 'timeout' };

  test.each<[string, Finding['rejectsWrites'], readonly MemberFacts[], Partial<ClusterFacts>]>([
    ['migrating', 'cluster', all(migration), {}],
    ['migrating', 'cluster', all(migration), { readFault: 'initial copy' }],
    ['no-space', 'cluster', three(), { alarms: [{ memberID: 3n, alarm: AlarmType.NOSPACE }] }],
    ['no-space', 'cluster', all({ errors: ['memberID:3 alarm:NOSPACE '] }), { alarms: null }],
    ['no-space', 'cluster', three(withStatus({ dbSize: 1_000 })), {}],
    ['corrupt', 'cluster', three(), { alarms: [{ memberID: 3n, alarm: AlarmType.CORRUPT }] }],
    ['corrupt', 'cluster', all({ errors: ['alarm:CORRUPT '] }), { alarms: null }],
    ['no-quorum', 'cluster', clusterOf('oxx'), timeouts],
    ['no-leader', 'cluster', all(noLeader), timeouts],
    ['cut-off', 'member', three(withStatus(noLeader)), {}],
    ['behind', 'member', three(withStatus({ raftAppliedIndex: -9_000 })), {}],
    ['disk-stalled', 'member', three(stalled), {}],
    ['disk-stalled', 'cluster', [memberOf(1, stalled)], timeouts],
    ['no-writes', 'member', three(), { writeFault: 'timeout' }],
  ])('%s is critical and affects the %s (case %#)', (code, rejectsWrites, members, more) => {
    const findings = diagnose(members, more).filter(
      (one) => one.code !== 'member-down' && one.level !== 'note',
    );
    expect(findings).toMatchObject([{ code, level: 'trouble', rejectsWrites }]);
    expect(describeWriteOutage(findings)).not.toBeNull();
  });

  test('a failed member or a lagging follower is not a write outage', () => {
    expect(describeWriteOutage(diagnose(clusterOf('oox')))).toBeNull();
    const lagging = three(withStatus({ raftIndex: -9_000, raftAppliedIndex: -9_000 }));
    expect(diagnose(lagging)).toMatchObject([{ code: 'behind', level: 'warning' }]);
  });

  test('a follower that has not yet applied the switch does not indicate a migration', () => {
    expect(diagnose(three(withStatus({ raftAppliedIndex: 99, ...migration })))).toEqual([]);
  });

  test('an unrecognized status error is never reported as healthy', () => {
    expect(diagnose(three(withStatus({ errors: ['disk is read-only'] })))).toMatchObject([
      { code: 'status-error', level: 'trouble', what: 'n3 reports an error: disk is read-only' },
    ]);
  });

  test('an alarm for a member that was already removed only needs to be disarmed', () => {
    const [finding] = diagnose(three(), { alarms: [{ memberID: 9n, alarm: AlarmType.CORRUPT }] });
    expect(finding?.cure).toBe('conclavectl alarm disarm');
  });
});

test('each finding is explained in docs/guides/operators/troubleshooting.md', () => {
  const page = readFileSync(
    join(__dirname, '../../../../docs/guides/operators/troubleshooting.md'),
    'utf8',
  );
  expect(CODES.filter((code) => !page.includes(`\`${code}\``))).toEqual([]);
});

test.each([
  ['all have gone', [0, 0, 0], 60_000, false, ['gateways-gone']],
  ['one is connected', [0, 1, 0], 0, true, []],
  ['they were retired', [0, 0, 0], 2 * DAY_MS, false, []],
  ['the deployment has some, but none has connected', [0, 0, 0], NOW_MS, true, ['gateways-gone']],
  ['a member cannot report them', [0, 0, null], 0, true, []],
])('gateways: %s', (_name, counts, agoMs, expectsGateways, expected) => {
  const seen = `conclave_server_gateways_last_seen_timestamp_seconds ${(NOW_MS - agoMs) / 1_000}`;
  const members = counts.map((count, i) =>
    memberOf(
      i + 1,
      count === null ? {} : { metrics: `conclave_server_gateways ${count}\n${seen}` },
    ),
  );
  expect(codesOf(diagnose(members, { expectsGateways }))).toEqual(expected);
});

test.each([
  ['two are down', [1, 1, 1], true, ['note gateways-missing']],
  ['all are connected to some member', [3, 2, 1], true, []],
  ['a host does not report', [2, 2, null], true, []],
  ['their number is unknown', [1, 1, 1], false, []],
  ['all are down', [0, 0, 0], true, ['warning gateways-gone']],
])('a gateway on each host: %s', (_name, counts, hasGatewayPerMember, expected) => {
  const members = counts.map((count, i) =>
    memberOf(i + 1, count === null ? {} : { metrics: `conclave_server_gateways ${count}` }),
  );
  const findings = diagnose(members, { expectsGateways: true, hasGatewayPerMember });
  expect(findings.map(({ level, code }) => `${level} ${code}`)).toEqual(expected);
});

test.each([
  ['none is ignored', ['0', '0', '0'], []],
  ['all are ignored', ['1', '2', '1'], ['trouble a gateway ignores n1, n2 and n3,']],
  ['one is ignored', ['0', '1', '0'], ['trouble a gateway ignores n2,']],
])('a gateway on another timeline: %s', (_name, values, expected) => {
  const members = values.map((value, i) =>
    memberOf(i + 1, { metrics: `conclave_server_gateways_forked ${value}` }),
  );
  const findings = diagnose(members).filter(({ code }) => code === 'gateway-forked');
  expect(findings.map(({ level, what }) => `${level} ${what.split(' because')[0]}`)).toEqual(
    expected,
  );
});

test("a migration's alarms report neither corruption nor a lack of space, and hide no real alarm", () => {
  const alarms = [AlarmType.NOSPACE, AlarmType.CORRUPT].map((alarm) => ({
    memberID: MIGRATED_ALARM_ID,
    alarm,
  }));
  expect(codesOf(diagnose(three(), { alarms }))).toEqual(['migrated']);
  const withReal = [...alarms, { memberID: 1n, alarm: AlarmType.CORRUPT }];
  expect(codesOf(diagnose(three(), { alarms: withReal })).toSorted()).toEqual([
    'corrupt',
    'migrated',
  ]);
});

const REFUSED = 'conclave_server_unproven_peer_refused_timestamp_seconds';
test.each([
  ['one has just been refused', `${REFUSED} ${NOW_MS / 1e3 - 5}`, 'http', true, ['warning']],
  ['the refusals have ended', `${REFUSED} ${NOW_MS / 1e3 - 65}`, 'http', true, []],
  ['this release has admitted one', `${REFUSED} 0\nconclave_server_gateways 1`, 'http', true, []],
  [
    'the previous release has one without TLS',
    'conclave_server_gateways 1',
    'http',
    true,
    ['warning'],
  ],
  ['the previous release has one with TLS', 'conclave_server_gateways 1', 'https', true, ['note']],
  ['the previous release has no authentication', 'conclave_server_gateways 1', 'http', false, []],
  ['the previous release has none', 'conclave_server_gateways 0', 'http', true, ['note']],
  ['etcd has no gateways', '', 'http', true, []],
  [
    'a replacement would be refused',
    `${REFUSED} 0\nconclave_server_auto_join_blocked 1`,
    'http',
    true,
    ['warning'],
  ],
])('gateways without proof: %s', (_name, text, scheme, authEnabled, expected) => {
  const one = memberOf(1, { member: { peerURLs: [`${scheme}://10.0.0.1:2380`] } });
  const findings = diagnose([{ ...one, metrics: new MetricsText(text) }], { authEnabled });
  const found = findings.filter(({ code }) => code === 'gateway-unproven');
  expect(found.map(({ level }) => level)).toEqual(expected);
});

test("reports a gateway's certificates once, although every member does", () => {
  const metrics = [
    `conclave_server_gateway_certificate_expiry_seconds{gateway="a"} ${NOW_MS / 1e3 - 1}`,
    `conclave_server_gateway_certificate_expiry_seconds{gateway="b"} ${NOW_MS}`,
    'conclave_server_gateway_tls_error{cause="untrusted",gateway="b"} 1',
  ].join('\n');
  const findings = diagnose([1, 2, 3].map((i) => memberOf(i, { metrics })));
  expect(findings.flatMap(({ level, what }) => (level === 'trouble' ? what : []))).toEqual([
    'gateway a: a TLS certificate has expired',
    'gateway b has a certificate that a member does not trust',
  ]);
});

test('the summary names an interrupted feed and missing gateways, but no other note', () => {
  const summaryOf = (metrics: string): string | null => {
    const members = [1, 2, 3].map((i) => memberOf(i, { metrics }));
    return describeInterruptions(diagnose(members, { hasGatewayPerMember: true }));
  };
  expect(summaryOf('conclave_feed_stream_unlimited 1')).toBeNull();
  expect(
    summaryOf('conclave_server_gateways 1\nconclave_feed_stopped_seconds{reason="unavailable"} 4'),
  ).toBe('the change feed is not publishing and not all gateways are connected');
});

test.each([false, true])(
  'no-answer suggests --peer-urls unless it was given: %s',
  (hasPeerUrls) => {
    const silent = [{ url: 'http://a:2379', fault: 'connection refused' }];
    const [finding] = diagnoseCluster({ silent, hasPeerUrls });
    expect(finding?.code).toBe('no-answer');
    expect(finding?.cure.includes('--peer-urls')).toBe(!hasPeerUrls);
  },
);

test('no-answer suggests only a new certificate if the current one is revoked', () => {
  const silent = [{ url: 'https://a', fault: 'rejected', cause: 'certificate-revoked' } as const];
  const [finding] = diagnoseCluster({ silent });
  expect(finding?.code).toBe('no-answer');
  expect(finding?.cure).toMatch(/^issue a new certificate[^;]*$/);
});

test.each([false, true])('no-answer suggests --data-dir unless it was given: %s', (hasDataDirs) => {
  const silent = [{ url: 'http://a:2379', fault: 'connection refused' }];
  expect(diagnoseCluster({ silent, hasDataDirs })[0]?.cure.includes('--data-dir')).toBe(
    !hasDataDirs,
  );
});

const PREVIOUS = 'conclave_tls_trusts_host_store{port="clients"} 0';
test.each<[string, string, string[]]>([
  [PREVIOUS, '--config-file=a --root-password-file b', ['ignores --root-password-file beside']],
  [PREVIOUS, '--config-file=a --name=b --client-cert-auth=false', []],
  [PREVIOUS, '--backup-dir=a --backup-key-file b', ['are not encrypted']],
  [PREVIOUS, '--backup-dir=a --backup-key-file=', []],
  [PREVIOUS, '--client-cert-auth', ['no https client URL']],
  [`${PREVIOUS}\nconclave_tls_client_cert_auth{port="peers"} 1`, '', ['no https peer URL']],
  ['conclave_tls_client_cert_auth{port="peers"} 1', '', []],
])('ignored settings with the metrics %j and the flags "%s"', (metrics, flags, expected) => {
  const members = [{ ...memberOf(1, { metrics }), commandLine: flags.split(' ') }];
  const found = diagnose(members).filter(({ code }) => code === 'setting-ignored');
  expect(found.map(({ what }) => what)).toEqual(
    expected.map((text) => expect.stringContaining(text)),
  );
});
