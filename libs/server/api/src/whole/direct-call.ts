/**
 * A Call that came whole, from the first check to its answer: what `UnaryCall` is to one that was opened.
 * There may be a hundred thousand a second, so it is one object, and its answer goes straight to who asked.
 */
import {
  type UnaryServerCall,
  type UnaryResponder,
  type RequestHeaders,
  CallerMetadata,
  Status,
  type StatusCode,
  type WriteSequence,
} from '@conclave/base';
import type { ReadRound } from '@conclave/replica';
import type { MethodRow } from '@conclave/wire';
import type { ApiContext } from '../context.js';
import { type ApiErrorCode, failureOf } from '../error-table.js';
import { type PastCall, codeWhenLeft, keepIfSlow } from '../insight/slow.js';
import type { Awaited } from '../insight/where-it-waited.js';

/** What all Calls under one head share. */
export interface SharedHead {
  readonly api: ApiContext;
  readonly head: RequestHeaders;
  readonly row: MethodRow;
}

export abstract class DirectCall implements UnaryServerCall, PastCall {
  readonly callId: number;
  readonly body: Uint8Array;
  isFinished = false;
  startMs: number;
  awaited: Awaited = '';
  entry = 0;
  round: ReadRound | null = null;
  engineUs = 0;
  protected readonly shared: SharedHead;
  protected readonly place: WriteSequence | null;
  readonly #asker: UnaryResponder;
  readonly #timeoutMs: number | null;

  constructor(
    shared: SharedHead,
    asker: UnaryResponder,
    ticket: number,
    body: Uint8Array,
    timeoutMs: number | null,
    place: WriteSequence | null,
    startMs = shared.api.replica.nowMs,
  ) {
    this.shared = shared;
    this.#asker = asker;
    this.callId = ticket;
    this.body = body;
    this.#timeoutMs = timeoutMs;
    this.place = place;
    this.startMs = startMs;
  }

  get requestBytes(): number {
    return this.body.length;
  }

  get row(): MethodRow {
    return this.shared.row;
  }

  /** Made anew where its client is to be named: for those that were slow. */
  get head(): RequestHeaders {
    const { head } = this.shared;
    if (this.place === null || this.place.address === '') return head;
    const metadata = new Map(head.metadata).set(CallerMetadata.ADDRESS, this.place.address);
    return { ...head, metadata };
  }

  /** `nowMs`: for who knows what the time is. */
  reply(message: Uint8Array, nowMs = this.shared.api.replica.nowMs): void {
    if (this.isFinished) return;
    this.#over(Status.OK, message.length, nowMs);
    this.#asker.onResponse(this, message);
  }

  fail(code: ApiErrorCode): void {
    const failure = failureOf(code);
    this.end(failure.code, failure.message);
  }

  end(code: StatusCode, text: string): void {
    if (this.isFinished) return;
    this.#over(code, 0);
    this.#asker.onError(this, code, text);
  }

  cancel(): void {
    if (this.isFinished) return;
    const tookMs = this.shared.api.replica.nowMs - this.startMs;
    this.#over(codeWhenLeft(this.#timeoutMs, tookMs), 0);
    this.stop();
  }

  /** Nobody waits for it any more. */
  protected abstract stop(): void;

  /** Its time is to be counted: `tookMs` since `startMs`. */
  protected abstract count(isOk: boolean, tookMs: number): void;

  #over(code: StatusCode, answerBytes: number, nowMs = this.shared.api.replica.nowMs): void {
    this.isFinished = true;
    const { api, row } = this.shared;
    const tookMs = nowMs - this.startMs;
    this.count(code === Status.OK, tookMs);
    if (api.slow.mayBeSlow(row, tookMs, nowMs)) keepIfSlow(api, this, tookMs, code, answerBytes);
  }
}
