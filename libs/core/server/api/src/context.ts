/**
 * The state and operations that all RPC handlers share: options, ports, response headers, proposals
 * and linearizable reads.
 */
import { ANONYMOUS } from '@conclave/auth';
import {
  NUMBER_MAX,
  type RequestHeaders,
  type Revision,
  Status,
  type StatusCode,
  requestTimeoutMs,
} from '@conclave/base';
import type { MemoryLedger } from '@conclave/memory';
import type { RequestRunner } from '@conclave/overload';
import type { ResponseResult, WriteOutcome } from '@conclave/mvcc';
import {
  type Cancel,
  type Proposal,
  type ProposalResult,
  type ReadRound,
  type ReplicaErrorCode,
  type ReplicaView,
} from '@conclave/replica';
import { describeRequest, LockQueues, QueueKeys } from '@conclave/wire';
import { Access } from './auth/access.js';
import { Durations } from './call/durations.js';
import { HeaderEncoder } from './call/header-encoder.js';
import { appliedErrorOf } from './error-table.js';
import { type ApiOptions, type ApiPorts, QUOTA_BYTES_DEFAULT } from './options.js';
import { QuotaAdmission } from './quota/quota-admission.js';
import { memberLedger } from './quota/member-ledger.js';
import { WriteMemory } from './quota/write-memory.js';
import { SpaceGuard } from './quota/space-guard.js';
import { StateMemory } from './quota/state-memory.js';
import { originOf } from './call/call-scope.js';
import { CallSchedulers, rejectQueued } from './call/call-schedulers.js';
import { PROPOSAL_ATTEMPTS_MAX, SharedReads, WriteBatcher } from './call/batching.js';
import { TokenSync } from './auth/token-sync.js';
import type {
  CallListener,
  CallRecorder,
  ReadStep,
  UnaryCall,
  WriteCallback,
} from './call/unary-call.js';
import { WriteIds } from './call/write-ids.js';
import { localQueueSource } from './concurrency/internal-watch.js';
import { GapLog } from './watch/gap-log.js';

/** etcd's default of --warning-apply-duration. */
const WARNING_APPLY_MS = 100;

/** Implements one unary RPC. May throw `DecodeError` for a malformed request. */
export type UnaryMethod = (api: ApiContext, call: UnaryCall, body: Uint8Array) => void;

/** Waits for a linearizable read without being a unary call. */
export interface StreamReader {
  confirmed(error: ReplicaErrorCode | null): void;
}

