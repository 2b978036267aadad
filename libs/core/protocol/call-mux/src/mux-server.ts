/**
 * The server side of a multiplexed connection: dispatches its calls to a `CallHandler`.
 *
 * A call counts as open until its `end` frame has been sent, so a client that never reads cannot
 * accumulate more than `callsMax`. Closing the connection cancels every call.
 *
 * A small request that arrives in one frame goes to the method's `UnaryHandler`, if there is one.
 * Handlers are flushed after each socket message.
 */
import {
  type UnaryServerCall,
  type UnaryResponder,
  type CallHandler,
  type RequestHeaders,
  EMPTY_METADATA,
  ChunkedMessage,
  NumberMap,
  type PeerIdentity,
  Status,
  type StatusCode,
  StreamedMessage,
  type UnaryHandler,
  withWriteSequence,
  SMALL_REQUEST_BYTES,
  UNCOUNTED_REQUESTS,
  detachBytes,
} from '@conclave/base';
import {
  EtcdError,
  LINK_UNARY_BYTES_MAX,
  type LinkFrame,
  type MembersFrame,
  type UnaryFrame,
} from '@conclave/wire';
import { MuxServerCall, type MuxServerContext, DEADLINE_TEXT } from './mux-server-call.js';
import { UnaryDeadlines } from './unary-deadlines.js';
import { CallScheduler } from './call-scheduler.js';
import { ReceivedHeaderTable, type ReceivedHeaders } from './header-table.js';
import { LinkBudget } from './inbound.js';
import type { FrameSocketEvents, MessageSocket } from './message-socket.js';
import { type CallsOptions, type CallsPorts, LARGE_REQUEST_CREDITS } from './options.js';
import { readFrames } from './read-frames.js';

const UNKNOWN_HEADERS_TEXT = 'the call refers to headers that were never sent';
/** Placeholder headers for a call whose handler has already finished. */
const EMPTY_HEADERS = { metadata: EMPTY_METADATA, timeoutMs: null } as const;
/** Behind this many unsent bytes, a response gets a call of its own, whose ticket counts it. */
const BACKLOG_BYTES = 8 * 1024 * 1024;

export class MuxServer implements FrameSocketEvents {
  readonly #socket: MessageSocket;
  readonly #options: CallsOptions;
  readonly #handler: CallHandler;
  readonly #peer: PeerIdentity;
  readonly #scheduler: CallScheduler;
  readonly #context: MuxServerContext;
  readonly #headerTable = new ReceivedHeaderTable();
  readonly #calls = new Map<number, MuxServerCall>();
  /** The calls that a `UnaryHandler` is processing. */
  readonly #unaryCalls = new NumberMap<UnaryServerCall>();
  /** Null if the client enforces deadlines. */
  readonly #deadlines: UnaryDeadlines | null;
  /** The handlers that received calls from the current socket message. */
  #unflushedHandlers: UnaryHandler[] = [];
  readonly #ports: CallsPorts;
  readonly #onClosed: (reason: string) => void;
  #awaitsPong = false;
  #closed = false;

  /** `peer` identifies the client in `RequestHeaders.peer`. */
  constructor(
    socket: MessageSocket,
    options: CallsOptions,
    handler: CallHandler,
    peer: PeerIdentity,
    onClosed: (reason: string) => void,
    ports: CallsPorts,
  ) {
    this.#socket = socket;
    this.#options = options;
    this.#handler = handler;
    this.#peer = peer;
    this.#scheduler = new CallScheduler(socket, options, ports.scheduler);
    this.#context = {
      options,
      scheduler: this.#scheduler,
      budget: new LinkBudget(options.linkBytesMax),
      account: ports.account ?? UNCOUNTED_REQUESTS.account(),
      deadlines: ports.deadlines,
      requestCreditBytes: options.callCreditBytes,
      sendsLengths: false,
      onFinished: (callId) => this.#calls.delete(callId),
    };
    this.#deadlines =
      ports.deadlines && new UnaryDeadlines(ports.deadlines, (callId) => this.#exceeded(callId));
    this.#onClosed = onClosed;
    this.#ports = ports;
  }

  get openCalls(): number {
    return this.#calls.size + this.#unaryCalls.size + this.#scheduler.responsesWaiting;
  }

  /** Whether every unary call has ended, including those that the client sent before the last `ping`. */
  get isSettled(): boolean {
    return !this.#awaitsPong && this.#unaryCalls.size + this.#scheduler.responsesWaiting === 0;
  }

  ping(): void {
    this.#awaitsPong = true;
    this.#scheduler.control({ type: 'ping', token: 0 });
  }

