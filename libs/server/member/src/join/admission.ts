/**
 * The leader's side of automatic joining. A request makes at most one membership change, which is
 * derived from the current membership alone. The applicant repeats its request until it has been
 * added, so a crash or a leader change at any step needs no recovery.
 *
 * The checks are those of the Cluster service. A dead member is removed before its replacement is
 * added, so the quorum size never increases.
 */
import {
  type ApiErrorCode,
  type MembershipChange,
  type MembershipContext,
  addition,
  failureOf,
  mayAdd,
  mayPromote,
  mayRemove,
  promotion,
  proposeChange,
  removal,
} from '@conclave/api';
import { type Probe, hexId, parsePeerUrls } from '@conclave/base';
import { type ProposalResult, memberProposal } from '@conclave/replica';
import { type MemberRecord, featureTooLow } from '@conclave/statemachine';
import { AlarmAction, AlarmRequest, AlarmType, RequestField } from '@conclave/wire';
import { findPredecessor, stillRunning } from './join-rule.js';
import {
  type AddRequest,
  CHANGE_TIMEOUT_MS,
  type JoinResponse,
  type PromoteRequest,
  wait,
} from './messages.js';

/** A member is dead once it has been disconnected for this many election timeouts. */
const DEAD_ELECTIONS = 5;
const STEP_TIMEOUT_MS = CHANGE_TIMEOUT_MS / 2;

type Respond = (response: JoinResponse) => void;

export interface AdmissionPorts extends MembershipContext {
  readonly probe: Probe;
  /** The incarnation that has connected to this member under that ID, or null if none has. */
  incarnationOf(id: bigint): bigint | null;
}

export class Admission {
  readonly #ports: AdmissionPorts;
  /** When each member was last connected, or else when it was first seen in the member list. */
  #aliveMs = new Map<bigint, number>();
  #isBusy = false;

  constructor(ports: AdmissionPorts) {
    this.#ports = ports;
  }

  /** Call this several times per second, in any role. */
  poll(nowMs: number): void {
    const { replica } = this.#ports;
    const aliveMs = (id: bigint): number =>
      replica.isConnected(id) ? nowMs : (this.#aliveMs.get(id) ?? nowMs);
    this.#aliveMs = new Map(replica.machine.members.map(({ id }) => [id, aliveMs(id)]));
  }

  handle(request: AddRequest | PromoteRequest, respond: Respond): void {
    const { replica } = this.#ports;
    if (request.clusterId !== replica.clusterId) return respond(wait('it is in another cluster'));
    if (!replica.isLeader) return respond(wait('it is not the leader'));
    if (this.#isBusy) return respond(wait('another membership change is in progress'));
    this.#isBusy = true;
    const finish: Respond = (response) => {
      this.#isBusy = false;
      respond(response);
    };
    // This confirms the quorum, and that the local membership is current.
    replica.linearizableRead(STEP_TIMEOUT_MS, (error) => {
      if (error !== null) finish(wait(`it cannot confirm that it has a quorum (${error})`));
      else if (!replica.isLeader) finish(wait('it is not the leader'));
      else if (request.type === 'add') this.#admit(request, finish);
      else this.#promote(request, finish);
    });
  }

  #admit(request: AddRequest, respond: Respond): void {
    const { machine } = this.#ports.replica;
    const { memberId, name, feature } = request;
    const peerURLs = parsePeerUrls(request.peerURLs);
    if (peerURLs === null || name === '' || memberId === 0n) {
      return respond({ type: 'rejected', reason: 'the name, ID or peer URLs are invalid' });
    }
    if (feature < machine.feature) {
      return respond({ type: 'rejected', reason: featureTooLow(machine.feature, feature) });
    }
    const own = machine.members.find(({ id }) => id === memberId);
    if (own !== undefined && this.#isUnusedLearner(own)) {
      return respond({ type: 'added', memberId, promotes: true });
    }
    if (own !== undefined || machine.isRemoved(memberId)) return respond({ type: 'id-used' });
    if (machine.leaving.length > 0) return respond(wait('it is removing a member'));
    const predecessor = findPredecessor(machine.members, { name, peerURLs });
    if (typeof predecessor === 'string') return respond(wait(predecessor));
    if (predecessor?.name === '' && this.#isUnusedLearner(predecessor)) {
      return respond({ type: 'added', memberId: predecessor.id, promotes: false });
    }
    const obstacle = this.#checkDead(predecessor) ?? this.#checkLearnerLimit(predecessor);
    if (obstacle !== null) respond(wait(obstacle));
    else if (predecessor !== null) this.#remove(predecessor, respond);
    else this.#add({ ...request, peerURLs }, respond);
  }

  #isUnusedLearner({ id, isLearner, incarnation }: MemberRecord): boolean {
    return isLearner && incarnation === 0n && this.#ports.incarnationOf(id) === null;
  }

