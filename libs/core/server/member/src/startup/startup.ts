/**
 * Starts a member: it observes what `decideStart` requests, and executes the plan. The node app and
 * the simulators all run this loop.
 *
 * Invariants: an incarnation is durable before it is reported, and a bootstrap decision before it is
 * reported or executed. Unusable data stays in place until the leader has added the replacement.
 * After a crash at any step, the next start decides again.
 */
import { ConclaveError, hexId } from '@conclave/base';
import {
  type Admission,
  CHANGE_TIMEOUT_MS,
  type Contents,
  type JoinRecord,
  type JoinReply,
  type JoinRequest,
  type JoinResponse,
  type KnownPeer,
  type MemberIdentity,
  type NewMember,
  type Plan,
  type RecoveryStatus,
  type StartFlags,
  type UnusableData,
  checkToken,
  consent,
  decideStart,
  describeReply,
  entryToSkipAgain,
  flagsDigest,
  forceOutcome,
  isUnknown,
  joinedClusterCreatedWith,
  markUnusable,
  newJoinRecord,
  problemOf,
  refuse,
  restoreFlags,
  storedDecision,
  wait,
  waitToJoin,
  writeJoinRecord,
} from '@conclave/recovery';
import { type StateSummary, epochIdFrom } from '@conclave/statemachine';
import { WaitLog } from '../join/wait-log.js';
import { JOINING_LOG, newClusterLog } from './initial-log.js';
import { moveMember } from './move-member.js';
import { Observer } from './observer.js';
import { type OpenedMember, checkSkippedEntry } from './open-member.js';
import type { Done, StartupPorts } from './ports.js';
import { becomeSoleVoter, type ForceOptions, soleVoterEntries } from './sole-voter.js';
import { StepFailure, type Steps, attempt, perform, runSteps } from './steps.js';

const RETRY_MS = 300;
/** Initial members usually start together, and need a few rounds to agree. */
const FIRST_RETRY_MS = 50;
const FIRST_RETRIES_MS = 3_000;

export interface StartedMember {
  readonly opened: OpenedMember;
  readonly plan: Plan;
  /** The members that are known before the log is applied. Empty after a restart. */
  readonly known: readonly KnownPeer[];
}

export class Startup {
  /** Whether `--force-new-cluster` is set, even if a request overrides it. */
  readonly #hasForceFlag: boolean;
  readonly #ports: StartupPorts;
  readonly #observer: Observer;
  readonly #isDryRun: boolean;
  readonly #waitLog: WaitLog;
  #plan: Plan | null = null;
  #isJoining = false;
  #isCreating = false;
  /** The role of the predecessor, which the cluster forgets when it removes that member. */
  #role = { staysLearner: false, isSuccessor: false };

  /** With `isDryRun`, only `plan` may be called. */
  constructor(flags: StartFlags, ports: StartupPorts, isDryRun = false) {
    this.#hasForceFlag = flags.force;
    this.#ports = ports;
    this.#isDryRun = isDryRun;
    this.#observer = new Observer(flags, ports, isDryRun, () => this.#prepareToJoin());
    this.#waitLog = new WaitLog(ports.clock, ports.probe);
  }

  /** The members from the flags or from discovery. */
  get configured(): StartFlags['initialCluster'] {
    const { configured } = this.#observer.latest;
    return configured && !isUnknown(configured) ? configured.members : this.#flags.initialCluster;
  }

  /** According to the data that the last plan has read. */
  get auth(): StateSummary['auth'] | undefined {
    return this.#observer.contents?.auth?.();
  }

  /** Whether the other members may have committed changes since this data was last used. */
  get mayBeBehind(): boolean {
    const { data, contents } = this.#observer;
    return data.type === 'member' && data.isInUse !== true && (contents?.members.length ?? 0) > 1;
  }

