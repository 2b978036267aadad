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
import {
  type AddRequest,
  CHANGE_TIMEOUT_MS,
  type JoinResponse,
  type PromoteRequest,
  findPredecessor,
  isPermanentLearner,
  sharesUrl,
  stillRunning,
  wait,
} from '@conclave/recovery';
import { memberProposal } from '@conclave/replica';
import { type MemberRecord, featureTooLow } from '@conclave/statemachine';
import { AlarmAction, AlarmRequest, AlarmType, RequestField } from '@conclave/wire';

/** A member is dead once it has been disconnected for this many election timeouts. */
const DEAD_ELECTIONS = 5;
const STEP_TIMEOUT_MS = CHANGE_TIMEOUT_MS / 2;

/** How long a removed member's place is reserved for its replacement. Enough to repeat a lost request. */
const RESERVATION_MS = 3 * CHANGE_TIMEOUT_MS;

const REMOVING = wait('it is removing a member');
const OTHER_TIMELINE = wait(
  "this member's data has committed entries that the cluster lacks, so it is not replaced " +
    'automatically; do not delete it, and run `conclavectl doctor` with its data directory',
);

type Respond = (response: JoinResponse) => void;

export interface AdmissionPorts extends MembershipContext {
  readonly probe: Probe;
  /** The incarnation that has connected to this member under that ID, or null if none has. */
  incarnationOf(id: bigint): bigint | null;
  /** If positive, a new member of any name replaces one that has been dead for this long. */
  readonly replaceDeadMs?: number | undefined;
}

export class Admission {
  readonly #ports: AdmissionPorts;
  /** When each member was last connected, or else when it was first seen in the member list. */
  #aliveMs = new Map<bigint, number>();
  #isBusy = false;
  /** The last learner for which a dead voter of another name was removed. */
  #replacementId = 0n;
  /** By name, when a member was removed for an applicant that has not been added yet. */
  readonly #reservations = new Map<string, number>();

  constructor(ports: AdmissionPorts) {
    this.#ports = ports;
  }

