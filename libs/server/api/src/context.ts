/**
 * What every handler of this room shares: options, ports, headers, and the three ways a request takes:
 * through the log, as a linearizable read, or at once.
 */
import { NOBODY } from '@conclave/auth';
import { type RequestHeaders, CallerMetadata, NUMBER_MAX, type Revision } from '@conclave/base';
import {
  type Cancel,
  type Origin,
  type Proposal,
  type ProposalResult,
  type ReplicaErrorCode,
  type ReplicaView,
  memberProposal,
} from '@conclave/replica';
import { operationOf } from '@conclave/statemachine';
import { EtcdError, AlarmAction, AlarmRequest, AlarmType, RequestField } from '@conclave/wire';
import { Access } from './access.js';
import { Durations } from './durations.js';
import { HeaderEncoder } from './header.js';
import { Outlines } from './insight/outlines.js';
import { SlowCalls } from './insight/slow-calls.js';
import { type ApiOptions, type ApiPorts, QUOTA_BYTES_DEFAULT } from './options.js';
import { writeSessionOf } from './session-metadata.js';
import { SharedReads } from './shared-reads.js';
import { TokenSync } from './token-sync.js';
import type { UnaryCall } from './unary.js';
import { V2Times } from './v2-times.js';

/** etcd's request timeout is this and two election timeouts. */
const REQUEST_TIMEOUT_BASE_MS = 5_000;

/** etcd's default of --warning-apply-duration. */
const WARNING_APPLY_MS = 100;

/** Users that change faster than this many proposals: the caller is told so. */
export const TRIES = 4;

/** What a write was answered: its message without header, and the revision for the header. */
export type Written = (body: Uint8Array, revision: Revision) => void;

export class ApiContext {
  readonly options: ApiOptions;
  readonly ports: ApiPorts;
  readonly replica: ReplicaView;
  readonly durations: Durations;
  readonly access: Access;
  readonly tokenSync: TokenSync;
  readonly v2Times: V2Times;
  readonly outlines: Outlines;
  readonly slow: SlowCalls;
  readonly reads: SharedReads;
  readonly #headers: HeaderEncoder;
  #alarmUnderWay = false;

  constructor(options: ApiOptions, ports: ApiPorts) {
    this.options = options;
    this.ports = ports;
    this.replica = ports.replica;
    this.durations = new Durations(ports.probe);
    this.access = new Access(ports.replica, ports.auth);
    this.tokenSync = new TokenSync(ports.replica);
    this.v2Times = new V2Times(ports.replica);
    this.outlines = new Outlines(ports.replica, ports.scheduler);
    this.slow = new SlowCalls(ports.replica.clock.wallMs());
    this.reads = new SharedReads(ports.replica, this.requestTimeoutMs);
    this.#headers = new HeaderEncoder(ports.replica.clusterId, ports.replica.memberId);
  }

  /** How long a proposal or a linearizable read may take. */
  get requestTimeoutMs(): number {
    return REQUEST_TIMEOUT_BASE_MS + 2 * this.replica.electionMs;
  }

  /** The effective quota in bytes; Infinity when there is none. */
  get quotaBytes(): number {
    const { quotaBytes } = this.options;
    if (quotaBytes < 0) return Number.POSITIVE_INFINITY;
    return quotaBytes === 0 ? QUOTA_BYTES_DEFAULT : quotaBytes;
  }

  /** An encoded ResponseHeader of this moment. */
  header(revision: Revision): Uint8Array {
    return this.#headers.encode(revision, this.replica.term);
  }

  /** A whole answer: header at `revision`, then `body`. */
  answer(revision: Revision, body: Uint8Array): Uint8Array {
    return this.#headers.answer(revision, this.replica.term, body);
  }

  /** Answers with a header at the store's current revision. */
  reply(call: UnaryCall, body: Uint8Array): void {
    call.reply(this.answer(this.replica.machine.store.revision, body));
  }

  /** Answers with a header without revision, as all cluster calls have. */
  replyWithoutRevision(call: UnaryCall, body: Uint8Array): void {
    call.reply(this.answer(0, body));
  }

  /**
   * Proposes a request under the session that the call names, and hands over what it was answered; a
   * failure ends the call. Without `written` the answer is sent under the revision it was given.
   */
  write(
    call: UnaryCall,
    field: number,
    body: Uint8Array,
    written: Written | null = null,
    tries = TRIES,
  ): void {
    const session = writeSessionOf(call.head.metadata);
    if (session === null) return call.fail('bad-session');
    const caller = this.access.callerOf(call.head);
    if (typeof caller === 'string') return call.fail(caller);
    const wait = call.beginWait();
    if (wait === 0) return;
    const proposal: Proposal = {
      field,
      body,
      session: session.session,
      sequence: session.sequence,
      lowestUnanswered: session.lowestUnanswered,
      trace: call.head.trace ?? null,
      caller,
      origin: originOf(call.head),
    };
    call.awaited = 'propose';
    const startMs = tries === TRIES ? call.startMs : this.replica.nowMs;
    const cancel = this.replica.propose(proposal, this.requestTimeoutMs, (result) => {
      const isOk = result.ok && result.result.ok;
      // It was applied just now.
      if (result.ok) call.entry = this.replica.appliedIndex;
      this.durations.requestDone(operationOf(field), isOk, this.replica.nowMs - startMs);
      if (!isOk && tries > 1 && this.isOutdated(call.head, result)) {
        this.write(call, field, body, written, tries - 1);
      } else this.settle(call, result, written);
    });
    call.held(wait, cancel);
  }

