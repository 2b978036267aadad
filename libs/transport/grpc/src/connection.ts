/**
 * One HTTP/2 connection: its frames, its calls, and the rules a client must keep (RFC 9113).
 *
 * States: `open`; `draining` (GOAWAY without an end: calls on their way are still taken);
 * `leaving` (the last GOAWAY: no more calls, it closes after its last one); `closing` (nothing
 * read any more, the last bytes leave); `closed`.
 *
 * Whatever a client sends ends in a frame for its stream or in GOAWAY for its connection, never in an
 * exception. Frames are written at the end of the turn (`flush`). All time rules are checked by
 * `sweep`, which the server calls about once a second.
 */
import type { Duplex } from 'node:stream';

import { TokenBucket } from '@conclave/sockets';
import { type PeerIdentity, Status, unreachable } from '@conclave/base';

import { type ClientFrameEvents, ClientFrames } from './client-frames.js';
import type { ConnectionHost } from './connection-host.js';
import { ControlQueue, DRAIN_PING, KEEPALIVE_PING } from './control-queue.js';
import type { DeadlineWheel } from './deadlines.js';
import { FloodCounters } from './floods.js';
import { FrameParser } from './frame-parser.js';
import { ErrorCode, Flag, STREAM_ID_MAX, WINDOW_DEFAULT, WINDOW_MAX } from './frames.js';
import { ResponseEncoder } from './hpack-encoder.js';
import { InboundWindow } from './inbound-window.js';
import type { GrpcLimits } from './limits.js';
import { NO_HEAD, PLAIN_FORM } from './metadata.js';
import type { OutBuffer } from './out-buffer.js';
import { Http2Call } from './server-call.js';
import type { ServerStream } from './server-stream.js';
import { PingPolicy } from './rate.js';
import type { HeadOutcome, RequestHeads } from './request-heads.js';
import { greet, type PeerSettings } from './settings.js';
import { type ConnectionState, Watchdog } from './watchdog.js';
import { StreamTable } from './stream-table.js';
import { type Request, WholeCalls, type WholeCallsHost } from './whole-calls.js';
import { AT_SOCKET_MAX, WriteLine } from './write-line.js';

/** So long calls on their way are waited for if the client does not answer the ping. */
const DRAIN_MS = 5000;
/** So long a client has to take the last bytes. */
const LINGER_MS = 1000;

const nowMs = (): number => performance.now();

export class Http2Connection implements WholeCallsHost, ClientFrameEvents, ConnectionState {
  readonly limits: GrpcLimits;
  readonly deadlines: DeadlineWheel;
  readonly encoder = new ResponseEncoder();
  readonly peer: PeerIdentity;
  outWindow = WINDOW_DEFAULT;
  queuedBytes = 0;
  readonly #socket: Duplex;
  readonly #host: ConnectionHost<Http2Connection>;
  readonly #streams = new StreamTable();
  readonly #frames: ClientFrames;
  readonly #parser: FrameParser;
  readonly #control = new ControlQueue();
  readonly #line = new WriteLine();
  readonly #whole = new WholeCalls(this, this.#streams);
  readonly #pings: PingPolicy;
  readonly #floods: FloodCounters;
  readonly #opened: TokenBucket | null;
  readonly #watchdog: Watchdog;
  #state: 'open' | 'draining' | 'leaving' | 'closing' | 'closed' = 'open';
  #stateMs: number;
  #isDirty = false;
  #isEnded = false;
  readonly #inbound: InboundWindow;
  initialWindow = WINDOW_DEFAULT;
  #writtenBytes = 0;

