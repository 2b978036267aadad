import type { GatewayLink } from '@conclave/wire';

/**
 * A gateway can have two links to a member: after a restore if two URLs lead to the member, and until the
 * member notices a lost connection. Older gateways have the instance ID 0, so each of their links counts.
 */
export function countGateways(links: readonly Pick<GatewayLink, 'instance'>[]): number {
  return new Set(links.map((link) => link.instance || link)).size;
}
