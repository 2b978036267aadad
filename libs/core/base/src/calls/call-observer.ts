/**
 * Lets metrics, tracing, traffic statistics and the access log observe calls on their way to a
 * `CallHandler`. Observation never changes which handler code runs.
 */
import { EMPTY_BYTES } from '../bytes.js';
import { MESSAGE_PREFIX_BYTES, sendFramed } from './framed-messages.js';
import type { ChunkedMessage } from './chunked-message.js';
import { type CallHandler, type ServerCall, type ServerCallEvents, sendChunked } from './call.js';
import { type RequestHeaders } from './request-headers.js';
import { Status, type StatusCode } from './status.js';
import { type TraceSpan } from '../ports/trace.js';
import { withTraceSpan } from '../ports/tracer.js';
import type { UnaryHandler, UnaryResponder, UnaryServerCall, WriteSequence } from './unary-call.js';
import { collectUnary } from './unary-adapter.js';

/** Receives the events of all calls that share one set of request headers. */
export interface CallObserver {
  /** The headers that the handler receives. */
  readonly headers: RequestHeaders;
  /** While this is false, new calls are not observed. Defaults to true. */
  readonly isActive?: boolean;
  /** If true, a second request message is ignored, and a missing one ends the call, as in etcd. */
  readonly takesOneMessage?: boolean;
  /** Returns the `startMs` for `ended`. */
  startTime?(): number;
  /** Returns the span of the call if it is sampled. The span is ended with the call. */
  started(): TraceSpan | null;
  received?(message: Uint8Array): void;
  sent?(messages: number, bytes: number): void;
  /** `request` is empty unless the call takes one message and has received it. */
  ended?(code: StatusCode, startMs: number, request: Uint8Array, responseBytes: number): void;
  /** A batch of unary calls has been dispatched. */
  flushed?(): void;
  /** Returns a receiver for the contents of a new call, or null to ignore them. */
  inspect?(writeSequence: WriteSequence | null): CallInspector | null;
}

/** Receives the messages and the status of one call. It must neither modify nor consume a message. */
export interface CallInspector {
  /** Runs before the handler receives the message. */
  request(message: Uint8Array): void;
  /** The handler of a stream has returned from the last `request`. */
  dispatched?(): void;
  /** Runs before the transport receives the message. Batches of watch events are not reported. */
  response(message: Uint8Array | ChunkedMessage): void;
  ended(code: StatusCode, text: string): void;
}

/** The status that is recorded for a call that its handler did not end. */
const INCOMPLETE = {
  eof: { code: Status.UNKNOWN, text: 'EOF' },
  cancelled: { code: Status.CANCELLED, text: 'canceled by the client' },
  expired: { code: Status.DEADLINE_EXCEEDED, text: 'deadline exceeded' },
} as const;

/** Implements `CallHandler.unary` for an observed `handler`. */
export function observeUnary(handler: CallHandler, observer: CallObserver): UnaryHandler | null {
  const inner = handler.unary?.(observer.headers) ?? null;
  return inner === null ? null : new ObservedUnaryHandler(handler, inner, observer);
}

/** Implements `CallHandler.open` for an observed `handler`. */
export function observeCall(
  handler: CallHandler,
  observer: CallObserver,
  call: ServerCall,
): ServerCallEvents {
  if (observer.isActive === false) return handler.open(call);
  const startMs = observer.startTime?.() ?? 0;
  const unary = observeUnary(handler, observer);
  if (unary === null) return new ObservedStream(call, observer, startMs).open(handler);
  return collectUnary(unary, call, (reason) => {
    const { code, text } = INCOMPLETE[reason];
    endSpan(observer.started(), code, text);
    observer.ended?.(code, startMs, EMPTY_BYTES, 0);
  });
}

function endSpan(span: TraceSpan | null, code: StatusCode, text: string): void {
  if (span === null) return;
  span.set('rpc.grpc.status_code', code);
  span.end(code === Status.OK ? '' : text || `code ${code}`);
}

class ObservedUnaryHandler implements UnaryHandler {
  readonly #handler: CallHandler;
  readonly #inner: UnaryHandler;
  readonly #observer: CallObserver;

  constructor(handler: CallHandler, inner: UnaryHandler, observer: CallObserver) {
    this.#handler = handler;
    this.#inner = inner;
    this.#observer = observer;
  }

  handle(
    responder: UnaryResponder,
    callId: number,
    message: Uint8Array,
    timeoutMs: number | null,
    writeSequence: WriteSequence | null,
  ): UnaryServerCall {
    const observer = this.#observer;
    if (observer.isActive === false) {
      return this.#inner.handle(responder, callId, message, timeoutMs, writeSequence);
    }
    const span = observer.started();
    observer.received?.(message);
    const inspector = observer.inspect?.(writeSequence) ?? null;
    inspector?.request(message);
    const call = new ObservedUnaryCall(responder, callId, message, observer, span, inspector);
    const inner = span === null ? this.#inner : this.#tracedHandler(span);
    call.inner = inner.handle(call, callId, message, timeoutMs, writeSequence);
    if (span !== null) inner.flush();
    return call;
  }

  /** The span travels in the headers, so a sampled call needs a handler of its own. */
  #tracedHandler(span: TraceSpan): UnaryHandler {
    // Earlier calls must not be overtaken.
    this.#inner.flush();
    return this.#handler.unary?.(withTraceSpan(this.#observer.headers, span)) ?? this.#inner;
  }

  flush(): void {
    this.#inner.flush();
    this.#observer.flushed?.();
  }
}

