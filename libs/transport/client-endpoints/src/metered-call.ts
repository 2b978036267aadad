/**
 * A call on its way from the transport to the handler: counted, traced if it is sampled, and held to its
 * method's shape. (A class of its own for sampled calls would slow all the others down: where two kinds
 * of calls come along, the engine inlines neither.)
 *
 * It stands between the two as both a `ServerCall` and a `ServerCallEvents`, one object a call. A
 * method that takes one message gets exactly one: a second is ignored and a missing one ends the
 * call with UNKNOWN `EOF`, as in etcd.
 */
import {
  type CallHandler,
  type RequestHeaders,
  type LongMessage,
  MESSAGE_HEAD_BYTES,
  type ServerCall,
  type ServerCallEvents,
  Status,
  type StatusCode,
  type TraceSpan,
  sendFramed,
  sendLong,
} from '@conclave/base';

import type { MethodMeter } from './method-meter.js';

export class MeteredCall implements ServerCall, ServerCallEvents {
  readonly headers: RequestHeaders;
  readonly #call: ServerCall;
  readonly #meter: MethodMeter;
  /** Only where somebody will ask how long it took. */
  readonly #startMs: number;
  /** Null: the call is not traced. */
  readonly #span: TraceSpan | null;
  #events: ServerCallEvents | null = null;
  #isOver = false;
  #hasReplied = false;
  #hasMessage = false;
  #requestBytes = 0;
  #responseBytes = 0;

  /** `head` is what the handler sees; `call.head` is the transport's. */
  constructor(call: ServerCall, head: RequestHeaders, meter: MethodMeter, span: TraceSpan | null) {
    this.#call = call;
    this.headers = head;
    this.#meter = meter;
    this.#span = span;
    const isTimed = meter.isTimed || head.timeoutMs !== null;
    this.#startMs = isTimed ? meter.nowMs() : 0;
    meter.started.add(1);
  }

  start(handler: CallHandler): void {
    const events = handler.open(this);
    if (!this.#isOver) this.#events = events;
  }

  // The handler's side.

  send(message: Uint8Array): boolean {
    if (this.#isOver) return true;
    this.#count(message.length);
    return this.#call.send(message);
  }

  sendLong(message: LongMessage): boolean {
    if (this.#isOver) return true;
    this.#count(message.length);
    return sendLong(this.#call, message);
  }

  #count(bytes: number): void {
    const meter = this.#meter;
    if (this.#span !== null) this.#replies(this.#span);
    meter.sent.add(1);
    meter.sentBytes.add(bytes);
    this.#responseBytes += bytes;
  }

  sendFramed(framed: Uint8Array, count: number): boolean {
    if (this.#isOver) return true;
    const meter = this.#meter;
    const bytes = framed.length - count * MESSAGE_HEAD_BYTES;
    if (this.#span !== null) this.#replies(this.#span);
    meter.sent.add(count);
    meter.sentBytes.add(bytes);
    this.#responseBytes += bytes;
    return sendFramed(this.#call, framed, count);
  }

  end(code: StatusCode, message: string): void {
    if (this.#isOver) return;
    this.#finish(code, message);
    this.#call.end(code, message);
  }

  pauseInput(): void {
    this.#call.pauseInput();
  }

  resumeInput(): void {
    this.#call.resumeInput();
  }

  // The transport's side.

  message(bytes: Uint8Array): void {
    if (this.#isOver) return;
    const meter = this.#meter;
    if (meter.takesOneMessage && this.#hasMessage) return;
    this.#hasMessage = true;
    meter.received.add(1);
    meter.receivedBytes.add(bytes.length);
    this.#requestBytes += bytes.length;
    this.#events?.message(bytes);
  }

  halfClosed(): void {
    if (this.#isOver) return;
    if (this.#meter.takesOneMessage && !this.#hasMessage) {
      const events = this.#events;
      this.end(Status.UNKNOWN, 'EOF');
      events?.cancelled();
      return;
    }
    this.#events?.halfClosed();
  }

  cancelled(): void {
    if (this.#isOver) return;
    const events = this.#events;
    const code = this.#meter.leftWith(this.headers.timeoutMs, this.#startMs);
    const isLate = code === Status.DEADLINE_EXCEEDED;
    this.#finish(code, isLate ? 'deadline exceeded' : 'canceled by the client');
    events?.cancelled();
  }

  drained(): void {
    this.#events?.drained();
  }

  #replies(span: TraceSpan): void {
    if (this.#hasReplied) return;
    this.#hasReplied = true;
    span.mark('reply');
  }

  #finish(code: StatusCode, message: string): void {
    this.#isOver = true;
    this.#events = null;
    const span = this.#span;
    if (span !== null) {
      span.set('rpc.grpc.status_code', code);
      span.end(code === Status.OK ? '' : message || `code ${code}`);
    }
    const { address } = this.headers.peer;
    this.#meter.over(code, this.#startMs, address, this.#requestBytes, this.#responseBytes);
  }
}
