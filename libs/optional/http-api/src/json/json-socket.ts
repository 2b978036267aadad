/**
 * Presents a WebSocket as the body and the response of a JSON request, as etcd does. The client's messages
 * form the body, and each line of the response is one text message. Statuses and headers are not sent.
 *
 * A line of a stream is one frame, because some clients cannot join fragments. A unary response is sent in
 * fragments while it is produced, because it can be larger than memory. The server sends no pings.
 */
import type { IncomingMessage } from 'node:http';
import { Readable, Writable } from 'node:stream';
import type { WebSocket } from 'ws';
import type { ResponseSink } from '../http-output.js';

const NEWLINE = 0x0a;
/** The time allowed for the close handshake, which some clients do not implement. */
const CLOSE_MS = 1_000;
export const BEARER_PROTOCOL = 'Bearer';

/** Browsers cannot set headers, so etcd accepts a token as a subprotocol or as a cookie. */
export function socketToken({ headers }: IncomingMessage): string | undefined {
  const offered = /^Bearer,\s*(\S+)$/.exec(headers['sec-websocket-protocol'] ?? '');
  return (offered ?? /(?:^|;\s*)token=([^;\s]+)/.exec(headers.cookie ?? ''))?.[1];
}

export class JsonSocket extends Writable implements ResponseSink {
  statusCode = 200;
  headersSent = false;
  chunkedEncoding = false;
  readonly body: Readable;
  readonly #socket: WebSocket;
  readonly #isStream: boolean;
  /** The unsent part of the current message. */
  #pending: Buffer[] = [];

  constructor(socket: WebSocket, isStream: boolean) {
    super();
    this.#socket = socket;
    this.#isStream = isStream;
    this.body = new Readable({ read: () => socket.resume() });
    socket.on('message', (data: Buffer) => {
      if (data.length > 0 && !this.body.push(data)) socket.pause();
    });
    // Pongs must not accumulate for a client that does not read.
    socket.on('ping', (data) => socket.bufferedAmount === 0 && socket.pong(data));
    socket.on('error', () => this.#close());
    socket.on('close', () => this.destroy());
  }

  setHeader(): void {}

  writeHead(): void {
    this.headersSent = true;
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    const frames: Buffer[] = [];
    let start = 0;
    if (this.#isStream) {
      for (let end; (end = chunk.indexOf(NEWLINE, start)) >= 0; start = end + 1) {
        frames.push(Buffer.concat([...this.#pending.splice(0), chunk.subarray(start, end)]));
      }
    } else frames.push(...this.#pending.splice(0));
    if (start < chunk.length) this.#pending.push(chunk.subarray(start));
    const last = frames.pop();
    const options = { binary: false, fin: this.#isStream };
    for (const frame of frames) this.#socket.send(frame, options);
    if (last === undefined) done();
    else this.#socket.send(last, options, () => done());
  }

  /** The stream is destroyed when the socket has closed. */
  override _final(): void {
    if (this.#pending.length === 0) return this.#close();
    this.#socket.send(Buffer.concat(this.#pending), { binary: false }, () => this.#close());
  }

  override _destroy(_error: Error | null, done: () => void): void {
    this.#socket.terminate();
    done();
  }

  /** The close frame has no status, which a simple client would parse as JSON. */
  #close(): void {
    this.#socket.close();
    setTimeout(() => this.destroy(), CLOSE_MS).unref();
  }
}
