/**
 * A server connection without a socket. Tests feed it bytes and read its frames synchronously. The
 * frame builders do no validation, so they can produce invalid input.
 */
import { Duplex } from 'node:stream';

import { type CallHandler, NO_PROBE, peerAt, UNCOUNTED_REQUESTS } from '@conclave/base';
import { InputScheduler } from '@conclave/overload';

import { type ConnectionHost, Http2ServerConnection } from '../server/connection.js';
import { DeadlineWheel } from '../deadlines.js';
import { ERROR_NAMES, Flag, Frame } from '../http2/frames.js';
import { HpackDecoder, huffmanScratch } from '../hpack/hpack-decoder.js';
import { type GrpcLimits, grpcLimits } from '../limits.js';
import { OutBuffer } from '../http2/out-buffer.js';
import { RequestHeaderReader } from '../server/request-header-reader.js';
import { echoHandler, type SeenCall } from './echo.js';

export const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'latin1');

export function frame(
  type: number,
  flags = 0,
  id = 0,
  payload: Buffer | readonly number[] = [],
  length = payload.length,
): Buffer {
  const header = Buffer.alloc(9);
  header.writeUIntBE(length, 0, 3);
  header[3] = type;
  header[4] = flags;
  header.writeUInt32BE(id, 5);
  return Buffer.concat([header, Buffer.from(payload)]);
}

export const SETTINGS = frame(Frame.SETTINGS);
export const HELLO = Buffer.concat([PREFACE, SETTINGS]);

export function setting(id: number, value: number): Buffer {
  const payload = Buffer.alloc(6);
  payload.writeUInt16BE(id);
  payload.writeUInt32BE(value, 2);
  return payload;
}

export function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

/** Encodes a literal field. `first` is 0 (not indexed), 0x10 (never indexed) or 0x40 (indexed). */
export function field(name: string, value: string, first = 0): Buffer {
  const text = (s: string): Buffer => {
    const bytes = Buffer.from(s, 'latin1');
    const header: number[] = [];
    let rest = bytes.length;
    if (rest < 127) header.push(rest);
    else {
      header.push(127);
      for (rest -= 127; rest >= 128; rest >>>= 7) header.push((rest & 127) | 128);
      header.push(rest);
    }
    return Buffer.concat([Buffer.from(header), bytes]);
  };
  return Buffer.concat([Buffer.from([first]), text(name), text(value)]);
}

export type Fields = readonly (readonly [string, string])[];

export function block(fields: Fields): Buffer {
  return Buffer.concat(fields.map(([name, value]) => field(name, value)));
}

export const REQUEST: Fields = [
  [':method', 'POST'],
  [':scheme', 'http'],
  [':path', '/test.Echo/Unary'],
  [':authority', 'x'],
  ['te', 'trailers'],
  ['content-type', 'application/grpc'],
];

/** The fields of a call to a method of `test.Echo`. */
export function requestTo(method: string, more: Fields = []): Fields {
  const path = REQUEST.map(([name, value]): readonly [string, string] =>
    name === ':path' ? [name, `/test.Echo/${method}`] : [name, value],
  );
  return [...path, ...more];
}

export function headers(
  id: number,
  fields: Fields = REQUEST,
  flags: number = Flag.END_HEADERS,
): Buffer {
  return frame(Frame.HEADERS, flags, id, block(fields));
}

export function data(id: number, payload: Buffer | readonly number[], flags = 0): Buffer {
  return frame(Frame.DATA, flags, id, payload);
}

export function message(body: string | Buffer): Buffer {
  const bytes = Buffer.from(body as string);
  const header = Buffer.alloc(5);
  header.writeUInt32BE(bytes.length, 1);
  return Buffer.concat([header, bytes]);
}

/** Builds a complete unary request. */
export function call(id: number, text: string, fields: Fields = REQUEST): Buffer {
  const bytes = message(text);
  const parts = [headers(id, fields)];
  for (let at = 0; at < bytes.length; at += 16_384) {
    const isLast = at + 16_384 >= bytes.length;
    parts.push(data(id, bytes.subarray(at, at + 16_384), isLast ? Flag.END_STREAM : 0));
  }
  return Buffer.concat(parts);
}

export interface SentFrame {
  readonly type: number;
  readonly flags: number;
  readonly id: number;
  readonly payload: Buffer;
}

export function framesOf(bytes: Buffer): SentFrame[] {
  const all: SentFrame[] = [];
  for (let at = 0; at + 9 <= bytes.length;) {
    const length = bytes.readUIntBE(at, 3);
    all.push({
      type: bytes[at + 3] as number,
      flags: bytes[at + 4] as number,
      id: bytes.readUInt32BE(at + 5),
      payload: bytes.subarray(at + 9, at + 9 + length),
    });
    at += 9 + length;
  }
  return all;
}

/** A socket that records writes, which never complete if `isStuck` is set. */
class WireSocket extends Duplex {
  sent: Buffer[] = [];
  isStuck = false;

  constructor() {
    super({ allowHalfOpen: false });
  }

