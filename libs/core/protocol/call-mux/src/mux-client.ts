/**
 * The client side of a multiplexed connection, as a `Channel`.
 *
 * If the connection is lost, every open call ends with UNAVAILABLE. The origin is `unsent` if no
 * part of the call left this process, and otherwise `lost`: its outcome is unknown.
 *
 * A call ends exactly once, and later frames for it are ignored. The number of calls in flight
 * never exceeds the server's limit.
 */
import {
  type Channel,
  type ClientCall,
  type ClientCallEvents,
  type EndOrigin,
  Fifo,
  type FragmentFlow,
  type ChunkedMessage,
  type Metadata,
  NO_CALL,
  NumberMap,
  Status,
  type StatusCode,
  type UnaryClientCall,
  WindowBudget,
} from '@conclave/base';
import {
  EtcdError,
  CallFrames,
  LINK_UNARY_BYTES_MAX,
  type LinkFrame,
  type MembersFrame,
  type Welcome,
  copyOf,
  fitsOpenFrame,
} from '@conclave/wire';
import { DEADLINE_TEXT } from './mux-server-call.js';
import { UnaryDeadlines } from './unary-deadlines.js';
import { CallScheduler } from './call-scheduler.js';
import { COPY_BYTES_MAX, LinkBudget } from './inbound.js';
import type { FrameSocketEvents, MessageSocket } from './message-socket.js';
import { MuxClientCall, type MuxClientContext } from './mux-client-call.js';
import { type CallsOptions, type CallsPorts, LARGE_REQUEST_CREDITS } from './options.js';
import { readFrames } from './read-frames.js';

const CALL_ID_END = 0x1_0000_0000;

export interface MuxClientEvents {
  /** Receives the leader and membership. These frames also serve as the member's heartbeat. */
  members(frame: MembersFrame): void;
  closed(reason: string): void;
  /** The server is draining, so new calls need another connection. */
  leaving?(reason: string): void;
  /** Returns the status message for calls that end because the connection closed. */
  lostText?(reason: string): string;
}

export class MuxClient implements Channel, FrameSocketEvents {
  needsClientAddresses = false;
  readonly #socket: MessageSocket;
  readonly #options: CallsOptions;
  readonly #events: MuxClientEvents;
  readonly #scheduler: CallScheduler;
  readonly #context: MuxClientContext;
  readonly #calls = new NumberMap<MuxClientCall>();
  readonly #unaryCalls = new NumberMap<UnaryClientCall>();
  readonly #deadlines: UnaryDeadlines | null;
  /** The metadata of the last unary call, which is known to fit in a frame. */
  #validatedMetadata: Metadata | null = null;
  /** The calls that are waiting for the server's concurrency limit. */
  readonly #held = new Fifo<MuxClientCall>();
  #nextId = 1;
  /** The number of calls that have been released to the scheduler. */
  #inFlight = 0;
  #inFlightMax = Number.POSITIVE_INFINITY;
  #lostText = 'the connection to the member was lost';
  #isDraining = false;
  #closed = false;

  constructor(
    socket: MessageSocket,
    options: CallsOptions,
    events: MuxClientEvents,
    ports: CallsPorts,
  ) {
    this.#socket = socket;
    this.#options = options;
    this.#events = events;
    this.#scheduler = new CallScheduler(socket, options, ports.scheduler);
    this.#context = {
      options,
      scheduler: this.#scheduler,
      budget: new LinkBudget(options.linkBytesMax),
      windowBudget: ports.nowMs ? new WindowBudget(ports.nowMs, options.windowGrowthBytes) : null,
      requestCreditBytes: options.callCreditBytes,
      deadlines: ports.deadlines,
      onFinished: (call) => this.#onFinished(call),
    };
    this.#deadlines =
      ports.deadlines && new UnaryDeadlines(ports.deadlines, (callId) => this.#exceeded(callId));
  }

  get openCalls(): number {
    return this.#calls.size + this.#unaryCalls.size;
  }

  get hasUnaryCalls(): boolean {
    return this.#unaryCalls.size > 0;
  }

  /** Under backpressure, cancelled calls stay queued, so they count as well. */
  get #isFull(): boolean {
    const { callsMax } = this.#options;
    const waiting = Math.max(this.#held.length, this.#scheduler.callsWaiting);
    return this.openCalls >= callsMax || waiting >= callsMax;
  }

  get rttMs(): number {
    return this.#socket.rttMs;
  }

  get sendDelayMs(): number {
    return this.#socket.sendDelayMs ?? 0;
  }

