/**
 * The asking side of one HTTP/2 connection (RFC 9113): its frames, its calls, and what a server may
 * do to them.
 *
 * States: `dialling` (no socket yet); `greeting` (the server has not spoken); `open`; `leaving` (no
 * new calls: it closes after its last one); `closed`. A call gets its stream in `open` alone, so until
 * a server has shown that it speaks HTTP/2 nothing of a call has left. What has no stream when the
 * server goes away is handed back.
 *
 * Frames are written at the end of the turn (`flush`), all in one write.
 */
import type { Duplex } from 'node:stream';

import { Status, timerMs } from '@conclave/base';

import { ControlQueue } from '../control-queue.js';
import type { DeadlineWheel } from '../deadlines.js';
import { FrameParser } from '../frame-parser.js';
import {
  ErrorCode,
  Flag,
  Frame,
  FRAME_BYTES_MAX,
  HEAD_BYTES,
  PREFACE,
  Setting,
  STREAM_ID_MAX,
  WINDOW_DEFAULT,
  WINDOW_MAX,
  writeHead,
} from '../frames.js';
import { InboundWindow } from '../inbound-window.js';
import type { OutBuffer } from '../out-buffer.js';
import type { PeerSettings } from '../settings.js';
import { AT_SOCKET_MAX, WriteLine } from '../write-line.js';
import { type AnswerOutcome, HEADER_LIST_BYTES_MAX } from './answer-heads.js';
import type { DialHost, DialledCall } from './dialled-call.js';
import { RequestEncoder } from './request-encoder.js';
import { ServerFrames, type ServerFrameEvents } from './server-frames.js';
import { type Pinger, SignsOfLife } from './signs-of-life.js';
import { type AnswerEnd, statusOfReset } from './status-of-trailers.js';

export interface DialledOptions {
  /** How the server is called in texts. */
  readonly url: string;
  readonly authority: string;
  readonly isSecure: boolean;
  readonly connectTimeoutMs: number;
  readonly pingIntervalMs: number;
  readonly messageBytesMax: number;
  readonly windowBytes: number;
  /** Of the first call; odd. */
  readonly firstStreamId: number;
}

/** Whose connection it is. */
export interface ConnectionOwner {
  readonly deadlines: DeadlineWheel;
  /** Have `connection.flush` run at the end of this turn. */
  markDirty(connection: DialledConnection): void;
  /** It takes no more calls. */
  left(connection: DialledConnection): void;
  /** The server has certainly not begun this call: it begins again, or ends `unsent`. */
  notBegun(call: DialledCall, why: string): void;
  closed(connection: DialledConnection): void;
}

/** Calls that may wait for a stream. */
const WAITING_MAX = 1_000_000;
/** Frames that a server may make us write while it does not read. */
const ANSWERS_MAX = 10_000;
/** Windows of streams that the connection's holds. */
const STREAMS_IN_WINDOW = 4;
const PING = new Uint8Array(8);
/** What OpenSSL makes of a server that answers a TLS greeting in plain HTTP. */
const PLAIN_ANSWER = /^ERR_SSL_(WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG)$/;

export class DialledConnection implements DialHost, ServerFrameEvents, Pinger {
  readonly deadlines: DeadlineWheel;
  readonly messageBytesMax: number;
  readonly windowBytes: number;
  outWindow = WINDOW_DEFAULT;
  readonly #socket: Duplex;
  readonly #options: DialledOptions;
  readonly #owner: ConnectionOwner;
  readonly #calls = new Map<number, DialledCall>();
  /** Calls without a stream, in their order. */
  readonly #waiting = new Set<DialledCall>();
  readonly #parser = new FrameParser(new ServerFrames(this), false);
  readonly #encoder: RequestEncoder;
  readonly #control = new ControlQueue();
  readonly #line = new WriteLine();
  readonly #inbound: InboundWindow;
  readonly #inboundBytes: number;
  readonly #life: SignsOfLife;
  readonly #connectTimer: NodeJS.Timeout;
  #state: 'dialling' | 'greeting' | 'open' | 'leaving' | 'closed' = 'dialling';
  #isDirty = false;
  #nextId: number;
  #streamsMax = Number.POSITIVE_INFINITY;
  #initialWindow = WINDOW_DEFAULT;
  /** Why the server will end the connection, if it said so. */
  #farewell = '';