  override _read(): void {}

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.sent.push(chunk);
    if (!this.isStuck) done();
  }

  override _writev(chunks: { chunk: Buffer }[], done: () => void): void {
    for (const { chunk } of chunks) this.sent.push(chunk);
    if (!this.isStuck) done();
  }
}

export interface SharedBuffers {
  readonly out: OutBuffer;
  readonly scratch: Buffer;
}

export function createSharedBuffers(): SharedBuffers {
  return { out: new OutBuffer(), scratch: huffmanScratch(16_384) };
}

export class Wire implements ConnectionHost {
  readonly limits: GrpcLimits;
  /** The clock of the deadline wheel. Call `deadlines.expire` after advancing it. */
  nowMs = 0;
  readonly deadlines = new DeadlineWheel(() => this.nowMs);
  readonly services = ['test.Echo'];
  readonly scratch: Buffer;
  readonly socket = new WireSocket();
  readonly connection: Http2ServerConnection;
  readonly calls: SeenCall[] = [];
  readonly rejections: string[] = [];
  isClosed = false;
  readonly #handler: CallHandler;
  readonly #out: OutBuffer;
  readonly #decoder: HpackDecoder;
  #isDirty = false;
  /** Each read is immediate, because time does not pass. */
  readonly input = new InputScheduler({
    probe: NO_PROBE,
    clock: { monotonicMs: () => 0 },
    scheduler: { yieldTo: (task) => void this.#tasks.push(task) },
    after() {},
  });
  readonly #tasks: (() => void)[] = [];
  readonly flushes = { add: (): void => void (this.#isDirty = true) };

  /** A test that creates many connections should share `buffers` between them. */
  constructor(
    limits: Partial<GrpcLimits> = {},
    buffers: SharedBuffers = createSharedBuffers(),
    unary: CallHandler['unary'] = () => null,
    readonly requests = UNCOUNTED_REQUESTS,
  ) {
    this.#handler = { ...echoHandler(this.calls, () => undefined), unary };
    this.limits = grpcLimits(limits);
    this.scratch = buffers.scratch;
    this.#out = buffers.out;
    this.#decoder = new HpackDecoder(this.limits, this.scratch);
    const handlerOf = (service: string): CallHandler | null =>
      this.services.includes(service) ? this.#handler : null;
    const headerReader = new RequestHeaderReader(
      this.limits,
      peerAt('peer'),
      this.scratch,
      handlerOf,
    );
    this.connection = new Http2ServerConnection(this.socket, headerReader, performance.now(), this);
  }

  connectionClosed(): void {
    this.isClosed = true;
  }

  rejected(_peer: string, reason: string): void {
    this.rejections.push(reason);
  }

  /** Delivers one chunk from the client and flushes the connection. */
  feed(...parts: Buffer[]): this {
    this.socket.emit('data', parts.length === 1 ? parts[0] : Buffer.concat(parts));
    while (this.#tasks.length > 0) this.#tasks.shift()?.();
    return this.flush();
  }

  flush(): this {
    for (let iterations = 0; this.#isDirty && iterations < 10_000; iterations++) {
      this.#isDirty = false;
      this.connection.flush(this.#out);
    }
    return this;
  }

  /** Returns the bytes written since the last read. */
  bytes(): Buffer {
    return Buffer.concat(this.socket.sent.splice(0));
  }

  frames(): SentFrame[] {
    return framesOf(this.bytes());
  }

  fields(sent: SentFrame): Map<string, string> {
    if (!this.#decoder.decode(sent.payload, 0, sent.payload.length)) throw new Error('bad block');
    const fields = this.#decoder.fields;
    const map = new Map<string, string>();
    for (let i = 0; i < fields.length; i += 2)
      map.set(fields[i] as string, fields[i + 1] as string);
    return map;
  }

  /**
   * Describes the frames written since the last read: `GOAWAY code reason`, `RST id code`, `END id
   * grpc-status`, `DATA id bytes`, `ACK`, `PING` and `PONG`. Other frames are omitted.
   */
  transcript(): string[] {
    const transcript: string[] = [];
    for (const sent of this.frames()) {
      const { type, flags, id, payload } = sent;
      if (type === Frame.GOAWAY) {
        const code = ERROR_NAMES.get(payload.readUInt32BE(4));
        transcript.push(`GOAWAY ${code} ${payload.subarray(8).toString()}`.trim());
      } else if (type === Frame.RST_STREAM) {
        transcript.push(`RST ${id} ${ERROR_NAMES.get(payload.readUInt32BE(0))}`);
      } else if (type === Frame.HEADERS) {
        const fields = this.fields(sent);
        if (flags & Flag.END_STREAM) transcript.push(`END ${id} ${fields.get('grpc-status')}`);
      } else if (type === Frame.DATA) transcript.push(`DATA ${id} ${payload.length}`);
      else if (type === Frame.SETTINGS && flags & Flag.ACK) transcript.push('ACK');
      else if (type === Frame.PING) transcript.push(flags & Flag.ACK ? 'PONG' : 'PING');
    }
    return transcript;
  }
}
