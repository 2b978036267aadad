import { AlarmType, type StatusResponse } from '@conclave/wire';
import { isLowOnSpace, spaceRemedy } from './check-state.js';
import type { ClusterFacts, Diagnosis, MemberFacts } from './facts.js';
import { diagnoseCluster } from './findings.js';
import { MetricsText } from './metrics-text.js';
import { NOW_MS, memberOf } from './testing/members.js';

const ALARMED = { alarms: [{ memberID: 3n, alarm: AlarmType.NOSPACE }] };

function diagnose(members: readonly MemberFacts[], more: Partial<ClusterFacts> = {}) {
  const probes = { silent: [], readFault: '', writeFault: '', alarms: [], authEnabled: true };
  const unknown = { leases: null, quotas: [], prefixes: null, backup: null };
  const rest = { showedCertificate: true, nowMs: NOW_MS };
  return diagnoseCluster({ members, ...probes, ...unknown, ...rest, ...more });
}

const series = (budget: string, ratio: number, kind: string, owner = ''): string =>
  `conclave_memory_usage_ratio{budget="${budget}",kind="${kind}",owner="${owner}"} ${ratio}\n`;
const state = (ratio: number, kind = 'versions', owner = '') => series('state', ratio, kind, owner);
const codesOf = (findings: readonly Diagnosis[]) => findings.map(({ code }) => code);
const commandsOf = (finding?: Diagnosis) =>
  finding?.parts.flatMap(({ text, isCommand }) =>
    isCommand ? text.replaceAll('conclavectl ', '') : [],
  );

/** n1 reports no memory usage, and n2 has a higher limit. The quota is 1,000 bytes. */
function cluster(metrics: string, dbSize = 10): MemberFacts[] {
  const status = { ...(memberOf(3).status as StatusResponse), dbSize };
  return [memberOf(1), memberOf(2, { metrics: state(0.1) }), memberOf(3, { metrics, status })];
}

