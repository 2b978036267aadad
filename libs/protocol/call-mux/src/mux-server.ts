/**
 * The answering side: hands the Calls of a connection to a `CallHandler`.
 *
 * A Call counts as open until its `end` frame has left, so a peer that opens and cancels or never
 * reads cannot pile up more than `callsMax`. When the link is lost every Call is cancelled.
 *
 * A Call that came in one frame goes to the handler's entrance for such, if it has one: all of a message,
 * then `go`.
 */
import {
  type UnaryServerCall,
  type UnaryResponder,
  type CallHandler,
  type RequestHeaders,
  EMPTY_METADATA,
  LongMessage,
  NumberMap,
  type PeerIdentity,
  Status,
  type StatusCode,
  type UnaryHandler,
  withPlace,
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
import type { CallsOptions, CallsPorts } from './options.js';
import { readFrames } from './read-frames.js';

const UNKNOWN_HEADERS_TEXT = 'the call refers to headers that were never sent';
/** Of a Call whose handler is done with it. */
const EMPTY_HEADERS = { method: '', metadata: EMPTY_METADATA, timeoutMs: null } as const;

export class CallAnswerer implements FrameSocketEvents, UnaryResponder {
  readonly #socket: MessageSocket;
  readonly #options: CallsOptions;
  readonly #handler: CallHandler;
  readonly #peer: PeerIdentity;
  readonly #scheduler: CallScheduler;
  readonly #context: MuxServerContext;
  readonly #headerTable = new ReceivedHeaderTable();
  readonly #calls = new Map<number, MuxServerCall>();
  /** Those at an entrance for whole Calls. */
  readonly #unaryCalls = new NumberMap<UnaryServerCall>();
  /** Null: whoever asks sees to them. */
  readonly #deadlines: UnaryDeadlines | null;
  /** That were asked by the message being read. */
  #unflushedHandlers: UnaryHandler[] = [];
  readonly #ports: CallsPorts;
  readonly #onClosed: (reason: string) => void;
  #closed = false;

  /** `peer` names the other side in `CallHead.peer`. */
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
      deadlines: ports.deadlines,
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

  /** Tells the other side who leads and who there is. */
  pushMembers(frame: MembersFrame): void {
    if (!this.#closed) this.#scheduler.control(frame);
  }

  /** The other side knows whole Calls in one frame. */
  allowUnary(): void {
    this.#scheduler.allowUnary();
  }

  /** Asks for no more Calls here; a client ends the connection once those open are over. */
  leave(reason: string): void {
    if (!this.#closed) this.#scheduler.control({ type: 'refusal', code: 'stopping', text: reason });
  }

  /** Ends what is open with UNAVAILABLE, and the connection behind it. */
  breakOff(reason: string): void {
    for (const call of [...this.#calls.values()]) call.abort(Status.UNAVAILABLE, reason);
    for (const call of this.#unaryCalls.values()) this.#abort(call, Status.UNAVAILABLE, reason);
    // In a later turn than the one in which these last words leave.
    this.#ports.scheduler.yieldTo(() => this.#socket.close(reason));
  }

  #abort(call: UnaryServerCall, status: StatusCode, reason: string): void {
    call.cancel();
    this.onError(call, status, reason);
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
        return;
      default:
        this.#socket.destroy(`unexpected ${frame.type} frame in a request`, 'violation');
    }
  }

  #unary({ callId, headersIndex: head, timeoutMs, writeSequence, message }: UnaryFrame): void {
    const entry = this.#headerTable.get(head);
    if (entry === undefined) return this.#socket.destroy(UNKNOWN_HEADERS_TEXT, 'violation');
    const isExpired = timeoutMs !== null && timeoutMs <= 0;
    const handler = isExpired ? null : this.#unaryHandlerFor(entry);
    if (handler !== null) {
      if (!this.#mayOpen(callId)) return;
      const { budget } = this.#context;
      if (budget.held + message.length > budget.max) return this.#refuse(callId);
      const unaryCall = handler.handle(this, callId, message, timeoutMs, writeSequence);
      return this.#track(unaryCall, handler, timeoutMs);
    }
    const { method } = entry;
    const metadata = withPlace(entry.metadata, writeSequence);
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
    if (timeoutMs !== null) this.#deadlines?.add(call.callId, timeoutMs);
  }

  onResponse(call: UnaryServerCall, message: Uint8Array | LongMessage): void {
    const callId = this.#untrack(call);
    if (this.#closed) return;
    if (message.length <= LINK_UNARY_BYTES_MAX) {
      const bytes = message instanceof LongMessage ? message.join() : message;
      return this.#scheduler.queueResponse({ type: 'answer', callId, message: bytes });
    }
    const large = new MuxServerCall(callId, { ...EMPTY_HEADERS, peer: this.#peer }, this.#context);
    this.#calls.set(callId, large);
    large.sendLargeResponse(message);
  }

  onError(call: UnaryServerCall, status: StatusCode, message: string): void {
    const callId = this.#untrack(call);
    if (!this.#closed) this.#scheduler.queueResponse({ type: 'end', callId, status, message });
  }

  #untrack({ callId, requestBytes }: UnaryServerCall): number {
    if (this.#unaryCalls.delete(callId)) {
      this.#context.budget.held -= requestBytes;
      this.#deadlines?.remove(callId);
    }
    return callId;
  }

  /** Null: it was refused. */
  #open(callId: number, headers: RequestHeaders): MuxServerCall | null {
    if (!this.#mayOpen(callId)) return null;
    const call = new MuxServerCall(callId, headers, this.#context);
    this.#calls.set(callId, call);
    return call;
  }

  /** False: it was refused. */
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
    const unaryCall = this.#unaryCalls.values();
    this.#unaryCalls.clear();
    this.#deadlines?.clear();
    for (const call of unaryCall) call.cancel();
    this.#onClosed(reason);
  }
}
