/**
 * etcd's strict reconfiguration check, made by the proposing member: rejects a membership change
 * that would endanger the quorum. A member has *started* once it has published its name.
 */
import type { MemberRecord } from '@conclave/statemachine';
import type { ApiErrorCode } from '../error-table.js';
import type { MembershipContext } from './membership-change.js';

/** A member counts as healthy once it has been connected for this long. */
const HEALTHY_MS = 5_000;
/** A learner is in sync once it has this fraction of the leader's log. */
const READY_FRACTION = 0.9;

type CheckResult = ApiErrorCode | null;

export function mayAdd(api: MembershipContext, isLearner: boolean): CheckResult {
  if (!api.options.strictReconfigCheck) return null;
  const voters = votersOf(api);
  if (!isLearner) {
    const started = voters.filter(isStarted).length;
    const alone = started === 1 && voters.length === 1;
    if (!alone && started < quorum(voters.length + 1)) return 'not-enough-started';
  }
  if (voters.length === 1) return null;
  return countHealthy(api, voters) < quorum(voters.length + 1) ? 'unhealthy-cluster' : null;
}

export function mayRemove(api: MembershipContext, id: bigint): CheckResult {
  const leaving = api.replica.machine.members.find((member) => member.id === id);
  if (!api.options.strictReconfigCheck || leaving?.isLearner === true) return null;
  const voters = votersOf(api);
  const staying = voters.filter((member) => member.id !== id);
  if (staying.filter(isStarted).length < quorum(staying.length)) return 'not-enough-started';
  // Removing a member that is down does not reduce the active quorum.
  if (id !== api.replica.memberId && !api.replica.isConnected(id)) return null;
  if (countHealthy(api, voters) - 1 < quorum(voters.length - 1)) return 'unhealthy-cluster';
  return null;
}

/** Works only on the leader, which tracks the learner's progress. */
export function mayPromote(api: MembershipContext, id: bigint): CheckResult {
  const { replica } = api;
  const match = replica.matchIndex(id);
  if (match === null) return replica.isLeader ? 'member-not-found' : 'not-leader';
  const own = replica.matchIndex(replica.memberId) ?? replica.lastIndex;
  if (match < own * READY_FRACTION) return 'learner-not-ready';
  if (!api.options.strictReconfigCheck) return null;
  const voters = votersOf(api);
  const started = voters.filter(isStarted).length + 1;
  return started < quorum(voters.length + 1) ? 'not-enough-started' : null;
}

function votersOf(api: MembershipContext): readonly MemberRecord[] {
  return api.replica.machine.members.filter((member) => !member.isLearner);
}

function isStarted(member: MemberRecord): boolean {
  return member.name !== '';
}

function countHealthy(api: MembershipContext, voters: readonly MemberRecord[]): number {
  const { replica } = api;
  return voters.filter(
    ({ id }) => id === replica.memberId || replica.connectedForMs(id) >= HEALTHY_MS,
  ).length;
}

function quorum(voters: number): number {
  return Math.floor(voters / 2) + 1;
}