  /** Proposes outside any session; judged by the rights of whoever calls. */
  ask(
    head: RequestHeaders,
    { field, body }: Pick<Proposal, 'field' | 'body'>,
    timeoutMs: number,
    done: (result: ProposalResult) => void,
    tries = TRIES,
  ): Cancel {
    const known = this.access.callerOf(head);
    const caller = typeof known === 'string' ? NOBODY : known;
    const proposal = { ...bare(field, body), caller, origin: originOf(head) };
    let cancel: Cancel | null = null;
    const first = this.replica.propose(proposal, timeoutMs, (result) => {
      if (tries === 1 || !this.isOutdated(head, result)) return done(result);
      cancel = this.ask(head, proposal, timeoutMs, done, tries - 1);
    });
    return () => (cancel ?? first)();
  }

  /**
   * Users or roles changed, or authentication was switched on, between the moment when the caller was
   * recognised and that of apply. Nothing was done, so the same may be asked again by whoever it is now.
   */
  isOutdated(head: RequestHeaders, result: ProposalResult): boolean {
    if (!result.ok || result.result.ok) return false;
    const { code } = result.result;
    if (code === 'old-auth-revision') return true;
    if (code !== 'user-empty') return false;
    const caller = this.access.callerOf(head);
    return typeof caller !== 'string' && caller.username !== '';
  }

  /** Hands over what a proposal came to; a failure ends the call. */
  settle(call: UnaryCall, result: ProposalResult, written: Written | null): void {
    if (call.ended) return;
    if (!result.ok) return call.fail(result.code);
    const applied = result.result;
    if (!applied.ok) return call.fail(applied.code);
    if (applied.body === null) return call.fail('answer-dropped');
    if (written !== null) written(applied.body, applied.revision);
    else call.reply(this.answer(applied.revision, applied.body));
  }

  /** Runs `read` once the local state is as new as this moment; a failure ends the call. */
  linearizable(call: UnaryCall, read: () => void): void {
    const wait = call.beginWait();
    if (wait === 0) return;
    call.awaited = 'read index';
    const done = (error: ReplicaErrorCode | null): void => {
      if (call.ended) return;
      call.round = this.replica.timeline.readRound;
      if (error !== null) call.fail(error);
      else read();
    };
    const trace = call.head.trace ?? null;
    const cancel = this.replica.linearizableRead(this.requestTimeoutMs, done, trace);
    call.held(wait, cancel);
  }

  /** A read of the store has ended that took so long; a slow one is logged and counted. */
  readDone(
    call: Pick<UnaryCall, 'engineUs'>,
    what: 'range' | 'txn',
    tookMs: number,
    answerBytes: number,
    isOk = true,
  ): void {
    if (what === 'range') this.durations.rangeDone(isOk, tookMs);
    if (tookMs >= 1) call.engineUs = Math.round(tookMs * 1_000);
    const warningMs = this.options.warningApplyMs ?? WARNING_APPLY_MS;
    if (tookMs < warningMs) return;
    this.ports.probe.count('etcd_server_slow_apply_total');
    this.ports.probe.log('warn', 'apply request took too long', {
      took: `${tookMs.toFixed(3)}ms`,
      'expected-duration': `${warningMs}ms`,
      prefix: `read-only ${what} `,
      'response-size': answerBytes,
    });
  }

  /**
   * The receiving member's own check of its quota, before any other check. False: the call
   * was refused, and alarm NOSPACE is on its way for this member. Apply does not look at sizes: they
   * differ between members, and apply must not.
   */
  hasRoomFor(call: Pick<UnaryCall, 'fail'>, costBytes: number): boolean {
    if (costBytes === 0) return true;
    if (this.#fits(costBytes)) return true;
    call.fail('no-space');
    if (this.#alarmUnderWay) return false;
    this.#alarmUnderWay = true;
    // An alarm stays until somebody disarms it: none for space that compactions are about to give back.
    this.replica.freeSpace(() => {
      this.#alarmUnderWay = false;
      if (!this.#fits(costBytes)) this.#raiseNoSpace();
    });
    return false;
  }

  #fits(costBytes: number): boolean {
    return this.ports.sizeBytes().inUse + costBytes < this.quotaBytes;
  }

  #raiseNoSpace(): void {
    const { memberId, machine } = this.replica;
    const raised = machine.alarms.some(
      (alarm) => alarm.memberId === memberId && alarm.alarm === AlarmType.NOSPACE,
    );
    if (raised || this.#alarmUnderWay) return;
    this.#alarmUnderWay = true;
    this.ports.probe.log('warn', 'message exceeded backend quota; raising alarm', {
      'quota-size-bytes': this.quotaBytes,
      error: EtcdError.NO_SPACE_ALARM,
    });
    const request = { action: AlarmAction.ACTIVATE, memberID: memberId, alarm: AlarmType.NOSPACE };
    this.replica.propose(
      memberProposal(RequestField.ALARM, AlarmRequest.encode(request)),
      this.requestTimeoutMs,
      () => void (this.#alarmUnderWay = false),
    );
  }
}

/** A gateway says where its client is, beside what changes the store. */
export function originOf({ metadata, peer }: RequestHeaders): Origin {
  const client = metadata.get(CallerMetadata.ADDRESS);
  if (client === undefined) return { client: peer.address, gateway: '' };
  return { client, gateway: peer.address };
}

/** The same for people. */
export function clientOf(head: RequestHeaders): string {
  const { client, gateway } = originOf(head);
  return gateway === '' ? client : `${client} ${gateway}`;
}

/** A proposal outside any session, which takes no rights. */
export function bare(field: number, body: Uint8Array): Proposal {
  return { field, body, session: 0n, sequence: 0, lowestUnanswered: 0 };
}

/** Quota as a wire number. */
export function wireBytes(bytes: number): number {
  return Number.isFinite(bytes) ? bytes : NUMBER_MAX;
}
