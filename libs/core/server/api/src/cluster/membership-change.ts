/** Checks, builds and proposes changes of the Raft configuration. */
import { quorumOf } from '@conclave/base';
import {
  type Cancel,
  type ProposalResult,
  type ReplicaErrorCode,
  type ReplicaView,
  voterIds,
} from '@conclave/replica';
import { type Machine, type MemberRecord } from '@conclave/statemachine';
import {
  type ConfChange,
  ConfChangeTransition,
  ConfChangeType,
  MemberChange,
  type MembershipMember,
} from '@conclave/wire';
import type { ApiOptions } from '../options.js';
import type { ApiErrorCode } from '../error-table.js';

export interface MembershipContext {
  readonly options: Pick<ApiOptions, 'maxLearners' | 'strictReconfigCheck'>;
  readonly replica: ReplicaView;
}

export interface MembershipChange {
  readonly type: ConfChangeType;
  readonly id: bigint;
  /** The record of a new member. */
  readonly members: MembershipMember[];
  /** Set if the change demotes a voter, which the leader then removes. */
  readonly leaving: boolean;
}

/** Without a name, the member is listed as unstarted until it publishes one. */
export function addition(
  id: bigint,
  peerURLs: readonly string[],
  isLearner: boolean,
  name = '',
): MembershipChange {
  const member: MembershipMember = {
    ID: id,
    raftAttributes: { peerUrls: [...peerURLs], isLearner },
    memberAttributes: name === '' ? null : { name, clientUrls: [] },
  };
  const type = isLearner ? ConfChangeType.ADD_LEARNER : ConfChangeType.ADD_VOTER;
  return { type, id, members: [member], leaving: false };
}

export function removal(machine: Machine, id: bigint): MembershipChange {
  const leaving = machine.members.some((m) => m.id === id && !m.isLearner);
  const type = leaving ? ConfChangeType.ADD_LEARNER : ConfChangeType.REMOVE;
  return { type, id, members: [], leaving };
}

export function promotion(id: bigint): MembershipChange {
  return { type: ConfChangeType.ADD_VOTER, id, members: [], leaving: false };
}

/** A failure of `check` or of the proposal, or else the result of applying the change. */
type ChangeResult = ProposalResult | { readonly ok: false; readonly code: ApiErrorCode };

/**
 * Proposes a change that passes `check` at the moment when it is submitted, with a current membership.
 * It starts over if the change had no effect because of a leader change or another change.
 */
export function proposeChange(
  context: MembershipContext,
  change: () => MembershipChange,
  check: () => ApiErrorCode | null,
  timeoutMs: number,
  done: (result: ChangeResult) => void,
): Cancel {
  const { options, replica } = context;
  const deadlineMs = replica.nowMs + timeoutMs;
  const cancels = new Set<Cancel>();
  const voters = (): bigint[] =>
    options.strictReconfigCheck ? voterIds(replica.machine.members) : [];
  const submit = (error: ReplicaErrorCode | null): void => {
    const code = error ?? check();
    if (code !== null) return done({ ok: false, code });
    const checkedVoters = voters();
    const requestID = replica.nextRequestId();
    const entry = confChangeOf(change(), {
      requestID,
      learnersMax: options.maxLearners,
      checkedVoters,
    });
    const settled = (result: ProposalResult): void => {
      const isOutdated = result.ok
        ? !result.result.ok && voters().join() !== checkedVoters.join()
        : result.code === 'dropped';
      if (isOutdated) start();
      else done(result);
    };
    cancels.add(replica.proposeConfChange(entry, requestID, deadlineMs - replica.nowMs, settled));
  };
  const start = (): void => {
    cancels.clear();
    // Without a quorum, the read would delay the error until the deadline.
    const code = replica.nowMs >= deadlineMs ? 'timeout' : check();
    if (code !== null) done({ ok: false, code });
    else cancels.add(replica.linearizableRead(deadlineMs - replica.nowMs, submit));
  };
  start();
  return () => cancels.forEach((cancel) => cancel());
}

function confChangeOf(
  { type, id, members, leaving }: MembershipChange,
  context: Omit<MemberChange, 'members' | 'leaving'>,
): ConfChange {
  return {
    transition: leaving ? ConfChangeTransition.JOINT_AUTO_LEAVE : ConfChangeTransition.AUTO,
    changes: [{ type, id }],
    context: MemberChange.encode({ ...context, members, leaving }),
  };
}

/** A member counts as healthy once it has been connected for this long. */
const HEALTHY_MS = 5_000;
/** A learner is in sync once it has this fraction of the leader's log. */
const READY_FRACTION = 0.9;

type CheckResult = ApiErrorCode | null;

/**
 * etcd's strict reconfiguration check, made by the proposing member: rejects a membership change
 * that would endanger the quorum. A member has *started* once it has published its name.
 */
export function mayAdd(api: MembershipContext, isLearner: boolean): CheckResult {
  if (!api.options.strictReconfigCheck) return null;
  const voters = votersOf(api);
  if (!isLearner) {
    const started = voters.filter(isStarted).length;
    const alone = started === 1 && voters.length === 1;
    if (!alone && started < quorumOf(voters.length + 1)) return 'not-enough-started';
  }
  if (voters.length === 1) return null;
  return countHealthy(api, voters) < quorumOf(voters.length + 1) ? 'unhealthy-cluster' : null;
}

export function mayRemove(api: MembershipContext, id: bigint): CheckResult {
  const leaving = api.replica.machine.members.find((member) => member.id === id);
  if (!api.options.strictReconfigCheck || leaving?.isLearner === true) return null;
  const voters = votersOf(api);
  const staying = voters.filter((member) => member.id !== id);
  if (staying.filter(isStarted).length < quorumOf(staying.length)) return 'not-enough-started';
  // Removing a member that is down does not reduce the active quorum.
  if (id !== api.replica.memberId && !api.replica.isConnected(id)) return null;
  const healthy = countHealthy(api, voters) - (isResponding(api, id) ? 1 : 0);
  return healthy < quorumOf(voters.length - 1) ? 'unhealthy-cluster' : null;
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
  if (started < quorumOf(voters.length + 1)) return 'not-enough-started';
  // In an idle cluster, a learner that is down stays in sync.
  const responding = [...voters, { id }].filter((member) => isResponding(api, member.id));
  return responding.length < quorumOf(voters.length + 1) ? 'unhealthy-cluster' : null;
}

function isResponding({ replica }: MembershipContext, id: bigint): boolean {
  return id === replica.memberId || replica.connectedForMs(id) > 0;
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
