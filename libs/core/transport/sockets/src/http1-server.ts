/**
 * Serves HTTP/1.x on sockets that were accepted elsewhere. It implements its own timeouts, because
 * node:http enforces them only on a server that listens itself.
 *
 * Pipelined requests are handled in order, so a read sees an earlier write. An upgrade that the
 * hook declines is served as an ordinary request (RFC 9110 section 7.8), because some clients offer
 * `h2c` with every request.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { Socket } from 'node:net';

import { SMALL_REQUEST_BYTES, timerMs } from '@conclave/base';
import { type InputScheduler, httpExemption } from '@conclave/overload';
import { identityOf } from './peer-identity.js';
import { QueuedRequest } from './queued-request.js';

export interface Http1Limits {
  /** The size of the request line and headers. Larger requests get 431. */
  readonly headerBytesMax: number;
  /** The time allowed for the first request's headers. `idleMs` applies between requests. */
  readonly headersMs: number;
  readonly idleMs: number;
}

const DEFAULT_HTTP1_LIMITS: Http1Limits = Object.freeze({
  headerBytesMax: 16 * 1024,
  headersMs: 10_000,
  idleMs: 120_000,
});

export type Http1Handler = (request: IncomingMessage, response: ServerResponse) => void;

/** Returns true if it takes ownership of the socket. */
export type UpgradeHook = (request: IncomingMessage, socket: Duplex, head: Buffer) => boolean;

export interface Http1ServerOptions {
  readonly handler: Http1Handler;
  readonly upgrade?: UpgradeHook;
  readonly limits?: Partial<Http1Limits>;
  /** Without it, each request starts at once. */
  readonly input?: InputScheduler;
}

/** The maximum number of queued requests per connection. */
const PIPELINED_MAX = 100;

interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
}

const ignore = (): void => undefined;

const errorResponse = (status: string): string =>
  `HTTP/1.1 ${status}\r\nContent-Type: text/plain; charset=utf-8\r\n` +
  `Connection: close\r\n\r\n${status}`;
const BAD_REQUEST = errorResponse('400 Bad Request');
const TOO_LARGE = errorResponse('431 Request Header Fields Too Large');

export class Http1Server {
  readonly #server: Server;
  readonly #limits: Http1Limits;
  readonly #handler: Http1Handler;
  readonly #upgrade: UpgradeHook | null;
  /**
   * Open sockets and their requests. The first request is in progress, and the others are queued.
   */
  readonly #connections = new Map<Duplex, Exchange[]>();
  readonly #input: InputScheduler | null;
  #isShuttingDown = false;
  #whenEmpty: (() => void) | null = null;

