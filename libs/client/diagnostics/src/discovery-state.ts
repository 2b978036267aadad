/** Derives the state of discovery from the members' metrics. Only the leader contacts the service. */
import { type MemberFacts, memberDisplayName } from './facts.js';

const STATE = 'conclave_server_discovery_state';
const FAILING_SINCE = 'conclave_server_discovery_failing_since_seconds';
const CONFLICT = 'conclave_server_discovery_token_conflict';

export type DiscoveryState =
  | { readonly state: 'unused' | 'dns' }
  | { readonly state: 'unknown'; readonly reason: string }
  | { readonly state: 'publishing' | 'published'; readonly leader: string }
  /** Some members have a discovery token, but the leader has none. */
  | { readonly state: 'unpublished'; readonly leader: string }
  | {
      readonly state: 'failing';
      readonly leader: string;
      readonly cause: string;
      readonly reason: string;
      /** Unix time in milliseconds. Null if the metric is missing or invalid. */
      readonly sinceMs: number | null;
    };

const REASONS: ReadonlyMap<string, string> = new Map([
  ['unreachable', 'the discovery service is unreachable'],
  ['tls', 'the discovery URL has the wrong scheme, or a certificate was rejected'],
  ['no-token', 'the token has expired or was deleted'],
  ['unsupported', 'the service does not accept a published membership'],
  ['rejected', 'the service rejects the requests'],
  ['conflict', 'another cluster uses the token'],
  ['unreadable', 'the token holds a membership in an unknown format'],
]);

export function discoveryState(members: readonly MemberFacts[]): DiscoveryState {
  const stateOf = ({ metrics }: MemberFacts): string | null =>
    metrics?.label(STATE, 'state') ?? null;
  const states = members.flatMap((one) => stateOf(one) ?? []);
  const leading = members.find(({ member, status }) => status?.leader === member.ID);
  const own = leading === undefined ? null : stateOf(leading);
  const hasToken = states.some((state) => state !== 'unused' && state !== 'dns');
  if (!hasToken && states.length > 0 && (own !== null || leading === undefined)) {
    return { state: states.includes('dns') ? 'dns' : 'unused' };
  }
  if (leading === undefined) return { state: 'unknown', reason: 'no leader has responded' };
  const leader = memberDisplayName(leading);
  const { metrics } = leading;
  if (own === 'failing' || (own === null && metrics?.value(CONFLICT))) {
    const cause = metrics?.label(STATE, 'cause') ?? 'conflict';
    const seconds = metrics?.value(FAILING_SINCE) ?? 0;
    const sinceMs = seconds > 0 && seconds < 2 ** 38 ? seconds * 1_000 : null;
    const reason = REASONS.get(cause) ?? 'see the log of the leader';
    return { state: 'failing', leader, cause, reason, sinceMs };
  }
  if (own === null) {
    const why = metrics === null ? 'returned no metrics' : 'runs a release that does not report it';
    return { state: 'unknown', reason: `the leader ${leader} ${why}` };
  }
  if (own === 'unused' || own === 'dns') return { state: 'unpublished', leader };
  return { state: own === 'published' ? own : 'publishing', leader };
}

export function hasTokenConflict({ metrics }: MemberFacts): boolean {
  return Boolean(metrics?.value(CONFLICT));
}

export function discoveryText(of: DiscoveryState, timeText: (ms: number) => string): string {
  switch (of.state) {
    case 'unused':
      return 'not used';
    case 'dns':
      return 'DNS SRV records';
    case 'unknown':
      return `unknown; ${of.reason}`;
    case 'publishing':
      return `${of.leader} is publishing the membership`;
    case 'published':
      return `membership published by ${of.leader}`;
    case 'unpublished':
      return `membership not published; the leader ${of.leader} has no discovery token`;
    case 'failing':
      return `failing on ${of.leader}${of.sinceMs === null ? '' : ` since ${timeText(of.sinceMs)}`}; ${of.reason}`;
  }
}