  constructor(
    socket: Duplex,
    heads: RequestHeads,
    openedMs: number,
    host: ConnectionHost<Http2Connection>,
  ) {
    const limits = host.limits;
    this.limits = limits;
    this.deadlines = host.deadlines;
    this.peer = heads.peer;
    this.#socket = socket;
    this.#host = host;
    this.#stateMs = openedMs;
    this.#floods = new FloodCounters(limits, openedMs);
    this.#frames = new ClientFrames(limits, heads, this.#floods, nowMs, this);
    this.#parser = new FrameParser(this.#frames);
    this.#pings = new PingPolicy(limits.keepaliveMinTimeMs);
    const perSecond = limits.callsPerSecond;
    this.#opened = perSecond > 0 ? new TokenBucket(perSecond, perSecond, openedMs) : null;
    this.#watchdog = new Watchdog(limits, openedMs);
    this.#inbound = new InboundWindow(limits.connectionWindowBytes);
    greet(this.#control, limits);
    this.#dirty();
    this.#listen();
  }

  #listen(): void {
    const socket = this.#socket;
    socket.on('data', (chunk: Buffer) => {
      this.#watchdog.heard();
      this.#parser.push(chunk);
      this.#whole.over();
    });
    // A later turn: nobody waits for all of a large answer that its client takes as fast as it comes.
    socket.on('drain', () => setImmediate(() => this.#dirty()));
    socket.on('end', () => this.#close());
    socket.on('error', () => this.destroy());
    socket.on('close', () => this.destroy());
    socket.resume();
  }

  get callCount(): number {
    return this.#streams.calls.size;
  }

  get hasSettings(): boolean {
    return this.#frames.hasSettings;
  }

  get isInsideFrame(): boolean {
    return this.#frames.isInsideBlock || this.#parser.isInside;
  }

  get framesCompleted(): number {
    return this.#frames.completed;
  }

  get isBlocked(): boolean {
    return this.outWindow <= 0 || this.#socket.writableLength > 0;
  }

  get sentBytes(): number {
    return this.#writtenBytes - this.#socket.writableLength;
  }

  // ------------------------------------------------------------------ what the client meant

  settingsCame(settings: PeerSettings): void {
    if (settings.tableBytes >= 0) this.encoder.limitTable(settings.tableBytes);
    if (settings.initialWindow >= 0 && !this.#changeWindows(settings.initialWindow)) return;
    this.#control.settingsAck();
    this.#answered();
  }

  #changeWindows(initial: number): boolean {
    const change = initial - this.initialWindow;
    if (change === 0) return true;
    this.initialWindow = initial;
    for (const call of this.#streams.calls.values()) {
      call.outWindow += change;
      if (call.outWindow > WINDOW_MAX) {
        this.fail(ErrorCode.FLOW_CONTROL_ERROR, 'window_overflow');
        return false;
      }
      if (change > 0 && call.queuedBytes > 0) this.wantsToWrite(call);
    }
    return true;
  }

  pingCame(bytes: Buffer, at: number): void {
    if (!this.#pings.allows(nowMs(), this.#streams.calls.size)) {
      this.sendAway('too_many_pings');
      return;
    }
    this.#control.ping(Flag.ACK, bytes, at);
    this.#answered();
  }

  pingAnswered(firstByte: number): void {
    if (firstByte === DRAIN_PING[0] && this.#state === 'draining') this.#leave();
  }

  windowUpdateCame(id: number, increment: number): void {
    if (id === 0) {
      this.outWindow += increment;
      if (this.outWindow > WINDOW_MAX) this.fail(ErrorCode.FLOW_CONTROL_ERROR, 'window_overflow');
      this.#line.unblock();
      if (this.#line.hasReady) this.#dirty();
      return;
    }
    this.#whole.open();
    const call = this.#streams.calls.get(id);
    if (call === undefined) {
      this.#isKnown(id, 'window_update_on_idle_stream');
      return;
    }
    call.outWindow += increment;
    if (increment === 0) this.#breakStream(id, ErrorCode.PROTOCOL_ERROR);
    else if (call.outWindow > WINDOW_MAX) this.#breakStream(id, ErrorCode.FLOW_CONTROL_ERROR);
    else if (call.queuedBytes > 0) this.wantsToWrite(call);
  }

  resetCame(id: number): void {
    this.#whole.open();
    const call = this.#streams.calls.get(id);
    if (call === undefined) {
      if (this.#isKnown(id, 'reset_of_idle_stream')) this.#countReset();
      return;
    }
    // Whoever waited for an answer, or for long, is held up by us like any caller: that is no flood.
    const isRapid = !call.isHeadSent && !this.#streams.isOld(id);
    this.#forget(call);
    call.gone();
    if (isRapid) this.#countReset();
  }

  /** A stream without a call must have been one. */
  #isKnown(id: number, reason: string): boolean {
    if (this.#streams.isKnown(id)) return true;
    this.fail(ErrorCode.PROTOCOL_ERROR, reason);
    return false;
  }

  dataCame(id: number, length: number): void {
    if (!this.#inbound.take(length)) {
      this.fail(ErrorCode.FLOW_CONTROL_ERROR, 'connection_window_exceeded');
      return;
    }
    const credit = this.#inbound.refill();
    if (credit > 0) {
      this.#control.windowUpdate(0, credit);
      this.#dirty();
    }
    if (!this.#whole.dataCame(id, length)) this.counted(id, length);
  }

  counted(id: number, length: number): void {
    const call = this.#streams.calls.get(id);
    if (call === undefined) {
      const isKnown = this.#isKnown(id, 'data_on_idle_stream');
      if (isKnown && !this.#streams.isAbandoned(id)) this.#breakStream(id, ErrorCode.STREAM_CLOSED);
    } else if (call.isInputOver || !(call instanceof Http2Call))
      this.#breakStream(id, ErrorCode.STREAM_CLOSED);
    else if (!call.countInput(length)) this.#breakStream(id, ErrorCode.FLOW_CONTROL_ERROR);
  }

  bytesCame(id: number, bytes: Buffer, lo: number, hi: number, isEnd: boolean): void {
    if (this.#whole.bytesCame(id, bytes, lo, hi, isEnd)) return;
    const call = this.#streams.calls.get(id);
    if (!(call instanceof Http2Call)) return;
    call.input(bytes, lo, hi);
    if (isEnd) call.inputEnded();
  }

  /** A new call, or the trailers of one. */
  headCame(id: number, isEnd: boolean, outcome: HeadOutcome): void {
    this.#whole.open();
    if (id > this.#streams.seenId) {
      this.#streams.seenId = id;
      this.#open(id, isEnd, outcome);
      return;
    }
    const call = this.#streams.calls.get(id);
    if (call === undefined) {
      if (!this.#streams.isAbandoned(id)) this.fail(ErrorCode.PROTOCOL_ERROR, 'old_stream_id');
    } else if (call.isInputOver || !(call instanceof Http2Call))
      this.#breakStream(id, ErrorCode.STREAM_CLOSED);
    else if (!isEnd) this.#breakStream(id, ErrorCode.PROTOCOL_ERROR);
    else call.inputEnded();
  }

  // ------------------------------------------------------------------ calls

  #open(id: number, isEnd: boolean, outcome: HeadOutcome): void {
    const { limits } = this;
    if (this.#state === 'leaving') {
      // The client knows from the last GOAWAY that nobody saw this call.
      this.#streams.abandon(id);
      return;
    }
    if (this.#opened !== null && !this.#opened.take(nowMs())) {
      this.sendAway('too_many_calls');
      return;
    }
    this.#streams.takenId = id;
    const isFull =
      this.#streams.calls.size >= limits.concurrentStreamsMax ||
      this.queuedBytes > limits.connectionQueueBytesMax ||
      this.#streams.heldBytes > limits.heldMetadataBytesMax;
    if (isFull) this.#refuse(id, isEnd, ErrorCode.REFUSED_STREAM);
    else if (outcome.type === 'malformed') this.#refuse(id, isEnd, ErrorCode.PROTOCOL_ERROR);
    else if (outcome.type !== 'request') this.#refuse(id, isEnd, ErrorCode.ENHANCE_YOUR_CALM);
    else if (outcome.entrance !== null && !isEnd) this.#whole.wait(id, outcome);
    else this.start(id, isEnd, outcome);
  }

  start(id: number, isEnd: boolean, request: Request): void {
    const { result, handler, heldBytes } = request;
    const head = result.ok ? result.head : NO_HEAD;
    const form = result.ok ? result : PLAIN_FORM;
    const call = new Http2Call(id, head, form, this.initialWindow, this);
    call.heldBytes = heldBytes;
    this.#streams.add(call);
    this.#floods.used();
    if (!result.ok) call.refuse(result.httpStatus, result.code, result.message);
    else if (handler !== null) call.start(handler);
    else call.end(Status.UNIMPLEMENTED, `unknown service ${result.service}`);
    if (isEnd) call.inputEnded();
  }

  /** Resets a stream that never became a call. */
  #refuse(id: number, isEnd: boolean, code: ErrorCode): void {
    if (!isEnd) this.#streams.abandon(id);
    this.#control.reset(id, code);
    this.#answered();
    this.#countReset();
  }

  /** A stream error: the stream is reset, its handler told. */
  #breakStream(id: number, code: ErrorCode): void {
    const call = this.#streams.calls.get(id);
    if (call === undefined || !call.isInputOver) this.#streams.abandon(id);
    this.#control.reset(id, code);
    this.#answered();
    if (call !== undefined) {
      this.#forget(call);
      call.gone();
    }
    this.#countReset();
  }

  #forget(call: ServerStream): void {
    this.#streams.remove(call);
    this.#watchdog.used();
    if (this.#state === 'leaving' && this.#streams.calls.size === 0) this.#dirty();
  }

  callEnded(call: ServerStream): void {
    if (!call.isInputOver) this.#streams.abandon(call.id);
    this.#floods.answered();
    this.#forget(call);
  }

  giveCredit(id: number, bytes: number): void {
    this.#control.windowUpdate(id, bytes);
    this.#dirty();
  }

  wantsToWrite(call: ServerStream): void {
    this.#line.add(call);
    this.#dirty();
  }

  countQueued(bytes: number): void {
    this.queuedBytes += bytes;
  }

  carriesMessage(): void {
    this.#floods.used();
  }

  sentSomething(isUse: boolean): void {
    this.#pings.sentSomething();
    if (isUse) this.#floods.used();
  }

  #countReset(): void {
    if (!this.#floods.allowsReset(nowMs)) this.sendAway('too_many_resets');
  }

  // ------------------------------------------------------------------ writing

  #dirty(): void {
    if (this.#isDirty || this.#isEnded) return;
    this.#isDirty = true;
    this.#host.markDirty(this);
  }

  /** A control frame waits that the client made us write. */
  #answered(): void {
    this.#dirty();
    if (this.#control.frames <= this.limits.pendingAcksMax || this.#state === 'closing') return;
    this.#host.rejected(this.peer.address, 'too_many_pending_acks');
    this.destroy();
  }

  /** Writes what this turn brought, in one go. */
  flush(out: OutBuffer): void {
    this.#isDirty = false;
    const socket = this.#socket;
    if (this.#isEnded || socket.destroyed || socket.writableEnded) return;
    if (socket.writableLength >= AT_SOCKET_MAX && this.#state !== 'closing') return;
    out.begin(socket);
    if (this.#control.length > 0) {
      out.append(this.#control.bytes, this.#control.length);
      this.#control.clear();
    }
    this.#line.write(out);
    this.#writtenBytes += out.end();
    if (this.#state === 'leaving' && this.#streams.calls.size === 0) this.#close();
    if (this.#state !== 'closing') return;
    this.#isEnded = true;
    socket.end();
  }

  // ------------------------------------------------------------------ time

  /** Checks every rule about time. Called about once a second. */
  sweep(now: number): void {
    if (this.#state === 'closing') {
      if (now - this.#stateMs > LINGER_MS) this.destroy();
      return;
    }
    if (this.#state === 'draining' && now - this.#stateMs > DRAIN_MS) this.#leave();
    for (const call of this.#streams.sweep(now, this.queuedBytes, this.limits)) {
      this.#host.rejected(this.peer.address, 'stalled_reader');
      this.#breakStream(call.id, ErrorCode.CANCEL);
    }
    this.#line.prune(this.#streams.calls.size);
    const due = this.#watchdog.check(now, this);
    switch (due) {
      case 'nothing':
        return;
      case 'ping':
        this.#control.ping(0, KEEPALIVE_PING, 0);
        this.#dirty();
        return;
      case 'go-away':
        this.goAway();
        return;
      case 'slow_frame':
        this.sendAway(due);
        return;
      case 'no_settings':
      case 'stalled_connection':
        this.#host.rejected(this.peer.address, due);
        this.destroy();
        return;
      case 'dead':
        this.destroy();
        return;
      default:
        unreachable(due);
    }
  }

  // ------------------------------------------------------------------ leaving

  /**
   * Sends the client to another connection (GOAWAY, NO_ERROR). Calls it has already sent are taken
   * until it answers a ping behind that GOAWAY; then the last GOAWAY tells which ones were.
   */
  goAway(): void {
    if (this.#state !== 'open') return;
    this.#enter('draining');
    this.#control.goAway(STREAM_ID_MAX, ErrorCode.NO_ERROR, '');
    this.#control.ping(0, DRAIN_PING, 0);
    this.#dirty();
  }

  #leave(): void {
    if (this.#state !== 'draining') return;
    this.#enter('leaving');
    this.#control.goAway(this.#streams.takenId, ErrorCode.NO_ERROR, '');
    this.#dirty();
  }

  /** Ends every call that is still open with this status, and takes no more. */
  endCalls(message: string): void {
    for (const call of this.#streams.calls.values()) call.breakOff(Status.UNAVAILABLE, message);
    this.#leave();
  }

  sendAway(reason: string): void {
    this.fail(ErrorCode.ENHANCE_YOUR_CALM, reason);
  }

  /** A connection error: GOAWAY with its reason, then the end. */
  fail(code: ErrorCode, reason: string): void {
    if (this.#state === 'closing' || this.#state === 'closed') return;
    this.#host.rejected(this.peer.address, reason);
    this.#control.goAway(this.#streams.takenId, code, reason);
    this.#close();
  }

  /** Nothing is read any more and no call goes on; what is written leaves at the end of the turn. */
  #close(): void {
    if (this.#state === 'closing' || this.#state === 'closed') return;
    this.#enter('closing');
    this.#parser.stop();
    this.#whole.forget();
    this.#line.clear();
    for (const call of this.#streams.clear()) call.gone();
    this.#dirty();
  }

  #enter(state: 'draining' | 'leaving' | 'closing'): void {
    this.#state = state;
    this.#stateMs = nowMs();
  }

  /** Ends at once; what has not left is lost. */
  destroy(): void {
    if (this.#state === 'closed') return;
    this.#close();
    this.#state = 'closed';
    this.#socket.destroy();
    this.#host.connectionClosed(this);
  }
}
