/** Which members are there, and how far they are. Pure. */
import { hexId } from '@conclave/base';
import type { MemberFacts } from './facts.js';

/** Entries of the log, as many as a member may have to apply before it refuses requests. */
export const LAG_MAX = 5_000;

/** Voters that must agree. */
export function quorumSize(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

/** It answers, or a peer reaches it. */
export function isMemberUp(one: MemberFacts, all: readonly MemberFacts[]): boolean {
  return one.url !== null || isConnectedToPeer(one, all);
}

/** By a peer: only we do not reach it. */
export function isConnectedToPeer({ member }: MemberFacts, all: readonly MemberFacts[]): boolean {
  const Remote = hexId(member.ID);
  return all.some(({ metrics }) => metrics?.value('etcd_network_active_peers', { Remote }) === 1);
}

/** By what it says itself. */
export function reportsLeadership({ status, member }: MemberFacts): boolean {
  return status !== null && status.leader === member.ID;
}

/** Entries that it has yet to apply; 0 if it does not say. */
export function applyLag({ status }: MemberFacts, all: readonly MemberFacts[]): number {
  const last = Math.max(...all.map((other) => other.status?.raftIndex ?? 0));
  return status === null ? 0 : last - status.raftAppliedIndex;
}
