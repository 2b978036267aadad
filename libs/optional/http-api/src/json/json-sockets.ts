/** Accepts the WebSocket connections of the JSON gateway. Each carries one call. */
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { HttpGuard } from '@conclave/client-endpoints';
import { SOCKET_LIMITS } from '@conclave/peer-links';
import { closeWithHttpError } from '@conclave/sockets';
import { WebSocketServer } from 'ws';
import type { JsonGateway } from './json-gateway.js';
import { BEARER_PROTOCOL, JsonSocket, socketToken } from './json-socket.js';

/** An incomplete message is outside the gateway's budget for bodies, so it must be small. */
const MESSAGE_BYTES_MAX = 512 * 1024;
/** Go's clients send fragments of 4 KiB. */
const FRAGMENTS_MAX = 1_024;
/** The time for calls that the shutdown has ended to send their error. */
const ABORT_FLUSH_MS = 200;

export class JsonSockets {
  readonly #gateway: JsonGateway;
  readonly #guard: HttpGuard;
  readonly #server: WebSocketServer;
  readonly #open = new Set<JsonSocket>();
  #whenEmpty: (() => void) | null = null;
  #isShuttingDown = false;

  constructor(gateway: JsonGateway, guard: HttpGuard) {
    this.#gateway = gateway;
    this.#guard = guard;
    const options = {
      ...SOCKET_LIMITS,
      noServer: true,
      clientTracking: false,
      autoPong: false,
      maxPayload: MESSAGE_BYTES_MAX,
      maxFragments: FRAGMENTS_MAX,
      handleProtocols: (offered: Set<string>) => offered.has(BEARER_PROTOCOL) && BEARER_PROTOCOL,
    };
    this.#server = new WebSocketServer(options);
  }

  get connectionCount(): number {
    return this.#open.size;
  }

  /** Returns true if it takes the socket. Any other upgrade is served as an ordinary request. */
  handleUpgrade(request: IncomingMessage, socket: Duplex, head: Buffer): boolean {
    const method = this.#gateway.methodAt((request.url ?? '').split('?', 1)[0] ?? '');
    const isWebSocket = request.headers.upgrade?.toLowerCase() === 'websocket';
    if (method === undefined || !isWebSocket || request.method !== 'GET') return false;
    socket.on('error', () => socket.destroy());
    const rejection = this.#guard.checkUpgrade(request) ?? this.#checkCapacity();
    if (rejection !== null) {
      closeWithHttpError(socket as Socket, ...rejection);
      return true;
    }
    this.#server.handleUpgrade(request, socket, head, (webSocket) => {
      const one = new JsonSocket(webSocket, method.descriptor.serverStreaming);
      this.#open.add(one);
      one.once('close', () => {
        this.#open.delete(one);
        if (this.#open.size === 0) this.#whenEmpty?.();
      });
      this.#gateway.begin(method, request, one.body, one, socketToken(request));
    });
    return true;
  }

  #checkCapacity(): readonly [status: string, text: string] | null {
    if (this.#isShuttingDown) return ['503 Service Unavailable', 'The server is stopping.'];
    if (this.#open.size < this.#gateway.limits.callsMax) return null;
    return ['503 Service Unavailable', 'Too many open connections.'];
  }

  /** Calls that are still open after `graceMs` fail with `text`. Calls `done` once all sockets are closed. */
  shutdown(graceMs: number, text: string, done: () => void): void {
    this.#isShuttingDown = true;
    if (this.#open.size === 0) return void setImmediate(done);
    let timer = setTimeout(() => {
      timer = setTimeout(() => this.#open.forEach((one) => one.destroy()), ABORT_FLUSH_MS);
      this.#gateway.endCalls(text);
    }, graceMs);
    this.#whenEmpty = () => {
      clearTimeout(timer);
      done();
    };
  }
}
