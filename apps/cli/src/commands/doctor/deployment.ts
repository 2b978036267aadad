/** The parts of a deployment that are not members: the connected gateways and discovery. */
import { escapeText } from '@conclave/base';
import {
  type DiscoveryState,
  type GatewayRow,
  type MemberFacts,
  discoveryState,
  discoveryText,
  gatewayRelease,
  gatewayRows,
  memberDisplayName,
} from '@conclave/diagnostics';
import { InsightService } from '@conclave/wire';
import { type Endpoints, isRefused } from '../../shared/connection/endpoints.js';

const TIMEOUT_MS = 2_000;

export interface Deployment {
  /** The gateways, or why no member has listed them. */
  readonly gateways: readonly GatewayRow[] | string;
  readonly discovery: DiscoveryState;
}

/** Never rejects. */
export async function inspectDeployment(
  endpoints: Endpoints,
  members: readonly MemberFacts[],
): Promise<Deployment> {
  let problem = 'no member has listed them';
  const list = async (one: MemberFacts) => {
    if (one.url === null) return [];
    const [request, options] = [{ memberID: one.member.ID }, { timeoutMs: TIMEOUT_MS }];
    try {
      const response = await endpoints.requestAt(
        one.url,
        InsightService.gateways,
        request,
        options,
      );
      return [{ name: memberDisplayName(one), response }];
    } catch (error) {
      if (isRefused(error)) problem = 'listing them requires the root role';
      return [];
    }
  };
  const lists = (await Promise.all(members.map(list))).flat();
  const gateways = lists.length === 0 ? problem : gatewayRows(lists);
  return { gateways, discovery: discoveryState(members) };
}

export function deploymentLines({ gateways, discovery }: Deployment): string[] {
  const last = `discovery: ${discoveryText(discovery, timeText)}`;
  if (typeof gateways === 'string') return [`gateways: unknown; ${gateways}`, last];
  const rows = gateways.map(
    (row) =>
      `  ${escapeText(row.name)} at ${row.addresses.join(', ')}: version ${gatewayRelease(row)}, ${linksText(row)}`,
  );
  return [`gateways: ${rows.length === 0 ? 'none' : rows.length} connected`, ...rows, last];
}

function linksText({ members, ignoredMembers }: GatewayRow): string {
  const connected = members.length === 0 ? [] : [`connected to ${members.join(', ')}`];
  const ignored = ignoredMembers.length === 0 ? [] : [`ignores ${ignoredMembers.join(', ')}`];
  return [...connected, ...ignored].join('; ');
}

export function deploymentJson(deployment: Deployment | null): object {
  if (deployment === null) return { gateways: null, discovery: null };
  const { gateways, discovery } = deployment;
  const { state } = discovery;
  const sinceMs = state === 'failing' ? discovery.sinceMs : null;
  return {
    gateways:
      typeof gateways === 'string'
        ? null
        : gateways.map(({ name, addresses, version, commit, members, ignoredMembers }) => {
            const release = { version: version || null, commit: commit || null };
            return { name, addresses, ...release, members, ignoredMembers };
          }),
    discovery: {
      state,
      leader: 'leader' in discovery ? discovery.leader : null,
      cause: state === 'failing' ? discovery.cause : null,
      reason: 'reason' in discovery ? discovery.reason : null,
      since: sinceMs === null ? null : timeText(sinceMs),
    },
  };
}

function timeText(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d+/, '');
}