/** Acts as the call towards the transport, and as the responder towards the handler. */
class ObservedUnaryCall implements UnaryResponder, UnaryServerCall {
  readonly callId: number;
  readonly requestBytes: number;
  isFinished = false;
  inner: UnaryServerCall | null = null;
  readonly #request: Uint8Array;
  readonly #responder: UnaryResponder;
  readonly #observer: CallObserver;
  readonly #span: TraceSpan | null;
  readonly #inspector: CallInspector | null;
  readonly #startMs: number;

  constructor(
    responder: UnaryResponder,
    callId: number,
    request: Uint8Array,
    observer: CallObserver,
    span: TraceSpan | null,
    inspector: CallInspector | null,
  ) {
    this.#responder = responder;
    this.callId = callId;
    this.requestBytes = request.length;
    this.#request = request;
    this.#observer = observer;
    this.#span = span;
    this.#inspector = inspector;
    this.#startMs = observer.startTime?.() ?? 0;
  }

  onResponse(_call: UnaryServerCall, message: Uint8Array | ChunkedMessage): void {
    if (this.isFinished) return;
    this.#span?.mark('reply');
    this.#observer.sent?.(1, message.length);
    this.#inspector?.response(message);
    this.#finish(Status.OK, '', message.length);
    this.#responder.onResponse(this, message);
  }

  onShareExceeded(): void {
    this.#responder.onShareExceeded?.();
  }

  onHighPriority(): void {
    this.#responder.onHighPriority?.();
  }

  onError(_call: UnaryServerCall, code: StatusCode, text: string): void {
    if (this.isFinished) return;
    this.#finish(code, text, 0);
    this.#responder.onError(this, code, text);
  }

  cancel(isExpired?: boolean): void {
    if (this.isFinished) return;
    const { code, text } = isExpired ? INCOMPLETE.expired : INCOMPLETE.cancelled;
    this.#finish(code, text, 0);
    this.inner?.cancel(isExpired);
  }

  #finish(code: StatusCode, text: string, responseBytes: number): void {
    this.isFinished = true;
    endSpan(this.#span, code, text);
    this.#inspector?.ended(code, text);
    this.#observer.ended?.(code, this.#startMs, this.#request, responseBytes);
  }
}

/** Acts as the call towards the handler, and as its events towards the transport. */
class ObservedStream implements ServerCall, ServerCallEvents {
  readonly headers: RequestHeaders;
  readonly #call: ServerCall;
  readonly #observer: CallObserver;
  readonly #span: TraceSpan | null;
  readonly #inspector: CallInspector | null;
  readonly #startMs: number;
  #events: ServerCallEvents | null = null;
  #isFinished = false;
  #hasReplied = false;
  #hasMessage = false;
  #request = EMPTY_BYTES;
  #responseBytes = 0;

  constructor(call: ServerCall, observer: CallObserver, startMs: number) {
    this.#call = call;
    this.#observer = observer;
    this.#startMs = startMs;
    this.#span = observer.started();
    this.#inspector = observer.inspect?.(null) ?? null;
    this.headers =
      this.#span === null ? observer.headers : withTraceSpan(observer.headers, this.#span);
  }

  open(handler: CallHandler): this {
    const events = handler.open(this);
    if (!this.#isFinished) this.#events = events;
    return this;
  }

  send(message: Uint8Array): boolean {
    return !this.#observeSent(message) || this.#call.send(message);
  }

  get acceptsStreamed(): boolean {
    return this.#call.acceptsStreamed === true;
  }

  sendChunked(message: ChunkedMessage): boolean {
    return !this.#observeSent(message) || sendChunked(this.#call, message);
  }

  sendFramed(framed: Uint8Array, count: number): boolean {
    const bytes = framed.length - count * MESSAGE_PREFIX_BYTES;
    return !this.#countSent(count, bytes) || sendFramed(this.#call, framed, count);
  }

  #observeSent(message: Uint8Array | ChunkedMessage): boolean {
    if (!this.#countSent(1, message.length)) return false;
    this.#inspector?.response(message);
    return true;
  }

  /** Returns false if the call has finished, so that nothing may be sent. */
  #countSent(messages: number, bytes: number): boolean {
    if (this.#isFinished) return false;
    if (!this.#hasReplied) this.#span?.mark('reply');
    this.#hasReplied = true;
    this.#responseBytes += bytes;
    this.#observer.sent?.(messages, bytes);
    return true;
  }

  end(code: StatusCode, message: string): void {
    if (this.#isFinished) return;
    this.#finish(code, message);
    this.#call.end(code, message);
  }

  pauseInput(): void {
    this.#call.pauseInput();
  }

  resumeInput(): void {
    this.#call.resumeInput();
  }

  message(bytes: Uint8Array): void {
    if (this.#isFinished || (this.#hasMessage && this.#observer.takesOneMessage)) return;
    this.#hasMessage = true;
    if (this.#observer.takesOneMessage) this.#request = bytes;
    this.#observer.received?.(bytes);
    this.#inspector?.request(bytes);
    this.#events?.message(bytes);
    this.#inspector?.dispatched?.();
  }

  halfClosed(): void {
    const events = this.#events;
    if (this.#hasMessage || !this.#observer.takesOneMessage) return events?.halfClosed();
    this.end(INCOMPLETE.eof.code, INCOMPLETE.eof.text);
    events?.cancelled();
  }

  cancelled(isExpired?: boolean): void {
    if (this.#isFinished) return;
    const events = this.#events;
    const { code, text } = isExpired ? INCOMPLETE.expired : INCOMPLETE.cancelled;
    this.#finish(code, text);
    events?.cancelled(isExpired);
  }

  drained(): void {
    this.#events?.drained();
  }

  #finish(code: StatusCode, text: string): void {
    this.#isFinished = true;
    this.#events = null;
    endSpan(this.#span, code, text);
    this.#inspector?.ended(code, text);
    this.#observer.ended?.(code, this.#startMs, this.#request, this.#responseBytes);
  }
}