  /** Enables single-frame calls. The server must support them. */
  allowUnary(): void {
    this.#scheduler.allowUnary();
  }

  /** See `MuxServer.useLinkFrames`. */
  useLinkFrames(): void {
    this.allowUnary();
    this.#context.requestCreditBytes = LARGE_REQUEST_CREDITS * this.#options.callCreditBytes;
  }

  /** Holds new calls until the server's `welcome` arrives. */
  awaitWelcome(): void {
    this.#inFlightMax = 0;
  }

  welcomed({ frames, callsMax }: Welcome): void {
    if (frames >= CallFrames.UNARY) this.allowUnary();
    this.#inFlightMax = callsMax;
    this.#release();
  }

  open(
    method: string,
    metadata: Metadata,
    timeoutMs: number | null,
    events: ClientCallEvents,
  ): ClientCall {
    if (this.#closed) {
      events.ended(Status.UNAVAILABLE, this.#lostText, 'unsent');
      return NO_CALL;
    }
    if (!fitsOpenFrame(method, metadata)) {
      events.ended(Status.RESOURCE_EXHAUSTED, 'the metadata is too large', 'handler');
      return NO_CALL;
    }
    if (this.#isFull) {
      events.ended(Status.RESOURCE_EXHAUSTED, EtcdError.TOO_MANY_REQUESTS, 'unsent');
      return NO_CALL;
    }
    const call = new MuxClientCall(this.#takeId(), events, this.#context);
    this.#calls.set(call.callId, call);
    if (this.#inFlight < this.#inFlightMax) this.#inFlight++;
    else {
      call.hold();
      this.#held.push(call);
    }
    call.begin(method, metadata, timeoutMs);
    return call;
  }

  sendUnary(call: UnaryClientCall): boolean {
    const { request, metadata, timeoutMs } = call;
    if (this.#closed || request.length > LINK_UNARY_BYTES_MAX) return false;
    const hasCapacity = this.#inFlight < this.#inFlightMax && !this.#isFull;
    if (!hasCapacity || !this.#scheduler.acceptsUnary(request.length)) return false;
    if (metadata !== this.#validatedMetadata && !fitsOpenFrame(call.method, metadata)) return false;
    this.#validatedMetadata = metadata;
    this.#inFlight++;
    call.callId = this.#takeId();
    call.isSent = false;
    this.#unaryCalls.set(call.callId, call);
    if (timeoutMs !== null) this.#deadlines?.add(call.callId, timeoutMs);
    this.#scheduler.queueUnary(call);
    return true;
  }

  cancelUnary(call: UnaryClientCall): void {
    const { callId, isSent } = call;
    if (this.#take(callId) === undefined) return this.#calls.get(callId)?.cancel();
    if (isSent) this.#scheduler.control({ type: 'cancel', callId });
  }

  #exceeded(callId: number): void {
    const call = this.#unaryCalls.get(callId);
    // A fragmented response has started to arrive.
    if (call === undefined) return this.#calls.get(callId)?.timerFired();
    this.cancelUnary(call);
    const origin = call.isSent ? 'lost' : 'unsent';
    call.onError(Status.DEADLINE_EXCEEDED, DEADLINE_TEXT, origin);
  }

  /** Removes and returns a unary call, or returns undefined if there is none with this ID. */
  #take(callId: number): UnaryClientCall | undefined {
    const call = this.#unaryCalls.get(callId);
    if (call === undefined) return undefined;
    this.#unaryCalls.delete(callId);
    this.#deadlines?.remove(callId);
    call.callId = 0;
    this.#releaseSlot();
    return call;
  }

  #takeId(): number {
    while (this.#calls.has(this.#nextId) || this.#unaryCalls.has(this.#nextId)) this.#advanceId();
    const id = this.#nextId;
    this.#advanceId();
    return id;
  }

  #advanceId(): void {
    this.#nextId = this.#nextId + 1 === CALL_ID_END ? 1 : this.#nextId + 1;
  }

  #onFinished(call: MuxClientCall): void {
    this.#calls.delete(call.callId);
    this.#deadlines?.remove(call.callId);
    if (call.isHeld) this.#closeIfDrained();
    else this.#releaseSlot();
  }

  /** Runs when an in-flight call has finished. */
  #releaseSlot(): void {
    this.#closeIfDrained();
    this.#inFlight--;
    if (this.#held.length > 0) this.#release();
  }

  #closeIfDrained(): void {
    if (this.#isDraining && this.openCalls === 0) this.#socket.close('the connection was drained');
  }

  #release(): void {
    while (this.#inFlight < this.#inFlightMax) {
      const call = this.#held.shift();
      if (call === undefined) return;
      if (call.isFinished) continue;
      this.#inFlight++;
      call.release();
    }
  }

  message(bytes: Uint8Array): void {
    for (const frame of readFrames(this.#socket, bytes)) {
      if (this.#closed) return;
      this.#frame(frame);
    }
  }

  #frame(frame: LinkFrame): void {
    switch (frame.type) {
      case 'answer':
        return this.#onResponse(frame.callId, frame.message);
      case 'data':
        if (this.#unaryCalls.has(frame.callId)) this.#continueAsStream(frame.callId);
        return this.#calls.get(frame.callId)?.data(frame.fragment, frame.last, this.#socket);
      case 'length':
        if (this.#unaryCalls.has(frame.callId)) this.#continueAsStream(frame.callId);
        return this.#calls.get(frame.callId)?.streamStarted(frame.bytes);
      case 'end':
        return this.#end(frame.callId, frame.status, frame.message);
      case 'credit':
        return this.#calls.get(frame.callId)?.addCredit(frame.bytes);
      case 'members':
        return this.#events.members(frame);
      case 'ping':
        return this.#scheduler.control({ type: 'pong', token: frame.token });
      case 'pong':
        return;
      case 'refusal':
        return this.#drain(frame.text);
      default:
        this.#socket.destroy(`unexpected ${frame.type} frame in a response`);
    }
  }

  #onResponse(callId: number, message: Uint8Array): void {
    const unaryCall = this.#take(callId);
    if (unaryCall === undefined) return this.#calls.get(callId)?.onResponse(message, this.#socket);
    unaryCall.onResponse(message.length <= COPY_BYTES_MAX ? copyOf(message) : message);
  }

  #end(callId: number, status: StatusCode, text: string): void {
    const unaryCall = this.#take(callId);
    if (unaryCall === undefined) return this.#calls.get(callId)?.end(status, text, this.#socket);
    unaryCall.onError(status, text, 'handler');
  }

  /** Converts a unary call to an ordinary one, because its response is fragmented. */
  #continueAsStream(callId: number): void {
    const unaryCall = this.#unaryCalls.get(callId) as UnaryClientCall;
    this.#unaryCalls.delete(callId);
    const call = new MuxClientCall(callId, new FragmentedResponse(unaryCall), this.#context);
    call.markSent();
    this.#calls.set(callId, call);
  }

  /** Calls in flight continue. Held calls end as `unsent`, so they can be retried elsewhere. */
  #drain(reason: string): void {
    this.#events.leaving?.(reason);
    this.#lostText = reason;
    for (let call = this.#held.shift(); call !== undefined; call = this.#held.shift()) {
      call.lost(reason);
    }
    this.#isDraining = true;
    if (this.openCalls === 0) this.#socket.close('the connection has no open calls');
  }

  /** Sends a ping. The pong arrives as an ordinary socket message. */
  ping(token: number): void {
    this.#scheduler.control({ type: 'ping', token });
  }

  drained(): void {
    this.#scheduler.drained();
  }

  closed(reason: string): void {
    this.#closed = true;
    this.#lostText = this.#events.lostText?.(reason) ?? this.#lostText;
    // Notify the owner first, so that retries of the calls below do not use this connection.
    this.#events.closed(reason);
    this.#held.clear();
    const calls = this.#calls.values();
    for (const call of calls) call.lost(this.#lostText);
    const unaryCalls = this.#unaryCalls.values();
    this.#unaryCalls.clear();
    this.#deadlines?.clear();
    for (const call of unaryCalls) {
      call.callId = 0;
      call.onError(Status.UNAVAILABLE, this.#lostText, call.isSent ? 'lost' : 'unsent');
    }
  }
}

/** Collects the fragmented response of a unary call. */
class FragmentedResponse implements ClientCallEvents {
  readonly #call: UnaryClientCall;
  #message: Uint8Array | ChunkedMessage | null = null;

  constructor(call: UnaryClientCall) {
    this.#call = call;
  }

  streamStarted(length: number, flow: FragmentFlow): ((fragment: Uint8Array) => void) | null {
    return this.#call.streamStarted?.(length, flow) ?? null;
  }

  message(bytes: Uint8Array): void {
    this.#message = bytes;
  }

  chunkedMessage(message: ChunkedMessage): void {
    this.#message = message;
  }

  ended(code: StatusCode, text: string, origin: EndOrigin = 'handler'): void {
    this.#call.callId = 0;
    if (code === Status.OK && this.#message !== null) this.#call.onResponse(this.#message);
    else this.#call.onError(code, text, origin);
  }

  drained(): void {}
}
