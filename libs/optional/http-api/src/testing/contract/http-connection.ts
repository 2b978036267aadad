/** Sends requests exactly as they are given, with Node's HTTP/1.1 and HTTP/2 clients. */
import { type IncomingHttpHeaders, request as http1Request } from 'node:http';
import { type ClientHttp2Session, connect } from 'node:http2';
import type { Duplex, Writable } from 'node:stream';
import { type Headers, type Site, pause } from './site.js';

export interface Request {
  readonly method: string;
  readonly path: string;
  readonly headers?: Headers;
  readonly body?: string;
  /** A slow or broken client interrupts the body after its first half. */
  readonly upload?: 'slow' | 'cut';
  readonly onData?: (chunk: Buffer, status: number, headers: IncomingHttpHeaders) => void;
  readonly timeoutMs?: number;
}

export interface Reply {
  /** 0 unless the whole response has arrived. */
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

export const NO_REPLY: Reply = { status: 0, headers: {}, text: '' };
const TIMEOUT_MS = 20_000;

export class HttpConnections {
  readonly #site: Pick<Site, 'connect'>;
  readonly #isHttp2: boolean;
  readonly #sessions = new Map<number, ClientHttp2Session>();

  constructor(site: Pick<Site, 'connect'>, isHttp2: boolean) {
    this.#site = site;
    this.#isHttp2 = isHttp2;
  }

  close(): void {
    for (const session of this.#sessions.values()) session.destroy();
  }

  send(server: number, request: Request): Promise<Reply> {
    return new Promise((resolve) => {
      const { method, path, onData, timeoutMs = TIMEOUT_MS } = request;
      const body = Buffer.from(request.body ?? '');
      const headers = { 'content-length': String(body.length), ...request.headers };
      const link = this.#isHttp2 ? this.#session(server) : this.#site.connect(server, false);
      if (link === null) return resolve(NO_REPLY);
      const chunks: Buffer[] = [];
      let head = NO_REPLY;
      const data = (chunk: Buffer): void =>
        onData ? onData(chunk, head.status, head.headers) : void chunks.push(chunk);
      const finish = (isComplete: boolean): void => {
        clearTimeout(timer);
        resolve(isComplete ? { ...head, text: Buffer.concat(chunks).toString() } : NO_REPLY);
        output.destroy();
      };
      const timer = setTimeout(() => finish(false), timeoutMs);
      let output: Writable;
      if ('request' in link) {
        const fields = { ...headers, ':method': method, ':path': path };
        const stream = (output = link.request(fields, { endStream: false }));
        // A flowing stream can emit its first data before the `response` event.
        stream.on('response', (all) => {
          head = { ...head, status: all[':status'] ?? 0, headers: all };
          stream.on('data', data);
        });
        stream.on('close', () => finish(stream.rstCode === 0 && stream.readableEnded));
      } else {
        const options = { method, path, headers, createConnection: (): Duplex => link };
        output = http1Request(options, (response) => {
          head = { ...head, status: response.statusCode ?? 0, headers: response.headers };
          response.on('data', data).on('close', () => finish(response.complete));
        });
      }
      output.on('error', () => finish(false));
      void upload(output, body, request.upload, () => finish(false));
    });
  }

  #session(server: number): ClientHttp2Session | null {
    const open = this.#sessions.get(server);
    if (open !== undefined && !open.closed && !open.destroyed) return open;
    const socket = this.#site.connect(server, true);
    if (socket === null) return null;
    const session = connect('http://localhost', { createConnection: () => socket });
    this.#sessions.set(
      server,
      session.on('error', () => undefined),
    );
    return session;
  }
}

async function upload(
  output: Writable,
  body: Buffer,
  mode: Request['upload'],
  cut: () => void,
): Promise<void> {
  const half = mode === undefined ? 0 : body.length >> 1;
  if (half > 0) {
    output.write(body.subarray(0, half));
    await pause(200);
  }
  if (mode === 'cut') cut();
  else if (!output.destroyed && !output.writableEnded) output.end(body.subarray(half));
}
