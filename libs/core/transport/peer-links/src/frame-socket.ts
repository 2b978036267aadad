/**
 * A WebSocket between Conclave processes, with binary messages, keepalives and backpressure.
 *
 * Compression is disabled, and fragments and message sizes are limited. Invalid input closes the
 * connection and never throws. `closed` is the final event and is called once. Delivered bytes are
 * plain `Uint8Array`s that are never modified afterwards.
 */
import type { Readable } from 'node:stream';
import { type Clock, type Probe, type ProbeSeries, announcePart } from '@conclave/base';
import type { FrameSocketEvents, MessageSocket, SocketEnd } from '@conclave/call-mux';
import { type ClientOptions, WebSocket } from 'ws';
import { startBeat } from './beat.js';
import type { MemberSettings } from './member-settings.js';
import { CHECKSUM_BYTES, CHECKSUM_MISMATCH, MessageChecksums } from './message-checksums.js';

export type { FrameSocketEvents, SocketEnd };

export interface Liveness {
  readonly clock: Clock;
  readonly pingMs: number;
  readonly livenessMs: number;
  /** The timeout for the closing handshake. */
  readonly closeMs: number;
  /** Pings only while the peer's pings do not arrive. For a side that measures no round-trip time. */
  readonly isPassive?: boolean;
  /** The connection under the WebSocket. If present, part of a message counts as a sign of life. */
  readonly stream?: Readable;
  /** If absent, the socket has its own timer. */
  readonly startBeat?: typeof startBeat | undefined;
}

/** The WebSocket close code for an orderly shutdown. */
const NORMAL_CLOSURE = 1000;
/** The payload of a ping that does not measure the round-trip time. */
const UNTIMED = Uint8Array.of(0);
/** A read of up to this size may consist of pings and pongs only. */
const CONTROL_BYTES_MAX = 64;

/** The WebSocket options of both sides. */
export const SOCKET_LIMITS = {
  perMessageDeflate: false,
  maxFragments: 16,
  maxBufferedChunks: 16_384,
  skipUTF8Validation: false,
} as const;

/**
 * The mask is zero, which `ws` skips on both sides. Masking protects proxies from browser scripts.
 * Between Conclave processes it only adds a pass over every byte, which blocks the event loop.
 */
export function clientOptions(handshakeMs: number, payloadBytesMax: number): ClientOptions {
  return {
    generateMask: (mask: Buffer) => void mask.fill(0),
    ...SOCKET_LIMITS,
    handshakeTimeout: handshakeMs,
    maxPayload: payloadBytesMax + CHECKSUM_BYTES,
    followRedirects: false,
  };
}

export class FrameSocket implements MessageSocket {
  #events: FrameSocketEvents;
  readonly #ws: WebSocket;
  readonly #beat: { stop(): void };
  readonly #clock: Clock;
  readonly #closeMs: number;
  #receivedMs: number;
  #pingReceivedMs: number;
  #pingSentMs = -1;
  #rttMs = -1;
  #closed = false;
  #checksums: MessageChecksums | null = null;
  #onDamaged: (() => void) | null = null;
  onRoundTrip: ((ms: number) => void) | null = null;
  /** Called after each read of message data, even if it completes no message. */
  onProgress: ((nowMs: number) => void) | null = null;
  /** Receives text messages, which are a protocol violation while this is null. */
  onText: ((text: string) => void) | null = null;
  /** Counts the bytes sent. */
  sentBytes: ProbeSeries | null = null;
  /** The negotiated protocol version of a link. Null if the other end's release is not supported. */
  linkVersion: number | null = null;
  /** The release of a gateway that dialed this connection, if it sent one. */
  release = { version: '', commit: '' };
  /** The member that accepted this connection sent `CLIENT_ADDRESSES_HEADER`. */
  needsClientAddresses = false;
  /** The settings that the member which accepted this connection has reported. */
  memberSettings: Partial<MemberSettings> = {};

