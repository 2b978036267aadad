/**
 * A fake server for testing the client. Tests inject unvalidated bytes and read the client's
 * frames.
 */
import { Duplex } from 'node:stream';

import type { ClientCall, Metadata, StatusCode } from '@conclave/base';

import { ClientConnectionPool } from '../../../../../client/grpc-client/src/grpc-channel.js';
import type { ClientConnectionOptions } from '../../../../../client/grpc-client/src/client-connection.js';
import { Flag, Frame } from '../http2/frames.js';
import { HpackDecoder, huffmanScratch } from '../hpack/hpack-decoder.js';
import { framesOf, PREFACE, type SentFrame } from './wire.js';

const SCRATCH = huffmanScratch(65_536);

/** The client's socket, which the test controls. */
export class ModelSocket extends Duplex {
  #sent: Buffer[] = [];
  /** Writes never complete. */
  isStuck = false;
  readonly #decoder = new HpackDecoder(
    { headerFieldsMax: 1000, headerBytesMax: 1e6, headerBlockBytesMax: 65_536 },
    SCRATCH,
  );
  #headersFrame: SentFrame | null = null;
  readonly #parts: Buffer[] = [];
  readonly #fields = new Map<SentFrame, ReadonlyMap<string, string>>();

  constructor() {
    super({ allowHalfOpen: false });
  }

  override _read(): void {}

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.#sent.push(Buffer.from(chunk));
    if (!this.isStuck) done();
  }

  override _writev(chunks: { chunk: Buffer }[], done: () => void): void {
    for (const { chunk } of chunks) this.#sent.push(Buffer.from(chunk));
    if (!this.isStuck) done();
  }

  /** Delivers one chunk to the client. */
  receive(...parts: Buffer[]): void {
    this.emit('data', Buffer.concat(parts));
  }

  /** Waits one event-loop iteration and returns the frames written since the last read. */
  async readFrames(): Promise<SentFrame[]> {
    await nextIteration();
    const bytes = Buffer.concat(this.#sent.splice(0));
    const isFirst = bytes.subarray(0, PREFACE.length).equals(PREFACE);
    const frames = framesOf(isFirst ? bytes.subarray(PREFACE.length) : bytes);
    for (const sent of frames) this.#read(sent);
    return frames;
  }

  /** The number of unread writes. */
  get writes(): number {
    return this.#sent.length;
  }

  /** Returns the decoded fields of a HEADERS frame from `readFrames`. */
  fields(sent: SentFrame | undefined): ReadonlyMap<string, string> {
    return this.#fields.get(sent as SentFrame) ?? new Map();
  }

  /** Blocks must be decoded in order, to keep the dynamic table synchronized. */
  #read(sent: SentFrame): void {
    if (sent.type === Frame.HEADERS) this.#headersFrame = sent;
    else if (sent.type !== Frame.CONTINUATION) return;
    this.#parts.push(sent.payload);
    if ((sent.flags & Flag.END_HEADERS) === 0) return;
    const block = Buffer.concat(this.#parts.splice(0));
    if (!this.#decoder.decode(block, 0, block.length)) throw new Error('bad block');
    const { fields } = this.#decoder;
    const map = new Map<string, string>();
    for (let i = 0; i < fields.length; i += 2) {
      map.set(fields[i] as string, fields[i + 1] as string);
    }
    this.#fields.set(this.#headersFrame as SentFrame, map);
  }
}

/** Resolves in the next event-loop iteration. */
export function nextIteration(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/** A call and the events that it received. */
export interface RecordedCall {
  readonly call: ClientCall;
  readonly messages: string[];
  /** `code origin: message` */
  end: string | null;
  ends: number;
  drains: number;
}

export class ModelServer {
  readonly sockets: ModelSocket[] = [];
  readonly pool: ClientConnectionPool;

  constructor(options: Partial<ClientConnectionOptions> = {}) {
    const settings = {
      url: 'http://model',
      authority: 'model',
      isSecure: false,
      connectTimeoutMs: 5000,
      pingIntervalMs: 10_000,
      messageBytesMax: 0x7fff_ffff,
      windowBytes: 1024 * 1024,
      firstStreamId: 1,
      ...options,
    };
    this.pool = new ClientConnectionPool(settings, () => {
      const socket = new ModelSocket();
      this.sockets.push(socket);
      queueMicrotask(() => socket.emit('connect'));
      return socket;
    });
  }

  /** The most recent connection. */
  get socket(): ModelSocket {
    return this.sockets.at(-1) as ModelSocket;
  }

  request(
    method: string,
    metadata: Metadata = new Map(),
    timeoutMs: number | null = null,
  ): RecordedCall {
    const pending = { messages: [] as string[], end: null as string | null, ends: 0, drains: 0 };
    const call = this.pool.open(method, metadata, timeoutMs, {
      message: (bytes) => void pending.messages.push(Buffer.from(bytes).toString('latin1')),
      ended: (code: StatusCode, message, origin) => {
        pending.ends++;
        pending.end = `${code} ${origin}: ${message}`;
      },
      drained: () => void pending.drains++,
    });
    return Object.assign(pending, { call });
  }

  close(): void {
    this.pool.close('the test is over');
  }
}

/** Returns a stream's DATA payload and whether it included END_STREAM. */
export function streamData(
  frames: readonly SentFrame[],
  id: number,
): { body: Buffer; isOver: boolean } {
  const data = frames.filter((sent) => sent.type === Frame.DATA && sent.id === id);
  return {
    body: Buffer.concat(data.map(({ payload }) => payload)),
    isOver: data.some(({ flags }) => (flags & Flag.END_STREAM) !== 0),
  };
}
