/** Derives each member's availability, role and lag from its facts. */
import { hexId } from '@conclave/base';
import type { MemberFacts } from './facts.js';

/** The apply backlog, in entries, above which a member rejects requests. */
export const LAG_MAX = 5_000;

export function quorumSize(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

/** Reports whether the member responded or a peer is connected to it. */
export function isMemberUp(one: MemberFacts, all: readonly MemberFacts[]): boolean {
  return one.url !== null || isConnectedToPeer(one, all);
}

/** Uses the peers' metrics, so it also works for a member that is unreachable from here. */
export function isConnectedToPeer({ member }: MemberFacts, all: readonly MemberFacts[]): boolean {
  const Remote = hexId(member.ID);
  return all.some(({ metrics }) => metrics?.value('etcd_network_active_peers', { Remote }) === 1);
}

export function reportsLeadership({ status, member }: MemberFacts): boolean {
  return status !== null && status.leader === member.ID;
}

/** Returns the number of entries that the member has yet to apply, or 0 if it has no status. */
export function applyLag({ status }: MemberFacts, all: readonly MemberFacts[]): number {
  const last = Math.max(...all.map((other) => other.status?.raftIndex ?? 0));
  return status === null ? 0 : last - status.raftAppliedIndex;
}
