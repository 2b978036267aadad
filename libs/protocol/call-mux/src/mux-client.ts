/**
 * The asking side: Calls over one connection, as a `Channel`.
 *
 * When the connection is lost every open Call ends with UNAVAILABLE; `unsent` if certainly nothing of it
 * left this process, else `lost`: then nobody knows what became of it.
 *
 * Invariants: a Call ends exactly once; frames of a Call that ended here are dropped, for the other
 * side may not know yet; no more Calls have left than the other side takes at a time.
 */
import {
  type Channel,
  type ClientCall,
  type ClientCallEvents,
  type EndOrigin,
  Fifo,
  type LongMessage,
  type Metadata,
  NO_CALL,
  NumberMap,
  Status,
  type StatusCode,
  type UnaryClientCall,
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
import type { CallsOptions, CallsPorts } from './options.js';
import { readFrames } from './read-frames.js';

const CALL_ID_END = 0x1_0000_0000;

export interface CallOpenerEvents {
  /** The member says who leads and who there is; also its sign of life. */
  members(frame: MembersFrame): void;
  closed(reason: string): void;
  /** The other side wants no further Calls: the next ones need another connection. */
  leaving?(reason: string): void;
  /** What Calls are told that end with the connection. */
  lostText?(reason: string): string;
}

export class CallOpener implements Channel, FrameSocketEvents {
  readonly #socket: MessageSocket;
  readonly #options: CallsOptions;
  readonly #events: CallOpenerEvents;
  readonly #scheduler: CallScheduler;
  readonly #context: MuxClientContext;
  readonly #calls = new NumberMap<MuxClientCall>();
  readonly #unaryCalls = new NumberMap<UnaryClientCall>();
  readonly #deadlines: UnaryDeadlines | null;
  /** Of the newest whole Call: known to fit into a frame. */
  #validatedMetadata: Metadata | null = null;
  /** Those that the other side has no room for yet. */
  readonly #held = new Fifo<MuxClientCall>();
  #nextId = 1;
  /** Calls that may leave or have left. */
  #inFlight = 0;
  #inFlightMax = Number.POSITIVE_INFINITY;
  #lostText = 'the connection to the member was lost';
  #isDraining = false;
  #closed = false;

  constructor(
    socket: MessageSocket,
    options: CallsOptions,
    events: CallOpenerEvents,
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
      deadlines: ports.deadlines,
      onFinished: (call) => this.#onFinished(call),
    };
    this.#deadlines =
      ports.deadlines && new UnaryDeadlines(ports.deadlines, (callId) => this.#exceeded(callId));
  }

  get openCalls(): number {
    return this.#calls.size + this.#unaryCalls.size;
  }

  /** While the socket is behind, Calls that were given up still stand in line. */
  get #isFull(): boolean {
    const { callsMax } = this.#options;
    const waiting = Math.max(this.#held.length, this.#scheduler.callsWaiting);
    return this.openCalls >= callsMax || waiting >= callsMax;
  }

  get rttMs(): number {
    return this.#socket.rttMs;
  }

  /** The other side knows whole Calls in one frame. */
  allowUnary(): void {
    this.#scheduler.allowUnary();
  }

  /** Calls may be opened from now on; they leave once the other side has said `welcome`. */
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
    // Its answer began to come, in pieces.
    if (call === undefined) return this.#calls.get(callId)?.deadlineExceeded();
    this.cancelUnary(call);
    const origin = call.isSent ? 'lost' : 'unsent';
    call.onError(Status.DEADLINE_EXCEEDED, DEADLINE_TEXT, origin);
  }

  /** Undefined: it is no whole Call, or was over before. */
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

  /** A Call that was under way is over. */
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

  /** A whole Call whose answer is too large for one frame goes on like others. */
  #continueAsStream(callId: number): void {
    const unaryCall = this.#unaryCalls.get(callId) as UnaryClientCall;
    this.#unaryCalls.delete(callId);
    const call = new MuxClientCall(callId, new FragmentedResponse(unaryCall), this.#context);
    call.markSent();
    this.#calls.set(callId, call);
  }

  /** Calls that have left go on; those held may try elsewhere. */
  #drain(reason: string): void {
    this.#events.leaving?.(reason);
    this.#lostText = reason;
    for (let call = this.#held.shift(); call !== undefined; call = this.#held.shift()) {
      call.lost(reason);
    }
    this.#isDraining = true;
    if (this.openCalls === 0) this.#socket.close('the connection has no open calls');
  }

  /** Asks for a sign of life; the answer is a message like any other. */
  ping(token: number): void {
    this.#scheduler.control({ type: 'ping', token });
  }

  drained(): void {
    this.#scheduler.drained();
  }

  closed(reason: string): void {
    this.#closed = true;
    this.#lostText = this.#events.lostText?.(reason) ?? this.#lostText;
    // First the link, so that nobody opens a Call here; then the Calls, which may move elsewhere.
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

/** The answer to a whole Call that does not come whole. */
class FragmentedResponse implements ClientCallEvents {
  readonly #call: UnaryClientCall;
  #message: Uint8Array | LongMessage | null = null;

  constructor(call: UnaryClientCall) {
    this.#call = call;
  }

  message(bytes: Uint8Array): void {
    this.#message = bytes;
  }

  longMessage(message: LongMessage): void {
    this.#message = message;
  }

  ended(code: StatusCode, text: string, origin: EndOrigin = 'handler'): void {
    this.#call.callId = 0;
    if (code === Status.OK && this.#message !== null) this.#call.onResponse(this.#message);
    else this.#call.onError(code, text, origin);
  }

  drained(): void {}
}