  constructor(options: Http1ServerOptions) {
    this.#limits = { ...DEFAULT_HTTP1_LIMITS, ...options.limits };
    this.#handler = options.handler;
    this.#upgrade = options.upgrade ?? null;
    this.#input = options.input ?? null;
    const serverOptions = {
      maxHeaderSize: this.#limits.headerBytesMax,
      noDelay: true,
      // Node.js 26 consumes the body of an upgrade request, which then could not be served again.
      shouldUpgradeCallback: ({ method, headers }: IncomingMessage): boolean =>
        method === 'GET' && headers.upgrade?.toLowerCase() !== 'h2c',
    };
    const server = createServer(serverOptions);
    // Node.js ignores the headers above this limit, and one of them could be a condition.
    server.maxHeadersCount = 0;
    // `#setTimeout` replaces Node's timeouts.
    server.keepAliveTimeout = 0;
    server.timeout = 0;
    server.on('request', (request, response) => this.#onRequest(request, response));
    server.on('upgrade', (request, socket, head) => this.#onUpgrade(request, socket, head));
    server.on('connect', (_request, socket) => socket.end(BAD_REQUEST));
    server.on('clientError', (error: NodeJS.ErrnoException, socket) => {
      const current = this.#connections.get(socket)?.[0]?.request;
      // The invalid bytes may be the rest of a body whose length is wrong, so that body must not be
      // used. If its request has already been carried out, an error status would be false.
      if (current?.complete === true) current.destroy(error);
      if (!socket.writable || current?.complete === true) socket.destroy();
      else socket.end(error.code === 'HPE_HEADER_OVERFLOW' ? TOO_LARGE : BAD_REQUEST);
    });
    this.#server = server;
  }

  /** Takes ownership of a socket whose next byte starts a request. */
  accept(socket: Socket): void {
    if (this.#isShuttingDown) {
      socket.destroy();
      return;
    }
    this.#connections.set(socket, []);
    socket.on('error', () => socket.destroy());
    socket.once('close', () => this.#onClose(socket));
    // A client may half-close after its request and still get an immediate response.
    socket.allowHalfOpen = true;
    this.#serve(socket);
  }

  #serve(socket: Duplex): void {
    this.#server.emit('connection', socket);
    socket.off('resume', keepPaused).on('resume', keepPaused).resume();
    this.#setTimeout(socket, this.#limits.headersMs);
  }

  /** Closes idle connections now, and busy ones after their response or after `graceMs`. */
  shutdown(graceMs: number, done: () => void): void {
    this.#isShuttingDown = true;
    for (const [socket, requests] of this.#connections) if (requests.length === 0) socket.destroy();
    if (this.#connections.size === 0) {
      setImmediate(done);
      return;
    }
    const grace = setTimeout(() => {
      for (const socket of this.#connections.keys()) socket.destroy();
    }, timerMs(graceMs));
    this.#whenEmpty = () => {
      clearTimeout(grace);
      done();
    };
  }

  /** Restarts the timer that destroys the socket unless it has a request then. 0 disables it. */
  #setTimeout(socket: Duplex, ms: number): void {
    const timed = socket as Duplex & {
      timeoutTimer?: NodeJS.Timeout | undefined;
      timeoutMs?: number;
    };
    if (timed.timeoutMs === ms) return void timed.timeoutTimer?.refresh();
    clearTimeout(timed.timeoutTimer);
    timed.timeoutMs = ms;
    const expire = (): void => void (this.#connections.get(socket)?.length || socket.destroy());
    timed.timeoutTimer = ms > 0 ? setTimeout(expire, timerMs(ms)).unref() : undefined;
  }

  #onRequest(request: IncomingMessage, response: ServerResponse): void {
    const socket = request.socket;
    const requests = this.#connections.get(socket);
    if (requests === undefined || requests.length > PIPELINED_MAX) {
      socket.destroy();
      return;
    }
    request.on('error', ignore);
    response.on('error', ignore);
    response.on('close', () => this.#onResponseClosed(socket));
    requests.push({ request, response });
    if (requests.length === 1) this.#handle(socket, { request, response });
  }

  #handle(socket: Duplex, { request, response }: Exchange): void {
    const start = (): void => {
      if (request.destroyed) return void socket.destroy();
      if (this.#isShuttingDown) response.setHeader('connection', 'close');
      this.#handler(request, response);
    };
    // The streams of HTTP/2 arrive as in-process sockets, and their connection was already queued.
    const input = this.#input;
    if (input === null || !(socket instanceof Socket)) return start();
    if (httpExemption(request.method, request.url) === 'request') return start();
    // In the queue, the start of a large body would take memory that nothing counts.
    if (Number(request.headers['content-length']) > SMALL_REQUEST_BYTES) return start();
    const task = new QueuedRequest(request, start);
    if (input.submit(identityOf(socket).address, 'request', task)) task.startIfLarge();
  }

  #onResponseClosed(socket: Duplex): void {
    const requests = this.#connections.get(socket);
    if (requests === undefined) return;
    requests.shift();
    const next = requests[0];
    if (socket.destroyed) requests.length = 0;
    else if (next !== undefined) this.#handle(socket, next);
    else if (this.#isShuttingDown) socket.end();
    else this.#setTimeout(socket, this.#limits.idleMs);
  }

  #onUpgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    this.#setTimeout(socket, 0);
    if (this.#upgrade !== null && this.#upgrade(request, socket, head)) {
      // The hook owns the socket now, so `shutdown` must not close it.
      this.#forget(socket);
      return;
    }
    if (this.#connections.get(socket)?.length !== 0) {
      // An upgrade must not be pipelined.
      socket.destroy();
      return;
    }
    socket.unshift(Buffer.concat([headersWithoutUpgrade(request), head]));
    this.#serve(socket);
  }

  #onClose(socket: Duplex): void {
    this.#setTimeout(socket, 0);
    this.#forget(socket);
  }

  #forget(socket: Duplex): void {
    if (!this.#connections.delete(socket) || this.#connections.size > 0) return;
    const whenEmpty = this.#whenEmpty;
    this.#whenEmpty = null;
    whenEmpty?.();
  }
}

/**
 * node:http starts reading on the event `resume`, even if the socket has been paused again since. No later
 * pause would then stop it, so a paused request would buffer its whole body.
 */
function keepPaused(this: Duplex): void {
  if (this.isPaused()) this.emit('pause');
}

/** Serializes the request line and headers again, without the upgrade headers. */
function headersWithoutUpgrade({ method, url, httpVersion, rawHeaders }: IncomingMessage): Buffer {
  const lines = [`${method} ${url} HTTP/${httpVersion}`];
  for (let i = 0; i + 1 < rawHeaders.length; i += 2) {
    const name = rawHeaders[i] as string;
    const lower = name.toLowerCase();
    if (lower === 'upgrade' || lower === 'http2-settings') continue;
    const value = lower === 'connection' ? withoutUpgrade(rawHeaders[i + 1]) : rawHeaders[i + 1];
    if (value !== '') lines.push(`${name}: ${value}`);
  }
  return Buffer.from(`${lines.join('\r\n')}\r\n\r\n`, 'latin1');
}

function withoutUpgrade(connection = ''): string {
  const remaining = connection.split(',').filter((option) => {
    return !/^\s*(upgrade|http2-settings)\s*$/i.test(option);
  });
  return remaining.join(',').trim();
}