  #checkDead(member: MemberRecord | null): string | null {
    if (member === null) return null;
    const { replica } = this.#ports;
    if (replica.isConnected(member.id)) return stillRunning(member);
    const { nowMs, electionMs } = replica;
    const deadMs = DEAD_ELECTIONS * electionMs;
    if (nowMs - (this.#aliveMs.get(member.id) ?? nowMs) >= deadMs) return null;
    return `member ${hexId(member.id)} will be replaced once it has been disconnected for ${deadMs} ms`;
  }

  /** Checked before the removal too, so that a member is not removed without a replacement. */
  #checkLearnerLimit(predecessor: MemberRecord | null): string | null {
    const { options, replica } = this.#ports;
    const learners = replica.machine.members.filter((m) => m.isLearner && m !== predecessor);
    if (options.maxLearners <= 0 || learners.length < options.maxLearners) return null;
    const ids = learners.map(({ id }) => hexId(id)).join(', ');
    return `--max-learners is ${options.maxLearners}; learner ${ids} must first be promoted or removed`;
  }

  #remove({ id, name }: MemberRecord, respond: Respond): void {
    const { replica, probe } = this.#ports;
    const change = removal(replica.machine, id);
    this.#change(change, mayRemove(this.#ports, id), respond, () => {
      probe.log('warn', 'removing a dead member, because its replacement has started', {
        'remote-peer-id': hexId(id),
        name,
      });
      respond(wait('it is removing a member'));
    });
  }

  /** The learner has its name from the start, so that it can itself be replaced by name. */
  #add({ memberId, name, peerURLs }: AddRequest, respond: Respond): void {
    const change = addition(memberId, peerURLs, true, name);
    this.#change(change, mayAdd(this.#ports, true), respond, () => {
      respond({ type: 'added', memberId, promotes: true });
    });
  }

  #promote({ memberId }: PromoteRequest, respond: Respond): void {
    const { replica, probe } = this.#ports;
    const member = replica.machine.members.find(({ id }) => id === memberId);
    if (member?.isLearner === false) return respond({ type: 'ok' });
    // A learner publishes its incarnation through the log, so it has caught up with that entry.
    if (member === undefined || member.incarnation === 0n || !replica.isConnected(memberId)) {
      return respond(wait('the learner is not connected, or has not caught up'));
    }
    this.#disarmRemovedMembers();
    this.#change(promotion(memberId), mayPromote(this.#ports, memberId), respond, () => {
      probe.count('etcd_server_learner_promote_successes');
      respond({ type: 'ok' });
    });
  }

  /** The CORRUPT alarm of a replaced member would block writes until an operator disarms it. */
  #disarmRemovedMembers(): void {
    const { replica } = this.#ports;
    for (const { alarm, memberId: memberID } of replica.machine.alarms) {
      if (alarm !== AlarmType.CORRUPT || !replica.machine.isRemoved(memberID)) continue;
      const body = AlarmRequest.encode({ action: AlarmAction.DEACTIVATE, memberID, alarm });
      replica.propose(memberProposal(RequestField.ALARM, body), STEP_TIMEOUT_MS, () => undefined);
    }
  }

  #change(
    change: MembershipChange,
    rejection: ApiErrorCode | null,
    respond: Respond,
    applied: () => void,
  ): void {
    const fail = (code: ApiErrorCode): void => respond(wait(explain(code)));
    if (rejection !== null) return fail(rejection);
    proposeChange(this.#ports, change, STEP_TIMEOUT_MS, (result: ProposalResult) => {
      if (!result.ok) fail(result.code);
      else if (!result.result.ok) fail(result.result.code);
      else applied();
    });
  }
}

function explain(code: ApiErrorCode): string {
  if (code !== 'unhealthy-cluster') return failureOf(code).message;
  return 'too few voting members have been connected for 5 s to form a quorum after the change';
}