  /** Call this several times per second, in any role. */
  poll(nowMs: number): void {
    const { replica } = this.#ports;
    const aliveMs = (id: bigint): number =>
      replica.isConnected(id) ? nowMs : (this.#aliveMs.get(id) ?? nowMs);
    this.#aliveMs = new Map(replica.machine.members.map(({ id }) => [id, aliveMs(id)]));
    for (const [name, sinceMs] of this.#reservations) {
      if (nowMs - sinceMs >= RESERVATION_MS) this.#reservations.delete(name);
    }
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
    const { name, feature, staysLearner } = request;
    // The ID of a permanent learner differs from its incarnation. See `isPermanentLearner`.
    const memberId = staysLearner ? BigInt.asUintN(64, ~request.memberId) : request.memberId;
    const peerURLs = parsePeerUrls(request.peerURLs);
    if (peerURLs === null || name === '' || memberId === 0n) {
      return respond({ type: 'rejected', reason: 'the name, ID or peer URLs are invalid' });
    }
    if (feature < machine.feature) {
      return respond({ type: 'rejected', reason: featureTooLow(machine.feature, feature) });
    }
    if (this.#lacksEntriesOf(request)) return respond(OTHER_TIMELINE);
    const own = machine.members.find(({ id }) => id === memberId);
    if (own !== undefined && this.#isUnusedLearner(own)) {
      return respond({ type: 'added', memberId, promotes: !staysLearner });
    }
    if (own !== undefined || machine.isRemoved(memberId)) return respond({ type: 'id-used' });
    if (machine.leaving.length > 0) return respond(REMOVING);
    const predecessor = findPredecessor(machine.members, { name, peerURLs });
    if (typeof predecessor === 'string') return respond(wait(predecessor));
    if (predecessor?.name === '' && this.#isUnusedLearner(predecessor)) {
      return respond({ type: 'added', memberId: predecessor.id, promotes: false });
    }
    // An applicant at the same URL shows that the operator has already moved the forked data aside.
    const isElsewhere = predecessor !== null && !sharesUrl(predecessor.peerURLs, peerURLs);
    if (isElsewhere && this.#isForked(predecessor)) return respond(wait(hasForked(predecessor)));
    const isFull = this.#isFull(request);
    const expired = this.#replaceable().filter((member) => this.#isExpired(member));
    // A new member that died before its promotion would otherwise block all later ones.
    const replaced =
      predecessor ?? expired.find((m) => m.isLearner) ?? (isFull ? expired[0] : undefined);
    if (isFull && replaced === undefined) return respond(wait(this.#explainFull(request)));
    const obstacle = this.#checkDead(predecessor) ?? this.#checkLearnerLimit(replaced);
    if (obstacle !== null) respond(wait(obstacle));
    else if (replaced === undefined) this.#add({ ...request, memberId, peerURLs }, respond);
    // Continues at once, so that the role is not lost if the applicant crashes.
    else if (staysLearner) this.#remove(replaced, respond, () => this.#admit(request, respond));
    else {
      this.#remove(replaced, respond, () => {
        this.#reservations.set(name, this.#ports.replica.nowMs);
        if (predecessor === null && !replaced.isLearner) this.#replacementId = memberId;
        respond(REMOVING);
      });
    }
  }

  /** Whether adding the applicant without a removal would exceed the size of its discovery token. */
  #isFull({ name, votersMax, staysLearner }: AddRequest): boolean {
    if (votersMax === undefined || staysLearner || this.#reservations.has(name)) return false;
    return this.#futureVoters() >= votersMax;
  }

  /** Includes the learners that will request their promotion, and the reserved places. */
  #futureVoters(): number {
    const { members } = this.#ports.replica.machine;
    return members.filter((member) => !isPermanentLearner(member)).length + this.#reservations.size;
  }

  #explainFull({ votersMax }: AddRequest): string {
    // A cluster that has outgrown the limit is still full after a removal.
    const orRemove =
      this.#futureVoters() === votersMax ? ', or remove it with `conclavectl member remove`' : '';
    const replacing = this.#ports.replaceDeadMs
      ? 'It replaces a member once that has been unreachable for --replace-dead-after'
      : `To replace a dead member, use its --name${orRemove}`;
    return (
      `the discovery token is full: the cluster already has ${this.#futureVoters()} members. If this member ` +
      'is meant for another cluster, give it a new token. To add it to this one, restart it with ' +
      `--grow-to ${this.#futureVoters() + 1}. ${replacing}`
    );
  }

  /**
   * The disconnected members that one of another name may replace, longest dead first. A forked member
   * is not among them, because it may hold the only copy of some writes.
   */
  #replaceable(): MemberRecord[] {
    const { replica, replaceDeadMs = 0 } = this.#ports;
    if (replaceDeadMs <= 0) return [];
    return replica.machine.members
      .filter((member) => !replica.isConnected(member.id) && !isPermanentLearner(member))
      .filter((member) => !this.#isForked(member))
      .sort((a, b) => this.#deadForMs(b) - this.#deadForMs(a));
  }

  #isForked({ id }: MemberRecord): boolean {
    return this.#ports.replica.timeline.forks.some(({ peerId }) => peerId === id);
  }

  #isExpired(member: MemberRecord): boolean {
    const { replaceDeadMs = 0 } = this.#ports;
    return this.#checkDead(member) === null && this.#deadForMs(member) >= replaceDeadMs;
  }

  #deadForMs({ id }: MemberRecord): number {
    const { nowMs } = this.#ports.replica;
    return nowMs - (this.#aliveMs.get(id) ?? nowMs);
  }