  /** Sends the current leader and membership to the client. */
  pushMembers(frame: MembersFrame): void {
    if (!this.#closed) this.#scheduler.control(frame);
  }

  /** Enables single-frame calls. The client must support them. */
  allowUnary(): void {
    this.#scheduler.allowUnary();
  }

  /**
   * Enables what links between servers add to the protocol of clients: streamed responses announce their
   * length, and a request of up to 2 MiB needs no credit. Both sides must call this first.
   */
  useLinkFrames(): void {
    this.allowUnary();
    this.#context.sendsLengths = true;
    this.#context.requestCreditBytes = LARGE_REQUEST_CREDITS * this.#options.callCreditBytes;
  }

  /** Requests that the client open no more calls and close the connection after its last one. */
  drain(reason: string): void {
    if (!this.#closed) this.#scheduler.control({ type: 'refusal', code: 'stopping', text: reason });
  }

  /** Ends all open calls with UNAVAILABLE and then closes the connection. */
  abort(reason: string): void {
    for (const call of [...this.#calls.values()]) call.abort(Status.UNAVAILABLE, reason);
    for (const call of this.#unaryCalls.values()) this.#abort(call, Status.UNAVAILABLE, reason);
    // Deferred, so that the `end` frames are sent first.
    this.#ports.scheduler.yieldTo(() => this.#socket.close(reason));
  }

  #abort(call: UnaryServerCall, status: StatusCode, reason: string): void {
    call.cancel(status === Status.DEADLINE_EXCEEDED);
    this.#onError(call, status, reason);
  }

  #exceeded(callId: number): void {
    const call = this.#unaryCalls.get(callId);
    if (call !== undefined) this.#abort(call, Status.DEADLINE_EXCEEDED, DEADLINE_TEXT);
  }

  close(reason: string): void {
    this.#socket.close(reason);
  }

  message(bytes: Uint8Array): void {
    for (const frame of readFrames(this.#socket, bytes, 'violation')) {
      if (this.#closed) break;
      this.#frame(frame);
    }
    const handlers = this.#unflushedHandlers;
    if (handlers.length === 0) return;
    this.#unflushedHandlers = [];
    for (const handler of handlers) handler.flush();
  }

  #frame(frame: LinkFrame): void {
    switch (frame.type) {
      case 'unary':
        return this.#unary(frame);
      case 'head':
        return this.#headerTable.store(frame);
      case 'open': {
        const { callId, method, metadata, timeoutMs } = frame;
        this.#open(callId, { method, metadata, timeoutMs, peer: this.#peer })?.begin(this.#handler);
        return;
      }
      case 'data':
        return this.#data(frame.callId, frame.fragment, frame.last);
      case 'half-close':
        return this.#halfClose(frame.callId);
      case 'cancel':
        return this.#cancel(frame.callId);
      case 'credit':
        return this.#calls.get(frame.callId)?.addCredit(frame.bytes);
      case 'ping':
        return this.#scheduler.control({ type: 'pong', token: frame.token });
      case 'pong':
        this.#awaitsPong = false;
        return;
      default:
        this.#socket.destroy(`unexpected ${frame.type} frame in a request`, 'violation');
    }
  }

  #unary({ callId, headersIndex, timeoutMs, writeSequence, message }: UnaryFrame): void {
    const entry = this.#headerTable.get(headersIndex);
    if (entry === undefined) return this.#socket.destroy(UNKNOWN_HEADERS_TEXT, 'violation');
    const isExpired = timeoutMs !== null && timeoutMs <= 0;
    const mayWait = message.length > SMALL_REQUEST_BYTES;
    const handler = isExpired || mayWait ? null : this.#unaryHandlerFor(entry);
    if (handler !== null) {
      if (!this.#mayOpen(callId)) return;
      const { budget, account } = this.#context;
      if (budget.held + message.length > budget.max || !account.admits(message.length))
        return this.#refuse(callId);
      const responder = (entry.responder ??= this.#responderFor(entry.method));
      const own = detachBytes(message);
      const unaryCall = handler.handle(responder, callId, own, timeoutMs, writeSequence);
      return this.#track(unaryCall, handler, timeoutMs);
    }
    const { method } = entry;
    const metadata = withWriteSequence(entry.metadata, writeSequence);
    const call = this.#open(callId, { method, metadata, timeoutMs, peer: this.#peer });
    call?.beginWithMessage(this.#handler, message);
  }

  #unaryHandlerFor(entry: ReceivedHeaders): UnaryHandler | null {
    if (entry.unaryHandler === undefined) {
      const { method, metadata } = entry;
      const headers = { method, metadata, timeoutMs: null, peer: this.#peer };
      entry.unaryHandler = this.#handler.unary?.(headers) ?? null;
    }
    return entry.unaryHandler;
  }

  #track(call: UnaryServerCall, handler: UnaryHandler, timeoutMs: number | null): void {
    if (this.#unflushedHandlers.at(-1) !== handler) this.#unflushedHandlers.push(handler);
    if (call.isFinished) return;
    this.#unaryCalls.set(call.callId, call);
    this.#context.budget.held += call.requestBytes;
    this.#context.account.hold(call.requestBytes);
    if (timeoutMs !== null) this.#deadlines?.add(call.callId, timeoutMs);
  }

  #responderFor(method: string): UnaryResponder {
    return {
      onResponse: (call, message) => this.#onResponse(call, message, method),
      onError: (call, status, message) => this.#onError(call, status, message),
    };
  }

  #onResponse(call: UnaryServerCall, message: Uint8Array | ChunkedMessage, method: string): void {
    const callId = this.#untrack(call);
    const isStreamed = message instanceof StreamedMessage;
    if (this.#closed) return isStreamed ? message.cancel() : undefined;
    const bytesMax = this.#scheduler.queuedBytes > BACKLOG_BYTES ? 1024 : LINK_UNARY_BYTES_MAX;
    if (message.length <= bytesMax && !isStreamed) {
      const bytes = message instanceof ChunkedMessage ? message.join() : message;
      return this.#scheduler.queueResponse({ type: 'answer', callId, message: bytes });
    }
    const headers = { ...EMPTY_HEADERS, method, peer: this.#peer };
    const large = new MuxServerCall(callId, headers, this.#context);
    this.#calls.set(callId, large);
    large.sendLargeResponse(message);
  }

  #onError(call: UnaryServerCall, status: StatusCode, message: string): void {
    const callId = this.#untrack(call);
    if (!this.#closed) this.#scheduler.queueResponse({ type: 'end', callId, status, message });
  }

  #untrack({ callId, requestBytes }: UnaryServerCall): number {
    if (this.#unaryCalls.delete(callId)) {
      this.#context.budget.held -= requestBytes;
      this.#context.account.free(requestBytes);
      this.#deadlines?.remove(callId);
    }
    return callId;
  }

  /** Returns null if the call was rejected. */
  #open(callId: number, headers: RequestHeaders): MuxServerCall | null {
    if (!this.#mayOpen(callId)) return null;
    const call = new MuxServerCall(callId, headers, this.#context);
    this.#calls.set(callId, call);
    return call;
  }

  /** Returns false if the call was rejected. */
  #mayOpen(callId: number): boolean {
    if (this.#calls.has(callId) || this.#unaryCalls.has(callId)) {
      this.#socket.destroy(`call ${callId} is already open`, 'violation');
      return false;
    }
    const { callsMax, linkBytesMax } = this.#options;
    const isFull = this.openCalls >= callsMax || this.#scheduler.queuedBytes > linkBytesMax / 2;
    if (isFull) this.#refuse(callId);
    return !isFull;
  }

  #refuse(callId: number): void {
    this.#scheduler.control({
      type: 'end',
      callId,
      status: Status.RESOURCE_EXHAUSTED,
      message: EtcdError.TOO_MANY_REQUESTS,
    });
  }

  #data(callId: number, fragment: Uint8Array, last: boolean): void {
    const fallback = this.#unaryCalls.has(callId) ? 'bad-order' : 'ok';
    const outcome = this.#calls.get(callId)?.data(fragment, last) ?? fallback;
    if (outcome !== 'ok') this.#socket.destroy(`call ${callId}: ${outcome}`, 'violation');
  }

  #halfClose(callId: number): void {
    const inOrder = this.#calls.get(callId)?.halfClosed() ?? !this.#unaryCalls.has(callId);
    if (!inOrder)
      this.#socket.destroy(`call ${callId}: half-closed in the middle of a message`, 'violation');
  }

  #cancel(callId: number): void {
    const unaryCall = this.#unaryCalls.get(callId);
    const call = this.#calls.get(callId);
    if (unaryCall === undefined && call === undefined) return;
    if (this.#ports.allowsCancel?.() === false) {
      return this.#socket.destroy('too many canceled calls', 'violation');
    }
    call?.cancelled();
    if (unaryCall === undefined) return;
    this.#untrack(unaryCall);
    unaryCall.cancel();
  }

  drained(): void {
    this.#scheduler.drained();
  }

  closed(reason: string): void {
    this.#closed = true;
    const calls = [...this.#calls.values()];
    for (const call of calls) call.cancelled();
    const unaryCalls = this.#unaryCalls.values();
    for (const call of unaryCalls) this.#untrack(call);
    for (const call of unaryCalls) call.cancel();
    this.#onClosed(reason);
  }
}