  /** What this process reports to its peers and to `conclavectl doctor` while it waits. */
  get status(): RecoveryStatus {
    const { facts } = this.#observer;
    const { flags, data, forceRecord, request } = facts;
    const start = { name: flags.name, plan: this.#plan?.type, reason: this.#plan?.reason };
    const contents = this.#observer.contents;
    if (data.type !== 'member' || !contents || this.#isJoining) {
      return {
        type: 'waiting',
        ...start,
        hasData: data.type !== 'empty',
        ...(flags.request?.point && { isRestoring: true }),
      };
    }
    const {
      committed,
      damage: _damage,
      salvage: _salvage,
      upgrade: _upgrade,
      auth: _auth,
      ...summary
    } = contents;
    const { clusterId, memberId } = data.identity;
    const autoJoins = flags.autoJoin !== null;
    const isForcing = request !== undefined || forceOutcome(facts) === null;
    const force = { hasForceRecord: forceRecord !== null, isForcing };
    const ids = { clusterId, memberId, dataDir: flags.dataDir, commitIndex: committed.index };
    return { type: 'member', ...start, ...summary, ...force, ...ids, autoJoins, hasLeader: false };
  }

  /** Responds to another member's request. */
  handle(request: JoinRequest, respond: (response: JoinResponse) => void): void {
    const observer = this.#observer;
    const rejection = checkToken(request, this.#flags.joinToken);
    // A member that was added later needs no token, so the cluster's ID counts too.
    if (request.type === 'announce' && (rejection === null || this.#isNamed(request.clusterId))) {
      observer.contacts.learn(request.peerURLs);
      return respond({ type: 'ok' });
    }
    if (rejection !== null) return respond(rejection);
    if (request.type !== 'status') return respond(wait('it is not the leader'));
    const decision = observer.data.type === 'empty' ? observer.joinRecord?.decision : null;
    if (decision) return respond({ type: 'bootstrapping', decision });
    if (request.confirms) observer.confirmations++;
    if (this.#isCreating) return respond(wait(`"${this.#flags.name}" is joining a cluster`));
    const own = consent({ ...observer.facts, ...observer.latest }, problemOf(observer.facts));
    respond(typeof own === 'string' ? wait(own) : own);
  }

  #isNamed(clusterId: bigint | undefined): boolean {
    return clusterId !== undefined && this.#observer.contacts.named.includes(clusterId);
  }

  /** Returns the plan for the current facts. */
  plan(done: Done<Plan>): void {
    runSteps(this.#decideFirst(null), done);
  }

  /**
   * Opens or creates the data, and waits for as long as the plan requires. `abandoned` is set if the
   * previous member in this process has stopped using its data.
   */
  start(abandoned: UnusableData | null, done: Done<StartedMember>): void {
    runSteps(this.#run(abandoned), (result) => {
      const { opened } = this.#observer;
      if (opened === null || !(result instanceof Error)) done(result);
      else opened.log.close(() => opened.engine.close(() => done(result)));
    });
  }

  *#run(abandoned: UnusableData | null): Steps<StartedMember> {
    for (let plan = yield* this.#decideFirst(abandoned); ;) {
      const next = yield* this.#execute(plan);
      if (next !== null && 'opened' in next) {
        if (this.#flags.request) this.#ports.disk.request.remove();
        return next;
      }
      plan = next ?? (yield* this.#decide());
    }
  }

  *#decideFirst(abandoned: UnusableData | null): Steps<Plan> {
    const observer = this.#observer;
    yield* observer.inspect();
    if (abandoned !== null && observer.data.type === 'member') {
      observer.data = { type: 'unusable', problem: abandoned };
    }
    const { joinRecord, facts } = observer;
    const hasFinalFlags = observer.data.type === 'empty' && facts.request === undefined;
    if (hasFinalFlags && joinRecord?.decision && storedDecision(facts) === null) {
      this.#record(newJoinRecord(joinRecord.incarnation));
    }
    return yield* this.#decide();
  }

  *#decide(): Steps<Plan> {
    const observer = this.#observer;
    for (observer.beginRound(); ;) {
      const decision = decideStart(observer.facts);
      if (decision.type !== 'observe') return decision;
      if (decision.fact === (this.#flags.autoJoin ? 'configured' : 'contacts'))
        this.#prepareToJoin();
      yield* observer.observe(decision.fact);
      // A directory that was reverted to a copy without data has an incarnation that has voted.
      const own = observer.joinRecord?.incarnation ?? 0n;
      const hasRun = ({ reply }: { reply: JoinReply }): boolean =>
        reply.type === 'member' && reply.incarnations.includes(own);
      if (observer.facts.contacts?.some(hasRun)) this.#renewIncarnation();
      if (observer.namesake.isRunning) this.#recordDuplicateName();
    }
  }

  /** It is stored, because both hosts may restart at once. */
  #recordDuplicateName(): void {
    const { joinRecord } = this.#observer;
    const { name } = this.#flags;
    if (joinRecord !== null && joinRecord.duplicateName !== name)
      this.#record({ ...joinRecord, duplicateName: name });
  }

  #prepareToJoin(): void {
    if (this.#isJoining) return;
    this.#isJoining = true;
    const problem = problemOf(this.#observer.facts);
    if (problem !== null || this.#incarnation === 0n) this.#renewIncarnation();
    if (problem === null || this.#isDryRun) return;
    const { probe } = this.#ports;
    if (problem.cause === 'removed') {
      return probe.log('warn', 'this member was removed; checking whether it may rejoin');
    }
    probe.log('warn', 'this member cannot use its data', {
      cause: problem.cause,
      error: problem.message,
      advice: 'the data stays in place unless the cluster admits a replacement for this member',
    });
  }

  /** Returns the member, the plan to execute instead, or null to decide again. */
  *#execute(plan: Plan): Steps<StartedMember | Plan | null> {
    const { disk, probe } = this.#ports;
    if (plan.type === 'bootstrap') {
      // The mark is gone before any member can follow the decision, so it creates at most one cluster.
      const failure = yield* attempt<void>((done) => this.#ports.removeFirstStartMark(done));
      if (failure instanceof Error)
        return { type: 'wait', activity: 'waiting for the backup store', reason: failure.message };
    }
    this.#plan = plan;
    if (plan.type !== 'wait' && plan.type !== 'refuse' && !('leader' in plan)) this.#announce(plan);
    switch (plan.type) {
      case 'refuse':
        if (plan.code === 'has-quorum') this.#recordForce('refused');
        throw new StepFailure(
          plan.code ? new ConclaveError(plan.code, plan.reason) : new Error(plan.reason),
        );
      case 'wait': {
        yield* this.#observer.listen();
        this.#waitLog.report(plan.activity, plan.reason, plan.needsOperator, plan.advice);
        const { flags, contacts, elapsedMs } = this.#observer.facts;
        // With `--auto-join`, the wait for announcements takes longer anyway.
        const isEarly = flags.autoJoin === null && contacts && elapsedMs < FIRST_RETRIES_MS;
        yield* perform((done) =>
          this.#ports.later(() => done(null), isEarly ? FIRST_RETRY_MS : RETRY_MS),
        );
        return null;
      }
      case 'convert':
        yield* perform((done) => disk.convert(done));
        return yield* this.#decideFirst(null);
      case 'prepare':
        return yield* this.#prepare(plan);
      case 'continue':
      case 'force':
      case 'copy':
        return { opened: yield* this.#reopen(plan.type), plan, known: [] };
      case 'bootstrap':
      case 'restore': {
        const { decision, restorePoint } = plan;
        if (decision !== null) {
          const own = { decision, flagsDigest: flagsDigest(this.#flags) };
          this.#record({ ...newJoinRecord(this.#incarnation), ...own });
          probe.log('info', 'bootstrapping a new cluster', identityFields(plan));
        } else if (this.#flags.request) {
          this.#record({ ...newJoinRecord(0n), createdWith: restoreFlags(this.#flags) });
        }
        return yield* this.#create(plan, plan, restorePoint);
      }
      case 'join':
      case 'replace':
        return yield* 'leader' in plan ? this.#apply(plan) : this.#create(plan, plan, null);
    }
  }

  *#prepare({ request, step }: Plan & { readonly type: 'prepare' }): Steps<Plan> {
    const { disk } = this.#ports;
    const { data, contents } = this.#observer;
    if (step === 'drop') {
      disk.request.remove();
      return yield* this.#decideFirst(data.type === 'unusable' ? data.problem : null);
    }
    if (step === 'move') yield* perform((done) => disk.moveAside('saved', done));
    if (step === 'copy') yield* perform((done) => disk.copyAside(request.createdMs, done));
    this.#observer.adopt(request);
    if (step === 'copy' && contents?.salvage)
      yield* this.#salvage(contents.salvage.identity, contents);
    return yield* this.#decideFirst(null);
  }

  /** The member may have lost votes, so its new log already removes the other members. */
  *#salvage(self: MemberIdentity, contents: Contents): Steps<void> {
    const { disk, probe } = this.#ports;
    const options = this.#forceOptions('force', self.memberId, contents);
    yield* perform((done) =>
      disk.salvage((term, index) => soleVoterEntries(self, term, index, options), done),
    );
    probe.log('warn', 'continuing from the readable part of damaged data', {
      error: contents.damage ?? '',
      'last-index': contents.lastIndex,
    });
  }

  #forceOptions(type: 'force' | 'copy', memberId: bigint, contents?: Contents): ForceOptions {
    const epochId = contents?.epochs.length ? epochIdFrom(this.#ports.newIncarnation()) : null;
    // The standbys of a copy belong to its original.
    const members = type === 'force' ? (contents?.members ?? []) : [];
    const removedStandbys = members.filter((m) => m.isStandby && m.id !== memberId).length;
    const feature = contents?.clusterFeature ?? 0;
    const gap = this.#flags.revisionGap;
    return { gap, epochId, feature, removedStandbys, hasFlag: this.#hasForceFlag };
  }

  #announce({ type, reason, warnings = [] }: Plan): void {
    const { probe } = this.#ports;
    probe.log('info', 'chose a start-up plan', { plan: type, reason });
    for (const { message, advice } of warnings) probe.log('warn', message, { advice });
    const isSkipped = warnings.some(({ isSkippedRestore }) => isSkippedRestore);
    probe.gauge('conclave_server_restore_skipped', isSkipped ? 1 : 0);
  }

  *#reopen(type: 'continue' | 'force' | 'copy'): Steps<OpenedMember> {
    const observer = this.#observer;
    const { disk, probe } = this.#ports;
    // Only a mixed directory is still closed.
    if (observer.opened === null) yield* perform((done) => disk.unmix(done));
    const opened = (observer.opened ??= yield* perform<OpenedMember>((done) =>
      disk.open(null, done, this.#flags.skipEntry),
    ));
    const record = observer.joinRecord ?? newJoinRecord(0n);
    const wasCopy = record.isCopy === true;
    const isCopy = (wasCopy || type === 'copy') && this.#flags.backupUrl === '';
    if (isCopy !== wasCopy) writeJoinRecord(disk.joinRecord, { ...record, isCopy });
    if (type !== 'continue') {
      const options = this.#forceOptions(type, opened.memberId, observer.contents);
      yield* perform((done) => becomeSoleVoter(opened, options, probe, done));
      if (type === 'copy')
        yield* perform((done) => moveMember(opened, this.#flags.advertisePeerURLs, done));
      // An earlier record would outlive a withdrawn request. Until now, a crash repeats the forced start.
      const { skipEntry: skippedEntry } = this.#flags;
      if (skippedEntry !== '')
        writeJoinRecord(disk.joinRecord, { ...record, isCopy, skippedEntry });
      if (this.#hasForceFlag) this.#recordForce('done');
    }
    if (!this.#hasForceFlag && observer.facts.forceRecord !== null) disk.forceRecord.write(null);
    if (observer.joinRecord?.unusable) markUnusable(disk.joinRecord, null);
    const entry = entryToSkipAgain(observer.facts, observer.contents);
    if (entry === undefined || checkSkippedEntry(opened.log, entry, probe) !== null) return opened;
    return { ...opened, skippedIndex: Number.parseInt(entry, 10) };
  }

  *#create(plan: Plan, member: NewMember, restorePoint: string | null): Steps<StartedMember> {
    const { disk } = this.#ports;
    const { clusterId, memberId, known } = member;
    const incarnation = this.#isJoining ? this.#incarnation : this.#ports.newIncarnation();
    const identity = { clusterId, memberId, incarnation };
    const initialLog = plan.type === 'bootstrap' ? newClusterLog(known) : JOINING_LOG;
    this.#isCreating = true;
    if (restorePoint !== null)
      yield* perform((done) => disk.restore(identity, known, restorePoint, done));
    const bootstrap = restorePoint === null ? { identity, initialLog } : null;
    const opened = yield* perform<OpenedMember>((done) => disk.open(bootstrap, done));
    // A member that has replaced its data must not treat a leftover flag as new.
    if (this.#hasForceFlag) this.#recordForce('done');
    return { opened, plan, known };
  }

  /** Every request is idempotent, and is repeated until the leader has added this member. */
  *#apply(plan: Plan & Admission): Steps<StartedMember | Plan> {
    const { disk, probe, transport } = this.#ports;
    const { name, feature, joinToken: token, advertisePeerURLs: peerURLs } = this.#flags;
    const { leader, predecessor, replaced } = plan;
    const { clusterId, members: known } = leader;
    if (predecessor !== null)
      this.#role = { staysLearner: predecessor.isPermanentLearner, isSuccessor: true };
    const { isSuccessor } = this.#role;
    const staysLearner = this.#flags.standby || this.#role.staysLearner;
    const own = {
      memberId: this.#incarnation,
      name,
      feature,
      staysLearner,
      // A successor does not grow the cluster, even if its predecessor has already been removed.
      votersMax: isSuccessor ? undefined : this.#observer.contacts.votersMax,
      committed: replaced?.committed,
    };
    const request = {
      type: 'add',
      token,
      peerURLs,
      clusterId,
      ...own,
    } as const;
    const urls = known.find(({ id }) => id === leader.memberId)?.peerURLs ?? [];
    this.#observer.hasApplied = true;
    const reply = yield* perform<JoinReply>((done) =>
      transport.send(urls, request, CHANGE_TIMEOUT_MS, done),
    );
    if (reply.type === 'rejected') return refuse(`cannot join: ${reply.reason}`);
    if (reply.type === 'id-used') this.#renewIncarnation();
    if (reply.type !== 'added')
      return waitToJoin(`leader ${hexId(leader.memberId)}: ${describeReply(reply)}`);
    this.#announce(plan);
    this.#isCreating = true;
    if (replaced !== null) yield* perform((done) => disk.moveAside(replaced.cause, done));
    this.#observer.data = { type: 'empty' };
    const createdWith = joinedClusterCreatedWith(this.#observer.facts, clusterId);
    const { promotes } = reply;
    this.#record({ ...newJoinRecord(this.#incarnation), promotes, isSuccessor, createdWith });
    const member = { clusterId, memberId: reply.memberId, known };
    probe.log('info', 'joining the cluster as a learner', identityFields(member));
    return yield* this.#create(plan, member, null);
  }

  get #flags(): StartFlags {
    return this.#observer.flags;
  }

  get #incarnation(): bigint {
    return this.#observer.joinRecord?.incarnation ?? 0n;
  }

  /** With unusable data, the new incarnation exists only in memory until the data is moved aside. */
  #renewIncarnation(): void {
    const unusable =
      this.#observer.data.type === 'empty' ? null : this.#observer.joinRecord?.unusable;
    this.#record({ ...newJoinRecord(this.#ports.newIncarnation()), unusable: unusable ?? null });
  }

  #record(record: JoinRecord): void {
    this.#observer.joinRecord = record;
    if (this.#observer.data.type === 'empty' && !this.#isDryRun)
      writeJoinRecord(this.#ports.disk.joinRecord, record);
  }

  #recordForce(outcome: 'done' | 'refused'): void {
    this.#ports.disk.forceRecord.write(`${`${outcome} ${this.#flags.skipEntry}`.trim()}\n`);
  }
}

function identityFields({ clusterId, memberId }: NewMember): Record<string, string> {
  return { 'cluster-id': hexId(clusterId), 'local-member-id': hexId(memberId) };
}
