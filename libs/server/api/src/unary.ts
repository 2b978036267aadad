/**
 * One unary call from open to end: takes the one request message, runs its handler, answers once.
 *
 * What the handler waits for is held here as a `Cancel`, so that a client that goes away stops the work
 * (what nobody waits for is not proposed).
 */
import {
  type RequestHeaders,
  EMPTY_BYTES,
  type LongMessage,
  type ServerCall,
  type ServerCallEvents,
  Status,
  type StatusCode,
  sendLong,
} from '@conclave/base';
import type { Cancel, ReadRound } from '@conclave/replica';
import { DecodeError, type MethodRow } from '@conclave/wire';
import type { ApiContext } from './context.js';
import { type ApiErrorCode, failureOf } from './error-table.js';
import { codeWhenLeft, keepIfSlow } from './insight/slow.js';
import type { Awaited, CallMoments } from './insight/where-it-waited.js';

export type UnaryHandler = (api: ApiContext, call: UnaryCall, body: Uint8Array) => void;

/** A method with one answer, and what answers it. */
export interface ServedUnary {
  readonly row: MethodRow;
  readonly unary: UnaryHandler;
}

export class UnaryCall implements ServerCallEvents, CallMoments {
  startMs = 0;
  awaited: Awaited = '';
  entry = 0;
  round: ReadRound | null = null;
  engineUs = 0;
  /** The request. */
  body: Uint8Array = EMPTY_BYTES;
  readonly #api: ApiContext;
  readonly #call: ServerCall;
  readonly #served: ServedUnary;
  #state: 'waiting' | 'working' | 'ended' = 'waiting';
  #cancel: Cancel | null = null;
  #onCancelled: (() => void) | null = null;
  #waits = 0;
  /** As what it is measured; '' for not at all. */
  #type = '';

  constructor(api: ApiContext, call: ServerCall, served: ServedUnary) {
    this.#api = api;
    this.#call = call;
    this.#served = served;
  }

  get head(): RequestHeaders {
    return this.#call.headers;
  }

  get row(): MethodRow {
    return this.#served.row;
  }

  get ended(): boolean {
    return this.#state === 'ended';
  }

  message(bytes: Uint8Array): void {
    if (this.#state !== 'waiting') return;
    this.#state = 'working';
    this.startMs = this.#api.replica.nowMs;
    this.body = bytes;
    try {
      this.#served.unary(this.#api, this, bytes);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      this.end(Status.INTERNAL, `grpc: error unmarshalling request: ${error.message}`);
    }
  }

  /** It is a read, and the time that it takes one of `type`. Writes are measured where they wait. */
  measure(type: string): void {
    this.#type = type;
  }

  /** Told before its answer leaves. */
  #over(code: StatusCode, answerBytes: number): void {
    const isAsked = this.#state === 'working';
    this.#state = 'ended';
    this.#cancel = null;
    if (!isAsked) return;
    const { replica, durations, slow } = this.#api;
    const nowMs = replica.nowMs;
    const tookMs = nowMs - this.startMs;
    if (this.#type !== '') durations.requestDone(this.#type, code === Status.OK, tookMs);
    if (slow.mayBeSlow(this.#served.row, tookMs, nowMs)) {
      keepIfSlow(this.#api, this, tookMs, code, answerBytes);
    }
  }

  halfClosed(): void {
    if (this.#state === 'waiting') this.end(Status.INTERNAL, 'unexpected EOF');
  }

  cancelled(): void {
    if (this.#state === 'ended') return;
    const cancel = this.#cancel;
    const tookMs = this.#api.replica.nowMs - this.startMs;
    this.#over(codeWhenLeft(this.#call.headers.timeoutMs, tookMs), 0);
    cancel?.();
    this.#onCancelled?.();
  }

  drained(): void {
    // One answer, whatever the credit.
  }

  /**
   * Begins to wait for something that can be stopped when the client goes away. `begin` may end in its
   * own turn and begin the next wait: the newest one is held.
   */
  hold(begin: () => Cancel): void {
    const wait = this.beginWait();
    if (wait !== 0) this.held(wait, begin());
  }

  /** `hold` in two steps, for hot paths: no closure. 0: nobody waits for this call, so begin nothing. */
  beginWait(): number {
    return this.#state === 'working' ? ++this.#waits : 0;
  }

  held(wait: number, cancel: Cancel): void {
    if (wait === this.#waits && !this.ended) this.#cancel = cancel;
  }

  /** Runs once if the client goes away before the answer. */
  onCancelled(task: () => void): void {
    this.#onCancelled = task;
  }

  reply(message: Uint8Array): void {
    if (this.#state === 'ended') return;
    this.#over(Status.OK, message.length);
    this.#call.send(message);
    this.#call.end(Status.OK, '');
  }

  /** The same with a message in pieces. */
  replyLong(message: LongMessage): void {
    if (this.#state === 'ended') return;
    this.#over(Status.OK, message.length);
    sendLong(this.#call, message);
    this.#call.end(Status.OK, '');
  }

  fail(code: ApiErrorCode): void {
    const failure = failureOf(code);
    this.end(failure.code, failure.message);
  }

  end(code: StatusCode, message: string): void {
    if (this.#state === 'ended') return;
    this.#over(code, 0);
    this.#call.end(code, message);
  }
}
