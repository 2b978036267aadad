/** Merges the members' lists of gateway connections into one row per gateway. */
import { escapeText } from '@conclave/base';
import type { GatewayLink } from '@conclave/wire';
import { releaseText } from './upgrade.js';

export interface GatewayRow {
  readonly key: string;
  readonly name: string;
  /** Empty if the gateway, or every member that lists it, runs release 356e954 or earlier. */
  readonly version: string;
  /** Empty if the gateway, or every member that lists it, runs version 0.1.0. */
  readonly commit: string;
  /** Several, if the gateway reaches members from different addresses. */
  readonly addresses: readonly string[];
  /** The names of the members that it is connected to, except for those that it ignores. */
  readonly members: readonly string[];
  /** The names of the members that it ignores, because it serves another timeline. */
  readonly ignoredMembers: readonly string[];
  /** The age of its oldest connection. */
  readonly connectedMs: number;
}

export function gatewayRows(
  reports: readonly {
    readonly name: string;
    readonly response: { readonly gateways: readonly GatewayLink[] };
  }[],
): GatewayRow[] {
  const rows = new Map<string, GatewayRow>();
  for (const { name: member, response } of reports) {
    const counts = new Map<string, number>();
    for (const link of response.gateways) {
      const { instance, name, address, connectedMs, version, commit, ignoresMember } = link;
      // Older gateways have no instance ID, so those that share a name and a host are counted.
      const origin = `${name} ${address}`;
      if (instance === 0n) counts.set(origin, (counts.get(origin) ?? 0) + 1);
      const key = instance === 0n ? `${origin} ${counts.get(origin)}` : String(instance);
      const known = rows.get(key);
      rows.set(key, {
        key,
        name,
        version: version || (known?.version ?? ''),
        commit: commit || (known?.commit ?? ''),
        addresses: union(known?.addresses, [address]),
        members: union(known?.members, ignoresMember ? [] : [member]),
        ignoredMembers: union(known?.ignoredMembers, ignoresMember ? [member] : []),
        connectedMs: Math.max(known?.connectedMs ?? 0, connectedMs),
      });
    }
  }
  const label = ({ name, addresses, key }: GatewayRow): string => `${name} ${addresses[0]} ${key}`;
  return [...rows.values()].sort((a, b) =>
    label(a).localeCompare(label(b), 'en', { numeric: true }),
  );
}

function union(known: readonly string[] | undefined, added: readonly string[]): string[] {
  return [...new Set([...(known ?? []), ...added])];
}

/** Returns the gateway's version and commit, for display. */
export function gatewayRelease({ version, commit }: GatewayRow): string {
  return escapeText(releaseText(version, commit)) || 'not reported (an older release)';
}
