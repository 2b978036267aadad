/**
 * The state of one unary call, from its request to its response.
 *
 * A member may serve 100,000 calls per second, so a call is a single object: it is also its own
 * Raft proposal and its own entry in a batch of linearizable reads. It holds the cancel function
 * of the operation that it waits for, so the work stops if the client goes away.
 */
import { type Caller, ANONYMOUS } from '@conclave/auth';
import {
  type ChunkedMessage,
  EMPTY_BYTES,
  type RequestHeaders,
  type Revision,
  Status,
  type StatusCode,
  StreamedMessage,
  type TraceSpan,
  type UnaryResponder,
  type UnaryServerCall,
  type WriteSequence,
  withWriteSequence,
} from '@conclave/base';
import type { RequestScheduler, ScheduledRequest, Ticket } from '@conclave/overload';
import type { Cancel, GroupCancel, RequestOrigin, Proposal, ReadRound } from '@conclave/replica';
import type { MethodRow, RangeRequest } from '@conclave/wire';
import type { CallScope } from './call-scope.js';
import { type ApiErrorCode, failureOf } from '../error-table.js';

/** Receives the result of a write: the response without its header, and the header's revision. */
export type WriteCallback = (body: Uint8Array, revision: Revision) => void;

/** Reads the store once a linearizable read is confirmed. `Context` is always `ApiContext`. */
export type ReadStep<Context> = (api: Context, call: UnaryCall, nowMs: number) => void;

/** Measures the duration of calls. */
export interface CallListener {
  /** Runs before the response is sent. */
  record(call: UnaryCall, code: StatusCode, responseBytes: number, nowMs: number): void;
}

export interface CallRecorder extends CallListener {
  readonly nowMs: number;
}

export type WaitPhase = '' | 'propose' | 'read index' | 'ask leader';

export class UnaryCall implements UnaryServerCall, Proposal, ScheduledRequest {
  readonly scope: CallScope;
  readonly callId: number;
  readonly request: Uint8Array;
  readonly timeoutMs: number | null;
  readonly writeSequence: WriteSequence | null;
  isFinished = false;
  /** False until the call has been admitted. Only admitted calls are measured. */
  isStarted = false;
  /** The `type` label of a read's duration metric, or empty. Writes are measured per proposal. */
  metricType = '';

  // Timing details for the slow-request log.
  startMs: number;
  awaited: WaitPhase = '';
  entry = 0;
  round: ReadRound | null = null;
  engineUs = 0;

  readonly clientAddress: string;
  scheduler: RequestScheduler | null = null;
  ticket: Ticket | null = null;

  // The pending proposal.
  field = 0;
  body: Uint8Array = EMPTY_BYTES;
  caller: Caller = ANONYMOUS;
  client: NonNullable<Proposal['client']> | null = null;
  written: WriteCallback | null = null;
  /** Set if the write was proposed again. */
  retry: { readonly attempt: number; readonly startMs: number } | null = null;

  // The pending linearizable read.
  read: ReadStep<never> | null = null;
  /** Stored here so that a Range needs no closure for `read`. */
  range: RangeRequest | null = null;

  readonly #recorder: CallRecorder;
  readonly #responder: UnaryResponder;
  #requestHeaders: RequestHeaders | null = null;
  #cancel: GroupCancel | null = null;
  #cancelIndex = 0;
  /** Counts calls of `hold`, so that a nested one takes precedence. */
  #holds = 0;
  #onFinished: ((isCancelled: boolean) => void) | null = null;

  constructor(
    recorder: CallRecorder,
    scope: CallScope,
    responder: UnaryResponder,
    callId: number,
    request: Uint8Array,
    timeoutMs: number | null,
    writeSequence: WriteSequence | null,
    startMs: number,
  ) {
    this.#recorder = recorder;
    this.scope = scope;
    this.#responder = responder;
    this.callId = callId;
    this.request = request;
    this.timeoutMs = timeoutMs;
    this.writeSequence = scope.session === 0n ? null : (writeSequence ?? scope.writeSequence);
    this.clientAddress = writeSequence?.address || scope.origin.client;
    this.startMs = startMs;
  }

