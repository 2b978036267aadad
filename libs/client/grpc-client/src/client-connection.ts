/**
 * The lifecycle of one HTTP/2 client connection (RFC 9113): dialling, the handshake, pings and
 * shutdown. `ClientStreams` handles its calls.
 *
 * States: `dialling` (the socket is connecting); `greeting` (waiting for the server's SETTINGS);
 * `open`; `leaving` (no new calls, and the connection closes after its last one); `closed`. A call
 * gets a stream only in `open`, so nothing is sent to a server that does not speak HTTP/2.
 *
 * `flush` writes all frames of one event-loop iteration at once.
 */
import type { Duplex } from 'node:stream';

import { Status, timerMs } from '@conclave/base';

import {
  ControlQueue,
  type DeadlineWheel,
  ERROR_NAMES,
  ErrorCode,
  Flag,
  FlushQueue,
  FrameParser,
  type OutBuffer,
  PREFACE,
  type PeerSettings,
  SOCKET_BUFFER_BYTES_MAX,
  Setting,
  WINDOW_DEFAULT,
} from '@conclave/grpc';
import { HEADER_LIST_BYTES_MAX } from './response-header-reader.js';
import type { Http2ClientCall } from './client-call.js';
import {
  type ClientStreamOptions,
  type ClientStreamOwner,
  ClientStreams,
} from './client-streams.js';
import { ResponseFrameReader, type ClientConnectionEvents } from './response-frame-reader.js';
import { type Pinger, ClientKeepalive } from './keepalive.js';

export interface ClientConnectionOptions extends ClientStreamOptions {
  readonly connectTimeoutMs: number;
  readonly pingIntervalMs: number;
}

/** The pool that owns a connection. */
export interface ConnectionOwner {
  readonly deadlines: DeadlineWheel;
  readonly flushes: FlushQueue;
  progress: number;
  /** The connection accepts no more calls. */
  left(connection: Http2ClientConnection): void;
  /** Retries a call that the server has not processed, or ends it as `unsent`. */
  retryUnprocessed(call: Http2ClientCall, reason: string): void;
  closed(connection: Http2ClientConnection): void;
}

/** The limit on control frames that are queued for a server that does not read. */
const PENDING_CONTROL_FRAMES_MAX = 10_000;
const PING = new Uint8Array(8);
/** OpenSSL's errors for a server that responds to a ClientHello in plaintext. */
const PLAINTEXT_RESPONSE = /^ERR_SSL_(WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG)$/;
/** A server rejects a revoked or disallowed certificate with this response, in a single TLS record. */
const FORBIDDEN = /^HTTP\/1\.1 403 .*?\r\n\r\n([ -~]{1,300})/s;
const REJECTED = 'rejected the connection';

/**
 * Whether a call has ended with this message because the server rejected a revoked certificate. Its status is
 * UNAVAILABLE, as for any failure to connect, and servers give the reason only as text.
 */
export function isRevokedRejection(message: string): boolean {
  return /^certificate serial \w+ revoked/.test(message.split(`${REJECTED}: `)[1] ?? '');
}

export class Http2ClientConnection implements ClientStreamOwner, ClientConnectionEvents, Pinger {
  readonly deadlines: DeadlineWheel;
  readonly control = new ControlQueue();
  readonly streams: ClientStreams;
  readonly #socket: Duplex;
  readonly #options: ClientConnectionOptions;
  readonly #owner: ConnectionOwner;
  readonly #parser: FrameParser;
  readonly #keepalive: ClientKeepalive;
  readonly #connectTimer: NodeJS.Timeout;
  #state: 'dialling' | 'greeting' | 'open' | 'leaving' | 'closed' = 'dialling';
  #isDirty = false;
  /** The error in the server's GOAWAY, if any. */
  #goAwayText = '';