  /** The applicant's data may then be the only copy of acknowledged writes. */
  #lacksEntriesOf({ committed }: AddRequest): boolean {
    return committed !== undefined && this.#ports.replica.timeline.lacks(committed);
  }

  #isUnusedLearner({ id, isLearner, incarnation }: MemberRecord): boolean {
    return isLearner && incarnation === 0n && this.#ports.incarnationOf(id) === null;
  }

  #checkDead(member: MemberRecord | null): string | null {
    if (member === null) return null;
    const { replica } = this.#ports;
    if (replica.isConnected(member.id)) return stillRunning(member);
    const deadMs = DEAD_ELECTIONS * replica.electionMs;
    if (this.#deadForMs(member) >= deadMs) return null;
    return `member ${hexId(member.id)} will be replaced once it has been disconnected for ${deadMs} ms`;
  }

  /** Checked before the removal too, so that a member is not removed without a replacement. */
  #checkLearnerLimit(predecessor: MemberRecord | undefined): string | null {
    const { options, replica } = this.#ports;
    const learners = replica.machine.members.filter(
      (m) => m.isLearner && !m.isStandby && m !== predecessor,
    );
    if (options.maxLearners <= 0 || learners.length < options.maxLearners) return null;
    const ids = learners.map(({ id }) => hexId(id)).join(', ');
    return `--max-learners is ${options.maxLearners}; learner ${ids} must first be promoted or removed`;
  }

  #remove(
    { id, name }: MemberRecord,
    respond: Respond,
    removed = (): void => respond(REMOVING),
  ): void {
    const { replica, probe } = this.#ports;
    const change = removal(replica.machine, id);
    // The member may return while the change waits.
    const check = (): ApiErrorCode | null =>
      replica.isConnected(id) ? 'dropped' : mayRemove(this.#ports, id);
    this.#change(change, check, respond, () => {
      probe.log('warn', 'removing a dead member, because its replacement has started', {
        'remote-peer-id': hexId(id),
        name,
      });
      removed();
    });
  }

  /**
   * The learner has its name from the start, so that it can itself be replaced by name. A permanent one
   * is added as an operator would add it, which is how `isPermanentLearner` recognizes it.
   */
  #add({ memberId, name, peerURLs, staysLearner }: AddRequest, respond: Respond): void {
    const change = addition(memberId, peerURLs, true, staysLearner ? '' : name);
    // That check expects the number of voters to grow, which a replacement does not cause.
    const check = (): ApiErrorCode | null =>
      this.#replaceable().length > 0 ? null : mayAdd(this.#ports, true);
    this.#change(change, check, respond, () => {
      this.#reservations.delete(name);
      respond({ type: 'added', memberId, promotes: !staysLearner });
    });
  }

  #promote({ memberId, isSuccessor }: PromoteRequest, respond: Respond): void {
    const { replica, probe } = this.#ports;
    const member = replica.machine.members.find(({ id }) => id === memberId);
    if (member?.isLearner === false) return respond({ type: 'ok' });
    // A learner publishes its incarnation through the log, so it has caught up with that entry.
    if (member === undefined || member.incarnation === 0n || !replica.isConnected(memberId)) {
      return respond(wait('the learner is not connected, or has not caught up'));
    }
    if (replica.machine.leaving.length > 0) return respond(REMOVING);
    const check = (): ApiErrorCode | null => mayPromote(this.#ports, memberId);
    const dead = this.#replaceable().find(({ isLearner }) => !isLearner);
    const hasReplaced = isSuccessor === true || this.#replacementId === memberId;
    if (check() === null && dead !== undefined && !hasReplaced) {
      return this.#replace(dead, memberId, respond);
    }
    this.#disarmRemovedMembers();
    this.#change(promotion(memberId), check, respond, () => {
      probe.count('etcd_server_learner_promote_successes');
      respond({ type: 'ok' });
    });
  }

  /** The learner is ready. It waits until the voter has returned or is removed, which costs no tolerance. */
  #replace(dead: MemberRecord, learnerId: bigint, respond: Respond): void {
    if (!this.#isExpired(dead)) {
      return respond(
        wait(
          `member ${hexId(dead.id)} will be replaced unless it returns within --replace-dead-after`,
        ),
      );
    }
    this.#remove(dead, respond, () => {
      this.#replacementId = learnerId;
      respond(REMOVING);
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
    mayChange: () => ApiErrorCode | null,
    respond: Respond,
    applied: () => void,
  ): void {
    const fail = (code: ApiErrorCode): void => respond(wait(explain(code)));
    const { replica } = this.#ports;
    const { term } = replica;
    const { members } = replica.machine;
    // The change was derived from this membership, by this leader.
    const check = (): ApiErrorCode | null =>
      replica.term === term && replica.machine.members === members ? mayChange() : 'dropped';
    proposeChange(
      this.#ports,
      () => change,
      check,
      STEP_TIMEOUT_MS,
      (result) => {
        if (!result.ok) fail(result.code);
        else if (!result.result.ok) fail(result.result.code);
        else applied();
      },
    );
  }
}

function hasForked({ id }: MemberRecord): string {
  return (
    `member ${hexId(id)} has the same name, but it has forked, so it is not replaced ` +
    'automatically; keep its data, and run `conclavectl doctor` with the endpoints of all members. ' +
    `If that data is already saved or lost, run \`conclavectl member remove ${hexId(id)}\``
  );
}

function explain(code: ApiErrorCode): string {
  if (code === 'dropped') return 'the cluster changed during the request';
  if (code !== 'unhealthy-cluster') return failureOf(code).message;
  return (
    'too few voting members have been connected for 5 s to form a quorum after the change; if a member of ' +
    'another name is permanently lost, remove it with `conclavectl member remove`, or set --replace-dead-after on all members'
  );
}