  /** `ws` must be open. */
  constructor(ws: WebSocket, liveness: Liveness, events: FrameSocketEvents) {
    this.#ws = ws;
    this.#events = events;
    this.#clock = liveness.clock;
    this.#closeMs = liveness.closeMs;
    this.#receivedMs = liveness.clock.monotonicMs();
    this.#pingReceivedMs = this.#receivedMs;
    ws.binaryType = 'nodebuffer';
    ws.on('message', (data, isBinary) => this.#message(data as Buffer, isBinary));
    ws.on('ping', () => (this.#pingReceivedMs = this.#onReceived()));
    ws.on('pong', (payload) => this.#pong(payload));
    liveness.stream?.on('data', (chunk: Buffer) => {
      const nowMs = this.#onReceived();
      if (chunk.length > CONTROL_BYTES_MAX && !this.#closed) this.onProgress?.(nowMs);
    });
    ws.on('error', (error: Error & { code?: string }) => {
      this.#end(error.message, error.code?.startsWith('WS_ERR_') ? 'violation' : 'broken');
    });
    ws.on('close', (code, text) => {
      const reason = text.length > 0 ? text.toString('utf8') : `closed with code ${code}`;
      this.#end(reason, code === NORMAL_CLOSURE ? 'orderly' : 'broken');
    });
    const start = liveness.startBeat ?? startBeat;
    this.#beat = start(liveness.clock, liveness.pingMs, (now, paused) => {
      this.#receivedMs += paused;
      if (now - this.#receivedMs > liveness.livenessMs) this.destroy('keepalive timed out');
      else if (!liveness.isPassive || now - this.#pingReceivedMs >= liveness.pingMs)
        this.#ping(now);
    });
  }

  get isClosed(): boolean {
    return this.#closed;
  }

  get bufferedBytes(): number {
    return this.#ws.bufferedAmount;
  }

  get rttMs(): number {
    return this.#rttMs;
  }

  get sendDelayMs(): number {
    const pendingMs = this.#pingSentMs < 0 ? 0 : this.#clock.monotonicMs() - this.#pingSentMs;
    return Math.max(this.#rttMs, pendingMs);
  }

  /** Replaces the event handler, after the handshake. */
  setEvents(events: FrameSocketEvents): void {
    this.#events = events;
  }

  /** Both ends must call this before their first message. */
  useChecksums(onDamaged: () => void): void {
    this.#checksums = new MessageChecksums();
    this.#onDamaged = onDamaged;
  }

  #withChecksum(bytes: Uint8Array): Uint8Array {
    return this.#checksums?.append(bytes) ?? bytes;
  }

  send(bytes: Uint8Array): void {
    if (this.#closed) return;
    this.sentBytes?.add(bytes.length);
    this.#ws.send(this.#withChecksum(bytes), { binary: true, compress: false });
  }

  sendText(text: string): void {
    if (!this.#closed)
      this.#ws.send(this.#withChecksum(Buffer.from(text)), { binary: false, compress: false });
  }

  sendAndNotify(bytes: Uint8Array): void {
    if (this.#closed) return;
    this.sentBytes?.add(bytes.length);
    this.#ws.send(this.#withChecksum(bytes), { binary: true, compress: false }, (error) => {
      if (!error && !this.#closed) this.#events.drained();
    });
  }

  close(reason: string): void {
    if (this.#closed) return;
    this.#ws.close(NORMAL_CLOSURE, reason.replace(/[^ -~]/g, '?').slice(0, 100));
    const timer = setTimeout(() => this.#ws.terminate(), this.#closeMs);
    timer.unref();
    this.#ws.once('close', () => clearTimeout(timer));
    this.#end(reason, 'orderly');
  }

  destroy(reason: string, end: SocketEnd = 'broken'): void {
    if (this.#closed) return;
    this.#ws.terminate();
    this.#end(reason, end);
  }

  #onReceived(): number {
    this.#receivedMs = this.#clock.monotonicMs();
    return this.#receivedMs;
  }

  #message(data: Buffer, isBinary: boolean): void {
    // A message that arrives in several reads is copied once.
    announcePart(2 * data.length);
    if (this.#closed) return;
    this.#onReceived();
    const received = new Uint8Array(data.buffer, data.byteOffset, data.length);
    const bytes = this.#checksums === null ? received : this.#checksums.verify(received);
    if (bytes === null) {
      this.#onDamaged?.();
      this.destroy(CHECKSUM_MISMATCH, 'violation');
    } else if (isBinary) this.#events.message(bytes);
    else if (this.onText !== null) this.onText(data.toString('utf8', 0, bytes.length));
    else this.destroy('unexpected text message; frames must be binary', 'violation');
  }

  #ping(now: number): void {
    if (this.#ws.readyState !== WebSocket.OPEN) return;
    // The pong may be queued behind a long transfer, whose sender receives nothing but these pings.
    if (this.#pingSentMs >= 0) return this.#ws.ping(UNTIMED);
    this.#pingSentMs = now;
    this.#ws.ping();
  }

  #pong(payload: Buffer): void {
    this.#onReceived();
    if (this.#pingSentMs < 0 || payload.length > 0) return;
    this.#rttMs = this.#receivedMs - this.#pingSentMs;
    this.#pingSentMs = -1;
    this.onRoundTrip?.(this.#rttMs);
  }

  #end(reason: string, end: SocketEnd): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#beat.stop();
    this.#ws.removeAllListeners('message');
    // The error listener stays attached, because an unhandled late error would crash the process.
    if (this.#ws.readyState !== WebSocket.CLOSED && this.#ws.readyState !== WebSocket.CLOSING) {
      this.#ws.terminate();
    }
    this.#events.closed(reason, end);
  }
}

/** Wraps an open WebSocket, and destroys it unless a message arrives within `handshakeMs`. */
export function awaitHandshake(
  ws: WebSocket,
  options: Omit<Liveness, 'clock'> & {
    readonly handshakeMs: number;
    readonly version: number | null;
  },
  { clock, startBeat, probe }: Pick<Liveness, 'clock' | 'startBeat'> & { readonly probe: Probe },
  events: Omit<FrameSocketEvents, 'drained'>,
): FrameSocket {
  const timeout = setTimeout(
    () => socket.destroy('handshake timed out'),
    options.handshakeMs,
  ).unref();
  const liveness = { ...options, clock, startBeat };
  const socket = new FrameSocket(ws, liveness, {
    message: (bytes) => {
      clearTimeout(timeout);
      events.message(bytes);
    },
    drained() {},
    closed: (reason, end) => {
      clearTimeout(timeout);
      events.closed(reason, end);
    },
  });
  socket.linkVersion = options.version;
  if (options.version !== null)
    socket.useChecksums(() => probe.count('conclave_link_checksum_errors_total'));
  return socket;
}