  constructor(socket: Duplex, options: ClientConnectionOptions, owner: ConnectionOwner) {
    this.#socket = socket;
    this.#options = options;
    this.#owner = owner;
    this.deadlines = owner.deadlines;
    this.streams = new ClientStreams(options, this);
    this.#parser = new FrameParser(new ResponseFrameReader(this, this.streams), false);
    this.#keepalive = new ClientKeepalive(this, options.pingIntervalMs);
    this.#connectTimer = setTimeout(() => {
      const isThere = this.#state === 'greeting';
      const text = isThere
        ? 'connected, but the HTTP/2 handshake timed out'
        : 'connection timed out';
      this.close(`dial ${options.url}: ${text}`);
    }, timerMs(options.connectTimeoutMs));
    socket.once(options.isSecure ? 'secureConnect' : 'connect', () => this.#sendPreface());
    socket.on('data', (chunk: Buffer) => {
      this.#keepalive.onReceived();
      const reason = this.#state === 'greeting' && FORBIDDEN.exec(chunk.toString('latin1'))?.[1];
      if (reason) this.close(`the server at ${options.url} ${REJECTED}: ${reason}`);
      else this.#parser.push(chunk);
    });
    // Deferred, so that a large request does not block the event loop.
    socket.on('drain', () => setImmediate(() => this.markDirty()));
    socket.on('drain', () => this.streams.dataAccepted());
    socket.on('end', () => this.close(this.#lostText()));
    socket.on('error', (error) => this.close(this.#errorText(error)));
    socket.on('close', () => this.close(this.#lostText()));
  }

  get isOpen(): boolean {
    return this.#state === 'open';
  }

  get hasOpenCalls(): boolean {
    return this.streams.size > 0;
  }

  #lostText(): string {
    const { url } = this.#options;
    if (this.#goAwayText !== '') return this.#goAwayText;
    if (this.#state !== 'greeting') return `the connection to ${url} was lost`;
    const advice =
      "check the port, the scheme and the client certificate, and see the server's log";
    return `the server at ${url} closed the connection during the handshake; ${advice}`;
  }

  #errorText(error: Error & { code?: string; reason?: string; errors?: readonly Error[] }): string {
    const { url } = this.#options;
    if (PLAINTEXT_RESPONSE.test(error.code ?? '')) {
      return `dial ${url}: the server does not use TLS; try http://`;
    }
    // With TLS 1.3, the server rejects a client certificate after the handshake.
    const alert = /alert (.+)$/.exec(error.reason ?? '')?.[1];
    if (alert !== undefined) return `the server at ${url} ${REJECTED}: tls: ${alert}`;
    // A host name with several addresses has one error for each.
    const texts = error.errors?.map(({ message }) => message) ?? [error.message];
    const isUp = this.#state !== 'dialling';
    return `${isUp ? this.#lostText() : `dial ${url}`}: ${texts.join(', ')}`;
  }

  /** Stops accepting calls and moves the queued ones to another connection. */
  leave(reason: string): void {
    if (this.#state === 'leaving' || this.#state === 'closed') return;
    this.#state = 'leaving';
    const waiting = this.streams.takeWaiting();
    this.#owner.left(this);
    for (const call of waiting) this.#owner.retryUnprocessed(call, reason);
    this.markDirty();
  }

  // Frames from the server.

  onSettings(settings: PeerSettings): void {
    this.streams.applySettings(settings);
    this.control.settingsAck();
    this.controlFrameQueued();
    if (this.#state === 'greeting') {
      this.#state = 'open';
      clearTimeout(this.#connectTimer);
      this.#keepalive.start();
    }
    this.streams.beginWaiting();
  }

  onPing(bytes: Buffer, at: number): void {
    this.control.ping(Flag.ACK, bytes, at);
    this.controlFrameQueued();
  }

  onGoAway(lastId: number, code: number, reason: string): void {
    const why = reason || (code === ErrorCode.NO_ERROR ? '' : (ERROR_NAMES.get(code) ?? `${code}`));
    const text = `the server at ${this.#options.url} is closing the connection${why === '' ? '' : `: ${why}`}`;
    if (code !== ErrorCode.NO_ERROR) this.#goAwayText = text;
    this.leave(text);
    this.streams.retryAbove(lastId, text);
  }

  retryUnprocessed(call: Http2ClientCall, reason: string): void {
    this.#owner.retryUnprocessed(call, reason);
  }

  progressed(): void {
    this.#owner.progress++;
  }

  // Writing.

  #sendPreface(): void {
    if (this.#state !== 'dialling') return;
    this.#state = 'greeting';
    const hello = new ControlQueue();
    hello.settings([
      [Setting.ENABLE_PUSH, 0],
      [Setting.INITIAL_WINDOW_SIZE, this.#options.windowBytes],
      [Setting.MAX_HEADER_LIST_SIZE, HEADER_LIST_BYTES_MAX],
    ]);
    const more = this.streams.connectionWindowBytes - WINDOW_DEFAULT;
    if (more > 0) hello.windowUpdate(0, more);
    this.#socket.write(
      Buffer.concat([Buffer.from(PREFACE), hello.bytes.subarray(0, hello.length)]),
    );
  }

  markDirty(): void {
    if (this.#isDirty || this.#state === 'dialling' || this.#state === 'closed') return;
    this.#isDirty = true;
    this.#owner.flushes.add(this);
  }

  /** Schedules a queued control frame, and disconnects if the server does not read them. */
  controlFrameQueued(): void {
    this.markDirty();
    if (this.control.frames > PENDING_CONTROL_FRAMES_MAX)
      this.close(`the server at ${this.#options.url} is not reading from the connection`);
  }

  /** Writes the frames of this event-loop iteration in one batch. */
  flush(out: OutBuffer): void {
    this.#isDirty = false;
    const socket = this.#socket;
    const isDone = this.#state === 'leaving' && this.streams.size === 0;
    if (this.#state === 'closed' || (socket.writableLength >= SOCKET_BUFFER_BYTES_MAX && !isDone))
      return;
    out.begin(socket);
    this.control.writeTo(out);
    this.streams.write(out);
    out.end();
    if (this.#state === 'leaving' && this.streams.size === 0) this.close('');
  }

  // Keepalive and shutdown.

  ping(): void {
    this.control.ping(0, PING, 0);
    this.markDirty();
  }

  onPingTimeout(): void {
    this.close(`the server at ${this.#options.url} is not responding`);
  }

  /** Closes the connection with a connection error. */
  fail(code: ErrorCode, reason: string): void {
    const { url } = this.#options;
    if (this.#state === 'greeting') {
      this.close(`the server at ${url} does not support HTTP/2; check the port and the scheme`);
      return;
    }
    if (this.#state === 'closed') return;
    this.control.clear();
    this.control.goAway(0, code, reason);
    this.#socket.write(this.control.bytes.subarray(0, this.control.length));
    this.close(`HTTP/2 protocol error from the server at ${url}: ${reason}`);
  }

  /** Closes the connection and ends every call with UNAVAILABLE and this message. */
  close(text: string): void {
    if (this.#state === 'closed') return;
    const calls = this.streams.takeAll();
    this.#state = 'closed';
    clearTimeout(this.#connectTimer);
    this.#keepalive.stop();
    this.#parser.stop();
    this.#socket.destroy();
    this.#owner.left(this);
    this.#owner.closed(this);
    for (const call of calls) {
      call.lost(Status.UNAVAILABLE, text, call.areHeadersSent ? 'lost' : 'unsent');
    }
  }
}