  constructor(socket: Duplex, options: DialledOptions, owner: ConnectionOwner) {
    this.#socket = socket;
    this.#options = options;
    this.#owner = owner;
    this.deadlines = owner.deadlines;
    this.messageBytesMax = options.messageBytesMax;
    this.windowBytes = options.windowBytes;
    this.#nextId = options.firstStreamId;
    this.#encoder = new RequestEncoder(options.authority, options.isSecure);
    const windowBytes = options.windowBytes * STREAMS_IN_WINDOW;
    this.#inboundBytes = Math.min(WINDOW_MAX, Math.max(WINDOW_DEFAULT, windowBytes));
    this.#inbound = new InboundWindow(this.#inboundBytes);
    this.#life = new SignsOfLife(this, options.pingIntervalMs);
    this.#connectTimer = setTimeout(() => {
      const isThere = this.#state === 'greeting';
      const text = isThere
        ? 'connected, but the HTTP/2 handshake timed out'
        : 'connection timed out';
      this.close(`dial ${options.url}: ${text}`);
    }, timerMs(options.connectTimeoutMs));
    socket.once(options.isSecure ? 'secureConnect' : 'connect', () => this.#greet());
    socket.on('data', (chunk: Buffer) => {
      this.#life.answered();
      this.#parser.push(chunk);
    });
    // In a later turn, so that one large request leaves the others theirs.
    socket.on('drain', () => setImmediate(() => this.#dirty()));
    socket.on('end', () => this.close(this.#lostText()));
    socket.on('error', (error) => this.close(this.#faultText(error)));
    socket.on('close', () => this.close(this.#lostText()));
  }

  get hasOpenCalls(): boolean {
    return this.#calls.size > 0;
  }

  #lostText(): string {
    const { url } = this.#options;
    if (this.#farewell !== '') return this.#farewell;
    if (this.#state !== 'greeting') return `the connection to ${url} was lost`;
    const advice =
      "check the port, the scheme and the client certificate, and see the server's log";
    return `the server at ${url} closed the connection during the handshake; ${advice}`;
  }

  #faultText(error: Error & { code?: string; reason?: string; errors?: readonly Error[] }): string {
    const { url } = this.#options;
    if (PLAIN_ANSWER.test(error.code ?? '')) {
      return `dial ${url}: the server does not use TLS; try http://`;
    }
    // With TLS 1.3 a server refuses us once the handshake is over.
    const alert = /alert (.+)$/.exec(error.reason ?? '')?.[1];
    if (alert !== undefined) return `the server at ${url} rejected the connection: tls: ${alert}`;
    // Of a name with several addresses there is a fault for each.
    const texts = error.errors?.map(({ message }) => message) ?? [error.message];
    const isUp = this.#state !== 'dialling';
    return `${isUp ? this.#lostText() : `dial ${url}`}: ${texts.join(', ')}`;
  }

  // ------------------------------------------------------------------ calls

  open(call: DialledCall): void {
    if (this.#state === 'open' && this.#calls.size < this.#streamsMax && this.#waiting.size === 0) {
      this.#begin(call);
    } else if (this.#waiting.size < WAITING_MAX) this.#waiting.add(call);
    else {
      const text = `too many calls are queued for the server at ${this.#options.url} (limit ${WAITING_MAX})`;
      queueMicrotask(() => call.fail(Status.RESOURCE_EXHAUSTED, text, 'unsent'));
    }
  }

  #begin(call: DialledCall): void {
    call.id = this.#nextId;
    call.outWindow = this.#initialWindow;
    this.#nextId += 2;
    this.#calls.set(call.id, call);
    this.wantsToWrite(call);
    if (this.#nextId > STREAM_ID_MAX) this.#leave('stream IDs are exhausted');
  }

  #beginWaiting(): void {
    for (const call of this.#waiting) {
      if (this.#state !== 'open' || this.#calls.size >= this.#streamsMax) return;
      this.#waiting.delete(call);
      this.#begin(call);
    }
  }

  /** Nothing new from here on: it is time for another connection. */
  #leave(why: string): void {
    if (this.#state === 'leaving' || this.#state === 'closed') return;
    this.#state = 'leaving';
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    this.#owner.left(this);
    for (const call of waiting) this.#owner.notBegun(call, why);
    this.#dirty();
  }

  callEnded(call: DialledCall): void {
    if (call.id === 0) {
      this.#waiting.delete(call);
      return;
    }
    if (!this.#calls.delete(call.id)) return;
    // Of a call that never left its server knows nothing; its number stays unused.
    if (call.isHeadSent) this.#control.reset(call.id, ErrorCode.CANCEL);
    this.#dirty();
    if (this.#waiting.size > 0) this.#beginWaiting();
  }

  /** The server is done with the stream. */
  #forget(call: DialledCall): void {
    this.#calls.delete(call.id);
    if (this.#waiting.size > 0) this.#beginWaiting();
    if (this.#state === 'leaving' && this.#calls.size === 0) this.#dirty();
  }

  wantsToWrite(call: DialledCall): void {
    if (call.id === 0) return;
    this.#line.add(call);
    this.#dirty();
  }

  giveCredit(call: DialledCall, bytes: number): void {
    this.#control.windowUpdate(call.id, bytes);
    this.#dirty();
  }

  // ------------------------------------------------------------------ what the server meant

  settingsCame(settings: PeerSettings): void {
    if (settings.tableBytes >= 0) this.#encoder.limitTable(settings.tableBytes);
    if (settings.headerListBytes >= 0) this.#encoder.limitList(settings.headerListBytes);
    if (settings.streamsMax >= 0) this.#streamsMax = settings.streamsMax;
    if (settings.initialWindow >= 0) this.#changeWindows(settings.initialWindow);
    this.#control.settingsAck();
    this.#answered();
    if (this.#state === 'greeting') {
      this.#state = 'open';
      clearTimeout(this.#connectTimer);
      this.#life.start();
    }
    this.#beginWaiting();
  }

  #changeWindows(initial: number): void {
    const change = initial - this.#initialWindow;
    this.#initialWindow = initial;
    if (change !== 0) for (const call of this.#calls.values()) this.#widen(call, change);
  }

  #widen(call: DialledCall, change: number): void {
    call.outWindow += change;
    if (call.outWindow > WINDOW_MAX) this.fail(ErrorCode.FLOW_CONTROL_ERROR, 'window_overflow');
    else if (change > 0 && call.queuedBytes > 0) this.wantsToWrite(call);
  }

  pingCame(bytes: Buffer, at: number): void {
    this.#control.ping(Flag.ACK, bytes, at);
    this.#answered();
  }

  windowUpdateCame(id: number, increment: number): void {
    if (id !== 0) {
      const call = this.#calls.get(id);
      if (call === undefined) this.#isKnown(id, 'window_update_on_idle_stream');
      else if (increment === 0) this.#break(call, ErrorCode.PROTOCOL_ERROR);
      else this.#widen(call, increment);
      return;
    }
    this.outWindow += increment;
    if (increment === 0) this.fail(ErrorCode.PROTOCOL_ERROR, 'window_update_of_0');
    else if (this.outWindow > WINDOW_MAX) {
      this.fail(ErrorCode.FLOW_CONTROL_ERROR, 'window_overflow');
    }
    this.#line.unblock();
    if (this.#line.hasReady) this.#dirty();
  }

  resetCame(id: number, code: number): void {
    const call = this.#calls.get(id);
    if (call === undefined) {
      this.#isKnown(id, 'reset_of_idle_stream');
      return;
    }
    this.#forget(call);
    const name = ERROR_NAMES.get(code) ?? String(code);
    const text = `the server at ${this.#options.url} reset the stream: ${name}`;
    if (code === ErrorCode.REFUSED_STREAM) this.#notBegun([call], text);
    else call.lost(statusOfReset(code), text, 'lost');
  }

  goAwayCame(lastId: number, code: number, reason: string): void {
    const why = reason || (code === ErrorCode.NO_ERROR ? '' : (ERROR_NAMES.get(code) ?? `${code}`));
    const text = `the server at ${this.#options.url} is closing the connection${why === '' ? '' : `: ${why}`}`;
    if (code !== ErrorCode.NO_ERROR) this.#farewell = text;
    this.#leave(text);
    const unseen = [...this.#calls.values()].filter((call) => {
      return call.id > lastId || !call.isHeadSent;
    });
    for (const call of unseen) this.#calls.delete(call.id);
    this.#notBegun(unseen, text);
  }

  #notBegun(calls: readonly DialledCall[], why: string): void {
    this.#line.leave(new Set(calls));
    for (const call of calls) this.#owner.notBegun(call, why);
  }

  /** The head or the trailers of an answer. */
  headCame(id: number, isEnd: boolean, outcome: AnswerOutcome): void {
    const call = this.#calls.get(id);
    if (call === undefined) this.#isKnown(id, 'headers_on_idle_stream');
    else if (outcome.type !== 'fields') {
      this.#break(call, ErrorCode.PROTOCOL_ERROR, `invalid headers (${outcome.type})`);
    } else if (isEnd) this.#finish(call, outcome.end);
    else if (!outcome.isInterim) call.headCame(outcome.end);
  }

  /** `end` is what the trailers told. */
  #finish(call: DialledCall, end: AnswerEnd | null): void {
    // Whatever we still had to say, nobody listens.
    if (!call.isOutputOver) {
      this.#control.reset(call.id, ErrorCode.NO_ERROR);
      this.#dirty();
    }
    this.#forget(call);
    call.inputEnded(end);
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
    const call = this.#calls.get(id);
    if (call === undefined) this.#isKnown(id, 'data_on_idle_stream');
    else if (!call.countInput(length)) this.#break(call, ErrorCode.FLOW_CONTROL_ERROR);
  }

  bytesCame(id: number, bytes: Buffer, lo: number, hi: number, isEnd: boolean): void {
    const call = this.#calls.get(id);
    if (call === undefined) return;
    call.input(bytes, lo, hi);
    if (isEnd && this.#calls.has(id)) this.#finish(call, null);
  }

  /** A stream without a call must have been one of ours. */
  #isKnown(id: number, reason: string): void {
    if ((id & 1) === 0 || id >= this.#nextId) this.fail(ErrorCode.PROTOCOL_ERROR, reason);
  }

  /** A stream error: the server broke a rule that concerns this call alone. */
  #break(call: DialledCall, code: ErrorCode, what = ERROR_NAMES.get(code)): void {
    this.#calls.delete(call.id);
    this.#control.reset(call.id, code);
    this.#answered();
    const text = `invalid response from the server at ${this.#options.url}: ${what}`;
    call.lost(Status.INTERNAL, text, 'lost');
    this.#beginWaiting();
  }

  // ------------------------------------------------------------------ writing

  #greet(): void {
    if (this.#state !== 'dialling') return;
    this.#state = 'greeting';
    const hello = new ControlQueue();
    hello.settings([
      [Setting.ENABLE_PUSH, 0],
      [Setting.INITIAL_WINDOW_SIZE, this.windowBytes],
      [Setting.MAX_HEADER_LIST_SIZE, HEADER_LIST_BYTES_MAX],
    ]);
    const more = this.#inboundBytes - WINDOW_DEFAULT;
    if (more > 0) hello.windowUpdate(0, more);
    this.#socket.write(
      Buffer.concat([Buffer.from(PREFACE), hello.bytes.subarray(0, hello.length)]),
    );
  }

  writeHead(call: DialledCall, out: OutBuffer): boolean {
    const encoder = this.#encoder;
    const fault = encoder.encode(call);
    if (fault !== null) {
      call.fail(Status.INTERNAL, fault, 'unsent');
      return false;
    }
    call.isHeadSent = true;
    let type: number = Frame.HEADERS;
    for (let from = 0; from < encoder.length; from += FRAME_BYTES_MAX) {
      const length = Math.min(encoder.length - from, FRAME_BYTES_MAX);
      const flags = from + length === encoder.length ? Flag.END_HEADERS : 0;
      out.reserve(HEAD_BYTES + length);
      const at = writeHead(out.bytes, out.at, length, type, flags, call.id);
      out.bytes.set(encoder.bytes.subarray(from, from + length), at);
      out.at = at + length;
      type = Frame.CONTINUATION;
    }
    return true;
  }

  #dirty(): void {
    if (this.#isDirty || this.#state === 'dialling' || this.#state === 'closed') return;
    this.#isDirty = true;
    this.#owner.markDirty(this);
  }

  /** A control frame waits that the server made us write. */
  #answered(): void {
    this.#dirty();
    if (this.#control.frames > ANSWERS_MAX)
      this.close(`the server at ${this.#options.url} is not reading from the connection`);
  }

  /** Writes what this turn brought, in one go. */
  flush(out: OutBuffer): void {
    this.#isDirty = false;
    const socket = this.#socket;
    const isDone = this.#state === 'leaving' && this.#calls.size === 0;
    if (this.#state === 'closed' || (socket.writableLength >= AT_SOCKET_MAX && !isDone)) return;
    out.begin(socket);
    if (this.#control.length > 0) {
      out.append(this.#control.bytes, this.#control.length);
      this.#control.clear();
    }
    this.#line.write(out);
    out.end();
    if (this.#state === 'leaving' && this.#calls.size === 0) this.close('');
  }

  // ------------------------------------------------------------------ the end

  ping(): void {
    this.#control.ping(0, PING, 0);
    this.#dirty();
  }

  silent(): void {
    this.close(`the server at ${this.#options.url} is not responding`);
  }

  /** The server broke a rule that concerns all calls. */
  fail(code: ErrorCode, reason: string): void {
    const { url } = this.#options;
    if (this.#state === 'greeting') {
      this.close(`the server at ${url} does not support HTTP/2; check the port and the scheme`);
      return;
    }
    if (this.#state === 'closed') return;
    this.#control.clear();
    this.#control.goAway(0, code, reason);
    this.#socket.write(this.#control.bytes.subarray(0, this.#control.length));
    this.close(`HTTP/2 protocol error from the server at ${url}: ${reason}`);
  }

  /** Ends every call with this text, and the connection. */
  close(text: string): void {
    if (this.#state === 'closed') return;
    const calls = [...this.#calls.values(), ...this.#waiting];
    this.#state = 'closed';
    clearTimeout(this.#connectTimer);
    this.#life.stop();
    this.#parser.stop();
    this.#line.clear();
    this.#calls.clear();
    this.#waiting.clear();
    this.#socket.destroy();
    this.#owner.left(this);
    this.#owner.closed(this);
    for (const call of calls) {
      call.lost(Status.UNAVAILABLE, text, call.isHeadSent ? 'lost' : 'unsent');
    }
  }
}

const ERROR_NAMES = new Map<number, string>(
  Object.entries(ErrorCode).map(([name, code]) => [code, name]),
);