describe('the memory for stored data', () => {
  test.each([
    [0.74, []],
    [0.75, ['warning memory-near n3 uses 75%']],
    [0.999, ['warning memory-near n3 uses 99%']],
    [1, ['trouble no-space n3 uses 100%']],
  ])('at a ratio of %d', (ratio, expected) => {
    const members = cluster(state(ratio));
    const found = diagnose(members).map((one) => `${one.level} ${one.code} ${one.what}`);
    expect(found.map((text) => text.split(' of ')[0])).toEqual(expected);
    expect(isLowOnSpace(members, [])).toBe(expected.length > 0);
  });

  test.each([
    ['versions', ['compaction 9 && alarm disarm'], 'reclaim'],
    ['keys', ['del --prefix PREFIX --batch-and-compact && alarm disarm'], 'reclaim'],
    ['leases', ['lease list', 'lease revoke LEASE-ID', 'alarm disarm'], null],
    ['v2-keys', ['alarm disarm'], null],
    ['users-and-roles', ['alarm disarm'], null],
    ['a-later-kind', ['alarm disarm'], null],
  ])('an alarm that %s have caused', (kind, commands, remedy) => {
    const members = cluster(state(1.01, kind));
    const [finding, ...others] = diagnose(members, ALARMED);
    expect(others).toEqual([]);
    expect(finding).toMatchObject({ code: 'no-space', rejectsWrites: 'cluster' });
    expect(finding?.what).toMatch(/^the NOSPACE alarm is active: n3 uses 101% of its memory/);
    expect(finding?.cure).toContain('raise the memory limit');
    expect(JSON.stringify(finding)).not.toMatch(/quota|migration/);
    expect(commandsOf(finding)).toEqual(commands);
    expect(spaceRemedy(members)).toBe(remedy);
    expect(diagnose(cluster(state(0.8, kind)))[0]?.cure).not.toContain('disarm');
  });

  test.each([
    [1.01, 'delete a key that you no longer need', ['compaction REVISION && alarm disarm']],
    [0.95, 'write any key', ['alarm disarm', 'compaction REVISION']],
  ])(
    'at %d, a compacted revision is followed by a write that the member accepts',
    (ratio, write, commands) => {
      const [finding] = diagnose(
        cluster(`${state(ratio)}etcd_debugging_mvcc_compact_revision 9\n`),
        ALARMED,
      );
      expect(finding?.cure).toContain(write);
      expect(commandsOf(finding)).toEqual(commands);
    },
  );

  test('below 100%, disarming does not depend on another compaction, which could fail', () => {
    const members = cluster(state(0.9));
    expect(commandsOf(diagnose(members, ALARMED)[0])).toEqual(['alarm disarm', 'compaction 9']);
    expect(spaceRemedy(members)).toBe('disarm');
  });

  test.each([
    [0.5, 10, ['no-space storage'], 'disarm'],
    [0.5, 990, ['no-space storage'], 'reclaim'],
    [0.8, 990, ['no-space storage', 'memory-near memory'], 'reclaim'],
    [0.95, 850, ['no-space memory', 'quota-near storage'], 'reclaim'],
    [1, 1_100, ['no-space storage', 'no-space memory'], 'reclaim'],
  ])('an alarm at a ratio of %d and %d bytes', (ratio, dbSize, expected, remedy) => {
    const members = cluster(state(ratio), dbSize);
    const causes = diagnose(members, ALARMED).map(
      ({ code, what }) => `${code} ${what.includes('memory') ? 'memory' : 'storage'}`,
    );
    expect(causes).toEqual(expected);
    expect(spaceRemedy(members)).toBe(remedy);
  });

  test('names the owner, or else the prefixes with the most objects', () => {
    const prefixes = [
      { prefix: 'many/', keys: 900, versions: 900, bytesEstimate: 9_000 },
      { prefix: 'hot\x1b/', keys: 1, versions: 5_000, bytesEstimate: 1 },
    ].map((one) => ({
      ...one,
      total: { keys: one.keys, bytes: one.bytesEstimate, historyBytes: 0 },
    }));
    const owner = (metrics: string) =>
      diagnose(cluster(metrics), { prefixes })[0]?.what.split('; ')[1];
    expect(owner(state(0.8, 'keys', 'a\\"\\\\\x1b/'))).toBe('the prefix a"\\\\x1b/ has the most');
    expect(owner(state(0.8))).toBe(
      'largest prefixes: hot\\x1b/ 5,000 versions, many/ 900 versions',
    );
    expect(owner(state(0.8, 'keys'))).toBe('largest prefixes: many/ 900 keys, hot\\x1b/ 1 key');
    expect(owner(state(0.8, 'v2-keys'))).toBeUndefined();
  });

  test.each([
    ['versions', 'conclave_server_auto_compaction_enabled 0', /No member compacts automatically/],
    ['versions', 'conclave_server_auto_compaction_enabled 1', /shorten --auto-compaction/],
    ['versions', '', /containers$/],
    ['leases', 'conclave_server_auto_compaction_enabled 0', /containers$/],
  ])('the advice for %s with "%s"', (kind, metrics, expected) => {
    expect(diagnose(cluster(state(0.8, kind) + metrics))[0]?.cure).toMatch(expected);
  });

  test('an alarm names the largest prefixes only until space is free again', () => {
    const total = { keys: 1, bytes: 8, historyBytes: 0 };
    const prefixes = [{ prefix: '', keys: 1, versions: 1, bytesEstimate: 8, total }];
    const what = (dbSize: number) =>
      diagnose(cluster(state(0.1), dbSize), { ...ALARMED, prefixes })[0]?.what;
    expect(what(990)).toMatch(/; largest prefixes: \(no prefix\) 8 B/);
    expect(what(10)).toMatch(/^the NOSPACE alarm is active, but space is free again: [^;]+$/);
  });

  test('no compaction is advised during a corruption', () => {
    const alarms = [{ memberID: 1n, alarm: AlarmType.CORRUPT }];
    expect(diagnose(cluster(state(0.8)), { alarms })).toContainEqual(
      expect.objectContaining({ code: 'memory-near', isBlocked: true }),
    );
  });
});

describe('the memory for clients', () => {
  const clients = (ratio: number) => series('clients', ratio, 'watches', '10.0.0.7:4000');
  const gateways = [{ url: 'http://g1', metrics: new MetricsText(clients(0.8)) }];
  const what = (server: string, percent: number): string =>
    `${server} uses ${percent}% of its memory for clients, mostly for watches; the client at 10.0.0.7:4000 has the most`;

  test('warns from 75%, and does not explain an alarm', () => {
    expect(diagnose(cluster(clients(0.74)))).toEqual([]);
    expect(diagnose(cluster(clients(1)))).toMatchObject([
      { level: 'warning', code: 'client-memory', what: what('n3', 100) },
    ]);
    const alarmed = diagnose(cluster(clients(1)), ALARMED);
    expect(codesOf(alarmed)).toEqual(['no-space', 'client-memory']);
    expect(alarmed[0]?.what).not.toContain('memory');
  });

  test('reports a gateway once, whether it was queried or every member reports it', () => {
    const members = (ratio: number) =>
      [1, 2, 3].map((n) => {
        const labels = 'gateway="g1 at 10.0.0.9",kind="watches",owner="10.0.0.7:4000"';
        return memberOf(n, { metrics: `conclave_gateway_memory_usage_ratio{${labels}} ${ratio}` });
      });
    expect(diagnose(members(0.6))).toEqual([]);
    expect(diagnose(members(0.6), { gateways })).toMatchObject([
      { what: what('the gateway at http://g1', 80) },
    ]);
    expect(diagnose(members(0.8), { gateways })).toMatchObject([
      { what: what('the gateway g1 at 10.0.0.9', 80) },
    ]);
  });
});
