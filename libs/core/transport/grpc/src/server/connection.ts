/**
 * The lifecycle of one HTTP/2 server connection: its socket, settings, pings, timeouts and
 * shutdown. `StreamDispatcher` handles its streams.
 *
 * States: `open`; `draining` (a first GOAWAY was sent, and calls in flight are still accepted);
 * `leaving` (the final GOAWAY was sent, and the connection closes after its last call); `closing`
 * (input is ignored while the last bytes are written); `closed`.
 *
 * Invalid input results in a stream error or a connection error, never in an exception. `flush`
 * writes frames once per event-loop iteration, and `sweep` checks all timeouts.
 */
import type { Duplex } from 'node:stream';
import { type PeerIdentity, unreachable, type RequestMemory } from '@conclave/base';
import { FRAMES_PER_READ, type InputScheduler, type PacedConnection } from '@conclave/overload';
import { type ServerConnectionEvents, RequestFrameReader } from './request-frame-reader.js';
import { ControlQueue, DRAIN_PING, KEEPALIVE_PING } from '../http2/control-queue.js';
import type { DeadlineWheel } from '../deadlines.js';
import { FloodCounters, PingPolicy } from './floods.js';
import { FrameParser } from '../http2/frame-parser.js';
import { ErrorCode, Flag, STREAM_ID_MAX } from '../http2/frames.js';
import { PacedSocket } from './paced-socket.js';
import type { GrpcLimits } from '../limits.js';
import { FlushQueue, type OutBuffer, SOCKET_BUFFER_BYTES_MAX } from '../http2/out-buffer.js';
import type { RequestHeaderReader } from './request-header-reader.js';
import { queueServerSettings, type PeerSettings } from '../http2/settings.js';
import { StreamDispatcher, type StreamOwner } from './stream-dispatcher.js';
import { type ConnectionState, Watchdog } from './watchdog.js';

/** The server that owns a connection. */
export interface ConnectionHost {
  readonly limits: GrpcLimits;
  readonly deadlines: DeadlineWheel;
  readonly flushes: Pick<FlushQueue, 'add'>;
  readonly input: InputScheduler;
  readonly requests: RequestMemory;
  connectionClosed(connection: Http2ServerConnection): void;
  /** Reports a client that violated the protocol or a limit. */
  rejected(address: string, reason: string): void;
}

/** How long draining waits if the client does not acknowledge the ping. */
const DRAIN_MS = 5000;
/** How long a client has to read the final bytes. */
const LINGER_MS = 1000;

const nowMs = (): number => performance.now();

export class Http2ServerConnection implements StreamOwner, ServerConnectionEvents, ConnectionState {
  readonly limits: GrpcLimits;
  readonly deadlines: DeadlineWheel;
  readonly peer: PeerIdentity;
  readonly control = new ControlQueue();
  readonly pings: PingPolicy;
  readonly floods: FloodCounters;
  readonly input: PacedConnection;
  readonly #socket: Duplex;
  readonly #host: ConnectionHost;
  readonly #streams: StreamDispatcher;
  readonly #frames: RequestFrameReader;
  readonly #parser: FrameParser;
  readonly #watchdog: Watchdog;
  #state: 'open' | 'draining' | 'leaving' | 'closing' | 'closed' = 'open';
  #stateMs: number;
  #isDirty = false;
  #isEnded = false;
  #writtenBytes = 0;