export class ApiContext implements CallRecorder {
  readonly gapLog: GapLog;
  readonly options: ApiOptions;
  readonly ports: ApiPorts;
  readonly replica: ReplicaView;
  readonly durations: Durations;
  readonly access: Access;
  readonly quotas: QuotaAdmission;
  readonly memory: StateMemory;
  readonly ledger: MemoryLedger;
  readonly writeMemory: WriteMemory;
  readonly space: SpaceGuard;
  readonly tokenSync: TokenSync;
  readonly writeIds: WriteIds;
  /** Attached by optional features. */
  readonly listeners: CallListener[] = [];
  readonly writes = new WriteBatcher(this);
  readonly lockQueues = new LockQueues(localQueueSource(this));
  readonly queueKeys = new QueueKeys();
  /** The MemberRemove calls for this member. Some may have finished. */
  ownRemovals: UnaryCall[] = [];
  readonly schedulers: CallSchedulers;
  readonly reads: SharedReads<StreamReader>;
  readonly #unaryReads: SharedReads<UnaryCall>;
  /** When the most recent call finished. */
  #lastFinishMs = 0;
  readonly #headers: HeaderEncoder;
  readonly #readRunner: RequestRunner<UnaryCall> = {
    start: (call, nowMs) => {
      if (call.ticket?.wasQueued === true) {
        // Permissions cannot be checked while a snapshot is being loaded.
        if (this.access.isLoading) return call.fail('timeout');
        const reason = call.scope.unavailableReason(this.replica, null);
        if (reason !== null) return call.fail(reason);
      }
      (call.read as ReadStep<ApiContext>)(this, call, nowMs);
    },
    reject: rejectQueued,
    exceedsShare: (call) => call.reportShareExceeded(),
    expire: (call) => call.fail('timeout'),
  };

  constructor(options: ApiOptions, ports: ApiPorts) {
    this.options = options;
    this.ports = ports;
    this.replica = ports.replica;
    this.writeIds = new WriteIds(ports.replica);
    this.gapLog = new GapLog(ports.probe);
    this.durations = new Durations(ports.probe);
    this.access = new Access(ports.replica, ports.auth);
    this.quotas = new QuotaAdmission(ports, this.access, this.quotaBytes);
    this.ledger = memberLedger(options, ports);
    this.ledger.caches.add(this.access.cache);
    this.memory = new StateMemory(ports.replica.machine, this.ledger, ports.probe);
    this.writeMemory = new WriteMemory(ports.replica.machine, options, this.access, this.ledger);
    this.space = new SpaceGuard(ports, this.quotaBytes, this.memory, () => this.requestTimeoutMs);
    this.tokenSync = new TokenSync(ports.replica);
    this.schedulers = new CallSchedulers(options, ports, (start) => this.writes.batch(start));
    this.reads = new SharedReads(ports.replica, this.requestTimeoutMs, (readers, error) => {
      for (const reader of readers) reader.confirmed(error);
    });
    this.#unaryReads = new SharedReads(
      ports.replica,
      this.requestTimeoutMs,
      (calls, error, round) => this.#runReads(calls, error, round),
    );
    this.#headers = new HeaderEncoder(ports.replica.clusterId, ports.replica.memberId);
  }

  get nowMs(): number {
    return this.replica.nowMs;
  }

  record(call: UnaryCall, code: StatusCode, responseBytes: number, nowMs: number): void {
    this.#lastFinishMs = nowMs;
    const tookMs = nowMs - call.startMs;
    const { metricType } = call;
    if (metricType !== '') this.durations.requestDone(metricType, code === Status.OK, tookMs);
    for (const listener of this.listeners) listener.record(call, code, responseBytes, nowMs);
  }

  /** Keeps the caller's simple token, if there is one, from expiring until the result is called. */
  holdToken(headers: RequestHeaders): Cancel | null {
    const { access } = this;
    const token = access.isEnforced ? access.simpleToken(headers) : undefined;
    return token === undefined ? null : this.tokenSync.hold(token);
  }

  /** How long a proposal or a linearizable read may take. */
  get requestTimeoutMs(): number {
    return requestTimeoutMs(this.replica.electionMs);
  }

  /** The effective quota in bytes, or Infinity if there is none. */
  get quotaBytes(): number {
    const { quotaBytes } = this.options;
    if (quotaBytes < 0) return Number.POSITIVE_INFINITY;
    return quotaBytes === 0 ? QUOTA_BYTES_DEFAULT : quotaBytes;
  }

  /** Unlike Raft's term, this does not fall after a recovery (ADR 26). */
  get reportedTerm(): number {
    return this.replica.term + this.replica.machine.termOffset;
  }

  /** Encodes a ResponseHeader with the current term. */
  header(revision: Revision): Uint8Array {
    return this.#headers.encode(revision, this.reportedTerm);
  }

  /** Encodes a response that consists of a header at `revision`, followed by `body`. */
  encodeResponse(revision: Revision, body: Uint8Array): Uint8Array {
    return this.#headers.encodeResponse(revision, this.reportedTerm, body);
  }

  /** Responds with a header at the store's current revision. */
  reply(call: UnaryCall, body: Uint8Array): void {
    call.reply(this.encodeResponse(this.replica.machine.store.revision, body));
  }

  /** Responds with a header that has no revision, as the Cluster service does. */
  replyWithoutRevision(call: UnaryCall, body: Uint8Array): void {
    call.reply(this.encodeResponse(0, body));
  }

  /**
   * Proposes a request in the call's session, and passes the result to `written`. Without
   * `written`, the result is sent as the response. A failure ends the call.
   */
  write(
    call: UnaryCall,
    field: number,
    body: Uint8Array,
    written: WriteCallback | null = null,
  ): void {
    const { session } = call.scope;
    // Applying the write without its session would lose the protection against duplicates.
    const isMalformed = session === null || (session !== 0n && call.writeSequence === null);
    if (isMalformed) return call.fail('bad-session');
    if (call.scope.sessionStartMs !== 0 && !this.writeIds.admit(call, field)) return;
    call.field = field;
    call.body = body;
    call.written = written;
    this.writes.add(call);
  }

  /** Proposes a request outside any session, with the caller's permissions. */
  proposeAsCaller(
    headers: RequestHeaders,
    request: Pick<Proposal, 'field' | 'body' | 'isPerishable'>,
    timeoutMs: number,
    done: (result: ProposalResult) => void,
    tries = PROPOSAL_ATTEMPTS_MAX,
  ): Cancel {
    const known = this.access.callerOf(headers);
    const caller = typeof known === 'string' ? ANONYMOUS : known;
    const proposal = {
      ...bareProposal(request.field, request.body),
      ...request,
      caller,
      origin: originOf(headers),
    };
    let cancel: Cancel | null = null;
    const first = this.replica.propose(proposal, timeoutMs, (result) => {
      if (tries === 1 || !this.access.isOutdated(headers, result)) return done(result);
      cancel = this.proposeAsCaller(headers, request, timeoutMs, done, tries - 1);
    });
    return () => (cancel ?? first)();
  }

  /**
   * Passes the result of a proposal to `written`, or sends it as the response. A failure ends the
   * call.
   */
  settle(call: UnaryCall, result: ProposalResult, written: WriteCallback | null): void {
    if (call.isFinished) return;
    if (!result.ok) return call.fail(result.code);
    const applied = result.result;
    if (!applied.ok) {
      if (applied.code === 'write-id-expired') return this.writeIds.reject(call);
      if (applied.violation === undefined) return call.fail(applied.code);
      return this.quotas.rejections.full(call, applied.violation);
    }
    if (applied.body !== null) {
      if (written !== null) written(applied.body, applied.revision);
      else call.reply(this.encodeResponse(applied.revision, applied.body));
    } else if (applied.outcome === undefined) call.fail('answer-dropped');
    else this.#readResponse(call, applied.outcome, written);
  }

  #readResponse(call: UnaryCall, outcome: WriteOutcome, written: WriteCallback | null): void {
    const done = (result: ResponseResult): void => {
      if (!result.ok) call.fail(appliedErrorOf(result.code));
      else if (written !== null) written(result.body, result.revision);
      else this.replyWith(call, result);
    };
    call.hold(() => {
      const read = this.replica.machine.store.readResponse(outcome, done, written === null);
      return () => read.cancel();
    });
  }

  /** Sends a response that the store has read, or is streaming. */
  replyWith(call: UnaryCall, result: ResponseResult & { ok: true }, nowMs?: number): void {
    const response = this.encodeResponse(result.revision, result.body);
    call.reply(result.stream?.prepend(response) ?? response, nowMs);
  }

  /**
   * Runs `read` with the current time once the local state includes every write that was committed
   * before now. Ends the call if that cannot be confirmed.
   */
  linearizable(call: UnaryCall, read: ReadStep<ApiContext>): void {
    if (call.isFinished) return;
    call.awaited = 'read index';
    // The permission may be lost during the wait. A method that reads keys then checks those itself.
    call.read = call.row.permission === 'keys' ? read : withMethodCheck(read);
    if (call.trace === null) this.#unaryReads.add(call);
    else this.#addTracedRead(call);
  }

  /** Runs `read` as soon as the member has the capacity to read keys. */
  scheduleRead(call: UnaryCall, read: ReadStep<ApiContext>, isList: boolean, nowMs: number): void {
    call.read = read;
    if (call.scope.requestType === null) read(this, call, nowMs);
    else this.schedulers.submit(call, this.#readRunner, isList ? 'list' : 'get', nowMs);
  }

  /** Like `linearizable`, unless the call's metadata selects a serializable read. */
  readAsRequested(call: UnaryCall, read: () => void): void {
    if (call.scope.isSerializable) read();
    else this.linearizable(call, read);
  }

  /** The replica records one span per request, so a traced read is a batch of its own. */
  #addTracedRead(call: UnaryCall): void {
    const { replica } = this;
    const done = (error: ReplicaErrorCode | null): void =>
      this.#runReads([call], error, replica.latencies.readRound);
    call.hold(() => replica.linearizableRead(this.requestTimeoutMs, done, call.trace));
  }

  #runReads(
    calls: readonly UnaryCall[],
    error: ReplicaErrorCode | null,
    round: ReadRound | null,
  ): void {
    let { nowMs } = this.replica;
    for (const call of calls) {
      if (call.isFinished) continue;
      call.round = round;
      if (error === null) (call.read as ReadStep<ApiContext>)(this, call, nowMs);
      else call.fail(error);
      // A call reads the clock when it finishes, and the next one reuses that time.
      nowMs = call.isFinished ? this.#lastFinishMs : this.replica.nowMs;
    }
  }

  /** Records the duration of a store read, and logs and counts it if it was slow. */
  recordRead(
    call: Pick<UnaryCall, 'engineUs' | 'request' | 'row'>,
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
      request: describeRequest(call.row.request, call.request),
      'response-size': answerBytes,
    });
  }
}

function withMethodCheck(read: ReadStep<ApiContext>): ReadStep<ApiContext> {
  return (api, call, nowMs) => {
    const denial = api.access.checkMethod(call.row.permission, call.scope.headers);
    if (denial === null) read(api, call, nowMs);
    else call.fail(denial);
  };
}

/** Returns a proposal with no session and no caller. */
export function bareProposal(field: number, body: Uint8Array): Proposal {
  return { field, body, session: 0n, sequence: 0, lowestUnanswered: 0 };
}

/** Converts a quota, which may be Infinity, to a number that can be encoded. */
export function wireBytes(bytes: number): number {
  return Number.isFinite(bytes) ? bytes : NUMBER_MAX;
}
