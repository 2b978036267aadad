/** Merges the members' lists of gateway connections into one row per gateway. */
import { escapeText } from '@conclave/base';
import type { GatewayLink } from '@conclave/wire';
import { releaseText } from './upgrade.js';

export interface GatewayRow {
  readonly key: string;
  readonly name: string;
  readonly version: string;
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
    for (const link of response.gateways) {
      const { instance, name, address, connectedMs, version, commit, ignoresMember } = link;
      const key = String(instance);
      const known = rows.get(key);
      rows.set(key, {
        key,
        name,
        version,
        commit,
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
  return escapeText(releaseText(version, commit));
}
