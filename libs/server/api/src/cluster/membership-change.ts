/** Builds and proposes changes of the Raft configuration. */
import type { Cancel, ProposalResult, ReplicaView } from '@conclave/replica';
import { Feature, type Machine } from '@conclave/statemachine';
import {
  ConfChangeTransition,
  ConfChangeType,
  MemberChange,
  type MembershipMember,
} from '@conclave/wire';
import type { ApiOptions } from '../options.js';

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
  const isVoter = machine.members.some((m) => m.id === id && !m.isLearner);
  // Members of older releases would treat the demotion as permanent.
  const leaving = isVoter && machine.feature >= Feature.JOINT_REMOVAL;
  const type = leaving ? ConfChangeType.ADD_LEARNER : ConfChangeType.REMOVE;
  return { type, id, members: [], leaving };
}

export function promotion(id: bigint): MembershipChange {
  return { type: ConfChangeType.ADD_VOTER, id, members: [], leaving: false };
}

export function proposeChange(
  { options, replica }: MembershipContext,
  { type, id, members, leaving }: MembershipChange,
  timeoutMs: number,
  done: (result: ProposalResult) => void,
): Cancel {
  const requestID = replica.nextRequestId();
  const learnersMax = options.maxLearners;
  const confChange = {
    transition: leaving ? ConfChangeTransition.JOINT_AUTO_LEAVE : ConfChangeTransition.AUTO,
    changes: [{ type, id }],
    context: MemberChange.encode({ requestID, members, learnersMax, leaving }),
  };
  return replica.proposeConfChange(confChange, requestID, timeoutMs, done);
}
