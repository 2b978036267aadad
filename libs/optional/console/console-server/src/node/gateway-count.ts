import type { GatewayLink } from '@conclave/wire';

/**
 * A gateway can have two links to a member: after a restore if two URLs lead to the member, and until the
 * member notices a lost connection.
 */
export function countGateways(links: readonly Pick<GatewayLink, 'instance'>[]): number {
  return new Set(links.map((link) => link.instance)).size;
}
