/** Derives each member's availability, role and lag from its facts. */
import { hexId } from '@conclave/base';
import { type AlarmMember, AlarmType, EtcdError, StatusErrorKind } from '@conclave/wire';
import type { MemberFacts, MemberStatusFacts } from './facts.js';

/** The apply backlog, in entries, above which a member rejects requests. */
export const LAG_MAX = 5_000;

/** Reports whether the member responded or a peer is connected to it. */
export function isMemberUp(one: MemberFacts, all: readonly MemberFacts[]): boolean {
  return one.url !== null || isConnectedToPeer(one, all);
}

/** Uses the peers' metrics, so it also works for a member that is unreachable from here. */
export function isConnectedToPeer({ member }: MemberFacts, all: readonly MemberFacts[]): boolean {
  const Remote = hexId(member.ID);
  return all.some(({ metrics }) => metrics?.value('etcd_network_active_peers', { Remote }) === 1);
}

type WithMetrics = Pick<MemberFacts, 'member'> & Partial<Pick<MemberFacts, 'metrics'>>;

/** Returns the lag that the leader reports for a standby, or null. */
export function standbyLag(
  id: bigint,
  all: readonly WithMetrics[],
): { entries: number; seconds: number } | null {
  const labels = { member_id: hexId(id) };
  const [entries, seconds = 0] = (['entries', 'seconds'] as const).map(
    (unit) =>
      all.flatMap(({ metrics }) => metrics?.value(`conclave_standby_lag_${unit}`, labels) ?? [])[0],
  );
  return entries === undefined ? null : { entries, seconds };
}

export function isStandby(one: WithMetrics, all: readonly WithMetrics[]): boolean {
  return (
    one.metrics?.value('conclave_server_is_standby') === 1 ||
    standbyLag(one.member.ID, all) !== null
  );
}

export function reportsLeadership({ status, member }: MemberFacts): boolean {
  return status !== null && status.leader === member.ID;
}

/** Reports whether the member follows a leader that responded. Otherwise, its lag is unknown. */
export function hasVisibleLeader({ status }: MemberFacts, all: readonly MemberFacts[]): boolean {
  return all.some((other) => other.member.ID === status?.leader && reportsLeadership(other));
}

/** Returns the number of entries that the member has yet to apply, or 0 if it has no status. */
export function applyLag({ status }: MemberFacts, all: readonly MemberFacts[]): number {
  const last = Math.max(...all.map((other) => other.status?.raftIndex ?? 0));
  return status === null ? 0 : last - status.raftAppliedIndex;
}

// Parses the `errors` field of Maintenance.Status, which a member returns even without a quorum.

/** etcd omits a member ID of zero. */
const ALARM = /^(?:memberID:\s*(\d+)\s+)?alarm:\s*(\w+)/;
const ALARM_TYPES = new Map([
  ['NOSPACE', AlarmType.NOSPACE],
  ['CORRUPT', AlarmType.CORRUPT],
]);

export interface StatusErrors {
  readonly alarms: readonly AlarmMember[];
  /** The member belongs to the target cluster of a live migration. */
  readonly isMigrating: boolean;
  readonly isDiskStalled: boolean;
  readonly forkedPeers: readonly bigint[];
  /** Errors that no other check covers, such as those of a newer release. */
  readonly unrecognized: readonly string[];
}

export function parseStatusErrors({ status }: MemberFacts): StatusErrors {
  const alarms: AlarmMember[] = [];
  const unrecognized: string[] = [];
  const forkedPeers: bigint[] = [];
  let isMigrating = false;
  let isDiskStalled = false;
  for (const [index, error] of status?.errors.entries() ?? []) {
    const [, id = '0', name = ''] = ALARM.exec(error) ?? [];
    const alarm = ALARM_TYPES.get(name);
    const { kind, peerID = 0n } =
      status?.errorDetails.find((detail) => detail.index === index) ?? {};
    if (alarm !== undefined) alarms.push({ memberID: BigInt(id), alarm });
    else if (kind === StatusErrorKind.FORKED) forkedPeers.push(peerID);
    else if (kind === StatusErrorKind.MIGRATING) isMigrating = true;
    else if (kind === StatusErrorKind.DISK_STALLED) isDiskStalled = true;
    else if (error !== EtcdError.NO_LEADER) unrecognized.push(error);
  }
  return { alarms, isMigrating, isDiskStalled, forkedPeers, unrecognized };
}

/** Returns the member that has applied the most entries. A lagging member may report outdated errors. */
export function mostCurrent(members: readonly MemberFacts[]): MemberFacts | undefined {
  const applied = ({ status }: MemberFacts): number => status?.raftAppliedIndex ?? -1;
  return members.toSorted((a, b) => applied(b) - applied(a))[0];
}

// Tracks a learner's progress toward promotion.

/** A learner makes up a lag of this many entries while its promotion commits. */
const PROMOTION_LAG_MAX = 1_000;

export type LearnerProgress =
  | {
      /** `ready` means that promotion can be attempted. The leader makes the final decision. */
      readonly type: 'waiting' | 'ready';
      readonly text: string;
      /** The percentage of the log that the learner has applied, or null if unknown. */
      readonly percent: number | null;
    }
  | { readonly type: 'voter' }
  | { readonly type: 'removed' };

export function learnerProgress(
  id: bigint,
  members: readonly MemberStatusFacts[],
): LearnerProgress {
  const own = members.find(({ member }) => member.ID === id);
  if (own === undefined) return { type: 'removed' };
  const { member, status } = own;
  if (!member.isLearner) return { type: 'voter' };
  if (member.name === '') {
    return { type: 'waiting', text: 'waiting for the member to start', percent: null };
  }
  // The learner has published its name through the log but is unreachable from here, so leave the
  // decision to the leader.
  if (status === null) {
    const text = 'started; waiting for the leader to confirm that it has caught up';
    return { type: 'ready', text, percent: null };
  }
  const lastIndex = Math.max(0, ...members.map((one) => one.status?.raftIndex ?? 0));
  const { raftAppliedIndex: at } = status;
  const percent = lastIndex === 0 ? 0 : Math.floor((100 * at) / lastIndex);
  const text = `replicated ${percent}% of the log (${at} of ${lastIndex} entries)`;
  return { type: lastIndex - at <= PROMOTION_LAG_MAX ? 'ready' : 'waiting', text, percent };
}
