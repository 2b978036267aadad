/**
 * What a running member does for automatic joining (ADR 20): it responds to members without data,
 * requests its own promotion, and stops using its data
 * if a CORRUPT alarm names it.
 */
import { hexId, quorumOf } from '@conclave/base';
import { type Member, Presence, type PresenceHostPorts, WaitLog } from '@conclave/member';
import {
  CHANGE_TIMEOUT_MS,
  type JoinRequest,
  type JoinResponse,
  type MemberStatus,
  checkToken,
  describeReply,
  isPermanentLearner,
} from '@conclave/recovery';
import type { Replica } from '@conclave/replica';
import { AlarmType } from '@conclave/wire';
import { Admission, type AdmissionPorts } from './admission.js';

const WAITING = 'waiting for promotion';
const POLL_MS = 250;

/** The ports that the host of a member provides. */
export interface AutoJoinHostPorts extends PresenceHostPorts {
  /** See `AdmissionPorts`. */
  readonly replaceDeadMs?: number | undefined;
}

export interface AutoJoinPorts extends AutoJoinHostPorts, AdmissionPorts {
  readonly replica: Replica;
  readonly peerURLs: readonly string[];
  /** Called once, if the other members can replace this one. */
  corrupt(message: string): void;
}

export class AutoJoin {
  readonly #ports: AutoJoinPorts;
  readonly #admission: Admission;
  readonly #presence: Presence;
  readonly #log: WaitLog;
  #pollMs = 0;
  #isPromoting = false;
  #wasLearner = false;
  #isCorrupt = false;

  constructor(ports: AutoJoinPorts) {
    this.#ports = ports;
    this.#admission = new Admission(ports);
    this.#presence = new Presence(ports);
    this.#log = new WaitLog(ports.replica.clock, ports.probe);
  }

  handle(request: JoinRequest, respond: (response: JoinResponse) => void): void {
    const rejection = checkToken(request, this.#ports.token);
    if (rejection !== null) respond(rejection);
    else if (request.type === 'status') respond(this.#status());
    else if (request.type === 'announce') respond({ type: 'ok' });
    else this.#admission.handle(request, respond);
  }

  /** Call this on every poll. */
  poll(nowMs: number): void {
    if (nowMs < this.#pollMs) return;
    this.#pollMs = nowMs + POLL_MS;
    this.#admission.poll(nowMs);
    this.#presence.poll(nowMs);
    // Until then, the state is historical.
    if (!this.#ports.replica.published) return;
    this.#requestPromotion();
    this.#checkAlarm();
  }

  #status(): MemberStatus {
    const { replica } = this.#ports;
    const { clusterId, memberId, term, isLeader } = replica;
    const members = (replica.published ? replica.machine.members : []).map((member) => ({
      id: member.id,
      name: member.name,
      peerURLs: member.peerURLs,
      isConnected: replica.isConnected(member.id),
      isPermanentLearner: isPermanentLearner(member),
    }));
    const incarnations = replica.machine.members
      .map(({ id, incarnation }) => this.#ports.incarnationOf(id) ?? incarnation)
      .filter((incarnation) => incarnation !== 0n);
    const { decision = null, createdWith } = this.#presence.record ?? {};
    const status = { clusterId, memberId, term, isLeader, members, incarnations };
    const awaitsStandby = replica.machine.missingStandbys > 0;
    return { type: 'member', ...status, decision, createdWith, awaitsStandby };
  }

  #requestPromotion(): void {
    const { replica, transport, token, peerURLs, probe } = this.#ports;
    const { clusterId, memberId, isLearner, leaderId } = replica;
    const { record } = this.#presence;
    if (record?.promotes !== true) return;
    if (this.#wasLearner && !isLearner && !replica.machine.isRemoved(memberId)) {
      probe.log('info', 'promoted to a voting member', { 'local-member-id': hexId(memberId) });
    }
    this.#wasLearner = isLearner;
    if (!isLearner || this.#isPromoting) return;
    const leader = replica.machine.members.find(({ id }) => id === leaderId);
    if (leader === undefined) return this.#log.report(WAITING, 'the cluster has no leader');
    this.#isPromoting = true;
    const { isSuccessor } = record;
    const request = { type: 'promote', token, peerURLs, clusterId, memberId, isSuccessor } as const;
    transport.send(leader.peerURLs, request, CHANGE_TIMEOUT_MS, (reply) => {
      this.#isPromoting = false;
      if (reply.type === 'ok') return;
      this.#log.report(WAITING, `leader ${hexId(leaderId)}: ${describeReply(reply)}`);
    });
  }

  /** If several members are corrupt, or the others have no quorum, an operator must decide. */
  #checkAlarm(): void {
    const { replica } = this.#ports;
    const { machine, memberId } = replica;
    const alarms = machine.alarms.filter(({ alarm }) => alarm === AlarmType.CORRUPT);
    if (this.#isCorrupt || alarms.length !== 1 || alarms[0]?.memberId !== memberId) return;
    const voters = machine.members.filter(({ isLearner }) => !isLearner);
    const others = voters.filter(({ id }) => id !== memberId && replica.isConnected(id));
    if (others.length < quorumOf(voters.length)) return;
    this.#isCorrupt = true;
    this.#ports.corrupt(`a CORRUPT alarm is active for member ${hexId(memberId)}`);
  }
}

/** The host passes the requests of other members to the result's `handle`. */
export function attachAutoJoin(member: Member, host: AutoJoinHostPorts): AutoJoin {
  const { replica, options, ports, incarnations } = member;
  const autoJoin = new AutoJoin({
    ...host,
    probe: ports.probe,
    replica,
    options: options.api,
    peerURLs: options.peerURLs,
    incarnationOf: (id) => incarnations.of(id),
    corrupt: (message) => ports.fatal(message, 'corrupt'),
  });
  member.attach({ poll: (nowMs) => autoJoin.poll(nowMs) });
  return autoJoin;
}