  /** The headers with this call's timeout and write sequence. Hot paths use `scope.headers`. */
  get headers(): RequestHeaders {
    const { headers } = this.scope;
    return (this.#requestHeaders ??= {
      ...headers,
      timeoutMs: this.timeoutMs,
      metadata: withWriteSequence(headers.metadata, this.writeSequence),
    });
  }

  get row(): MethodRow {
    return this.scope.row;
  }

  get requestBytes(): number {
    return this.request.length;
  }

  get session(): bigint {
    return this.scope.session ?? 0n;
  }

  get sequence(): number {
    return this.writeSequence === null ? 0 : this.writeSequence.sequence;
  }

  get lowestUnanswered(): number {
    return this.writeSequence === null ? 0 : this.writeSequence.lowest;
  }

  get origin(): RequestOrigin {
    const { writeSequence, scope } = this;
    if (writeSequence === null || writeSequence.address === '') return scope.origin;
    return { client: writeSequence.address, gateway: scope.headers.peer.address };
  }

  get trace(): TraceSpan | null {
    return this.scope.headers.trace ?? null;
  }

  /**
   * Starts an operation that is cancelled if the client goes away. If it completes synchronously
   * and starts another one, the call keeps the later one. Does nothing if the call has finished.
   */
  hold(begin: () => Cancel): void {
    if (this.isFinished) return;
    const hold = ++this.#holds;
    const cancel = begin();
    if (hold === this.#holds && !this.isFinished) this.#cancel = cancel;
  }

  /** Like `hold`, for the proposal at `index` of a group. */
  holdProposal(cancel: GroupCancel, index: number): void {
    if (this.isFinished) return;
    this.#holds++;
    this.#cancel = cancel;
    this.#cancelIndex = index;
  }

  /** Runs `task` once, when the call finishes for any reason. */
  onFinished(task: (isCancelled: boolean) => void): void {
    const earlier = this.#onFinished;
    const both = (isCancelled: boolean): void => {
      earlier?.(isCancelled);
      task(isCancelled);
    };
    this.#onFinished = both;
  }

  /** Pass `nowMs` if the time is known, because reading the clock is a large part of a get. */
  reply(message: Uint8Array | ChunkedMessage, nowMs = this.#recorder.nowMs): void {
    if (this.isFinished) return;
    if (message instanceof StreamedMessage && this.entry === 0)
      this.scheduler?.streaming(this, message);
    else this.scheduler?.finished(this, message.length, nowMs);
    this.#finish(Status.OK, message.length, nowMs);
    this.#onFinished?.(false);
    this.#responder.onResponse(this, message);
  }

  reportShareExceeded(): void {
    this.#responder.onShareExceeded?.();
  }

  reportHighPriority(): void {
    this.#responder.onHighPriority?.();
  }

  fail(code: ApiErrorCode): void {
    const failure = failureOf(code);
    this.end(failure.code, failure.message);
  }

  end(code: StatusCode, message: string): void {
    if (this.isFinished) return;
    const { nowMs } = this.#recorder;
    this.scheduler?.finished(this, 0, nowMs);
    this.#finish(code, 0, nowMs);
    this.#onFinished?.(false);
    this.#responder.onError(this, code, message);
  }

  cancel(): void {
    if (this.isFinished) return;
    const cancel = this.#cancel;
    const { nowMs } = this.#recorder;
    this.scheduler?.abandoned(this);
    // The client measures its deadline on its own clock, so allow a margin.
    const isLate = this.timeoutMs !== null && nowMs - this.startMs >= 0.95 * this.timeoutMs;
    this.#finish(isLate ? Status.DEADLINE_EXCEEDED : Status.CANCELLED, 0, nowMs);
    cancel?.(this.#cancelIndex);
    this.#onFinished?.(true);
  }

  #finish(code: StatusCode, responseBytes: number, nowMs: number): void {
    this.isFinished = true;
    this.#cancel = null;
    if (this.isStarted) this.#recorder.record(this, code, responseBytes, nowMs);
  }
}