  constructor(
    socket: Duplex,
    headerReader: RequestHeaderReader,
    openedMs: number,
    host: ConnectionHost,
  ) {
    const limits = host.limits;
    this.limits = limits;
    this.deadlines = host.deadlines;
    this.peer = headerReader.peer;
    this.#socket = socket;
    this.#host = host;
    this.#stateMs = openedMs;
    this.floods = new FloodCounters(limits, openedMs);
    this.pings = new PingPolicy(limits.keepaliveMinTimeMs);
    this.#streams = new StreamDispatcher(this, openedMs, host.requests);
    this.#frames = new RequestFrameReader(this, this.#streams, headerReader);
    this.#parser = new FrameParser(this.#frames);
    this.#watchdog = new Watchdog(limits, openedMs);
    queueServerSettings(this.control, limits, this.#streams.receiveWindowBytes);
    this.markDirty();
    this.input = PacedSocket.attach(socket, this, host.input);
    this.#listen();
  }

  #listen(): void {
    const socket = this.#socket;
    // Deferred, so that a large response to a fast reader does not block the event loop.
    socket.on('drain', () => setImmediate(() => this.markDirty()));
    socket.on('end', () => this.#close());
    socket.on('error', () => this.destroy());
    socket.on('close', () => this.destroy());
    socket.resume();
  }

  process(chunk: Buffer, isLate: boolean): number {
    this.#watchdog.onReceived();
    this.#streams.canceled = isLate ? this.#parser.resetsIn(chunk) : null;
    const bytes = this.#parser.push(chunk, FRAMES_PER_READ);
    this.#streams.readEnded();
    return bytes;
  }

  get callsOpened(): number {
    return this.#streams.callsOpened;
  }

  setSuspended(isSuspended: boolean): void {
    if (this.#state !== 'closing' && this.#state !== 'closed')
      this.#streams.setSuspended(isSuspended);
  }

  get isSuspendable(): boolean {
    return this.#state === 'open' && this.#streams.isSuspendable;
  }

  get callCount(): number {
    return this.#streams.size;
  }

  get queuedBytes(): number {
    return this.#streams.queuedBytes + this.#socket.writableLength;
  }

  get isLeaving(): boolean {
    return this.#state === 'leaving';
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
    return this.#streams.outWindow <= 0 || this.#socket.writableLength > 0;
  }

  get sentBytes(): number {
    return this.#writtenBytes - this.#socket.writableLength;
  }

  // Frames from the client.

  onSettings(settings: PeerSettings): void {
    if (settings.tableBytes >= 0) this.#streams.encoder.limitTable(settings.tableBytes);
    if (settings.initialWindow >= 0 && !this.#streams.changeWindows(settings.initialWindow)) return;
    this.control.settingsAck();
    this.controlFrameQueued();
  }

  onPing(bytes: Buffer, at: number): void {
    if (!this.pings.allows(nowMs(), this.#streams.size)) {
      this.rejectAbuse('too_many_pings');
      return;
    }
    this.control.ping(Flag.ACK, bytes, at);
    this.controlFrameQueued();
  }

  onPingAck(firstByte: number): void {
    if (firstByte === DRAIN_PING[0] && this.#state === 'draining') this.#leave();
  }

  streamClosed(): void {
    this.#watchdog.used();
    if (this.#state === 'leaving' && this.#streams.size === 0) this.markDirty();
  }

  // Writing.

  markDirty(): void {
    if (this.#isDirty || this.#isEnded) return;
    this.#isDirty = true;
    this.#host.flushes.add(this);
  }

  /** Schedules a queued control frame, and disconnects a client that does not read them. */
  controlFrameQueued(): void {
    this.markDirty();
    if (this.control.frames <= this.limits.pendingAcksMax || this.#state === 'closing') return;
    this.#host.rejected(this.peer.address, 'too_many_pending_acks');
    this.destroy();
  }

  /** Writes the frames of this event-loop iteration in one batch. */
  flush(out: OutBuffer): void {
    this.#isDirty = false;
    const socket = this.#socket;
    if (this.#isEnded || socket.destroyed || socket.writableEnded) return;
    if (socket.writableLength >= SOCKET_BUFFER_BYTES_MAX && this.#state !== 'closing') return;
    out.begin(socket);
    this.control.writeTo(out);
    this.#streams.write(out);
    this.#writtenBytes += out.end();
    if (this.#state === 'leaving' && this.#streams.size === 0) this.#close();
    if (this.#state !== 'closing') return;
    this.#isEnded = true;
    socket.end();
  }

  /** Checks all timeouts. Called about once a second. `mayPause` exempts `pausableMethods`. */
  sweep(now: number, mayPause = false): void {
    if (this.#state === 'closing') {
      if (now - this.#stateMs > LINGER_MS) this.destroy();
      return;
    }
    if (this.#state === 'draining' && now - this.#stateMs > DRAIN_MS) this.#leave();
    this.#streams.sweep(now, mayPause, () =>
      this.#host.rejected(this.peer.address, 'stalled_reader'),
    );
    const due = this.#watchdog.check(now, this);
    switch (due) {
      case 'nothing':
        return;
      case 'ping':
        this.control.ping(0, KEEPALIVE_PING, 0);
        this.markDirty();
        return;
      case 'go-away':
        this.goAway();
        return;
      case 'slow_frame':
        this.rejectAbuse(due);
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

  // Shutdown.

  /**
   * Starts a graceful shutdown with GOAWAY and a ping. Calls are accepted until the ping is
   * acknowledged. The final GOAWAY then reports the last accepted stream.
   */
  goAway(): void {
    if (this.#state !== 'open') return;
    this.#enter('draining');
    this.control.goAway(STREAM_ID_MAX, ErrorCode.NO_ERROR, '');
    this.control.ping(0, DRAIN_PING, 0);
    this.markDirty();
  }

  #leave(): void {
    if (this.#state !== 'draining') return;
    this.#enter('leaving');
    this.control.goAway(this.#streams.lastStreamId, ErrorCode.NO_ERROR, '');
    this.markDirty();
  }

  /** Ends every open call with UNAVAILABLE and accepts no more. */
  endCalls(message: string): void {
    this.#streams.endCalls(message);
    this.#leave();
  }

  rejectAbuse(reason: string): void {
    this.fail(ErrorCode.ENHANCE_YOUR_CALM, reason);
  }

  /** Sends GOAWAY with a connection error and closes the connection. */
  fail(code: ErrorCode, reason: string): void {
    if (this.#state === 'closing' || this.#state === 'closed') return;
    this.#host.rejected(this.peer.address, reason);
    this.control.goAway(this.#streams.lastStreamId, code, reason);
    this.#close();
  }

  /** Stops reading and cancels all calls. Queued control frames are still written. */
  #close(): void {
    if (this.#state === 'closing' || this.#state === 'closed') return;
    this.#enter('closing');
    this.#parser.stop();
    this.#streams.close();
    this.markDirty();
  }

  #enter(state: 'draining' | 'leaving' | 'closing'): void {
    this.#state = state;
    this.#stateMs = nowMs();
  }

  /** Closes the socket immediately and discards unsent data. */
  destroy(): void {
    if (this.#state === 'closed') return;
    this.#close();
    this.#state = 'closed';
    this.#socket.destroy();
    this.#host.connectionClosed(this);
  }
}
