import { checkDiscovery } from './check-discovery.js';
import { discoveryState, discoveryText } from './discovery-state.js';
import type { ClusterFacts, MemberFacts } from './facts.js';
import { DOWN, NOW_MS, memberOf } from './testing/members.js';

const state = (name: string, cause = ''): string =>
  `conclave_server_discovery_state{cause="${cause}",state="${name}"} 1\n`;
const failing = (cause: string, seconds: number): string =>
  `${state('failing', cause)}conclave_server_discovery_failing_since_seconds ${NOW_MS / 1_000 - seconds}\n`;
const CONFLICT = 'conclave_server_discovery_token_conflict 1\n';
const FOLLOWER = state('follower');

test.each<[leader: string | null, follower: string, text: string, codes: string[]]>([
  [state('unused'), state('unused'), 'not used', []],
  [null, state('unused'), 'not used', []],
  [state('dns'), state('dns'), 'DNS SRV records', []],
  [state('published'), '', 'membership published by n1', []],
  [FOLLOWER, FOLLOWER, 'n1 is publishing the membership', []],
  [null, FOLLOWER, 'unknown; no leader has responded', []],
  ['', state('unused'), 'unknown; the leader n1 runs a release that does not report it', []],
  [CONFLICT, '', 'failing on n1; another cluster uses the token', ['token-conflict']],
  [
    failing('conflict', 60) + CONFLICT,
    FOLLOWER,
    'failing on n1 since 2026-06-01T11:59:00Z; another cluster uses the token',
    ['token-conflict'],
  ],
  [
    failing('unreachable', 59),
    FOLLOWER,
    'failing on n1 since 2026-06-01T11:59:01Z; the discovery service is unreachable',
    [],
  ],
  [
    failing('no-token', 60),
    FOLLOWER,
    'failing on n1 since 2026-06-01T11:59:00Z; the token has expired or was deleted',
    ['discovery-failing'],
  ],
  [
    state('unused'),
    FOLLOWER,
    'membership not published; the leader n1 has no discovery token',
    ['discovery-unpublished'],
  ],
])('case %#: describes the state of discovery', (leader, follower, text, codes) => {
  const members: readonly MemberFacts[] = [
    memberOf(1, leader === null ? DOWN : { metrics: leader }),
    memberOf(2, { metrics: follower }),
  ];
  expect(
    discoveryText(discoveryState(members), (ms) => new Date(ms).toISOString().replace('.000', '')),
  ).toBe(text);
  const findings = checkDiscovery({ members, nowMs: NOW_MS } as ClusterFacts);
  expect(findings.map(({ code }) => code)).toEqual(codes);
});
