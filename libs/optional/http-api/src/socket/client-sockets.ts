/**
 * The client WebSocket endpoint, which batches calls for browsers and high-throughput clients. It
 * uses the same service handlers as gRPC, including their metrics and tracing.
 *
 *     upgrade -> HttpGuard -> client-hello -> welcome -> call frames -> service handler
 *
 * Invariant: before its hello, a client holds one socket for at most `helloMs`. Afterwards,
 * `SocketLimits` applies.
 */
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import {
  type CallHandler,
  type PeerIdentity,
  type Probe,
  rejectCall,
  type ServerCall,
  type ServerCallEvents,
  Status,
  type RequestMemory,
} from '@conclave/base';
import { type CallsOptions, type CallsPorts, MuxServer, type SocketEnd } from '@conclave/call-mux';
import { DeadlineWheel, type GrpcLimits } from '@conclave/grpc';
import { FrameSocket, readClientHello, refusal, SOCKET_LIMITS } from '@conclave/peer-links';
import {
  identityOf,
  closeWithHttpError,
  LOG_BURST,
  LOGS_PER_SECOND,
  TokenBucket,
} from '@conclave/sockets';
import { CallFrames, encodeLinkFrames, type RefusalReason } from '@conclave/wire';
import { type WebSocket, WebSocketServer } from 'ws';
import type { HttpGuard } from '@conclave/client-endpoints';

/** Under `/conclave/`, so that it cannot collide with a future etcd path. */
export const CLIENT_SOCKET_PATH = '/conclave/calls';

export interface ClientSocketsPorts {
  readonly guard: HttpGuard;
  /** The gRPC handlers by service name. */
  readonly services: ReadonlyMap<string, CallHandler>;
  readonly requests: RequestMemory;
  readonly probe: Probe;
  /** The server version for the welcome frame. */
  version(): string;
}

const CLOCK = { monotonicMs: () => performance.now(), wallMs: () => Date.now() };
const IGNORED = Object.freeze({ message() {}, drained() {}, closed() {} });

export class ClientSockets {
  readonly #limits: SocketLimits;
  readonly #ports: ClientSocketsPorts;
  readonly #server: WebSocketServer;
  readonly #handler: CallHandler;
  readonly #logRate = new TokenBucket(LOG_BURST, LOGS_PER_SECOND, performance.now());
  readonly #calls: CallsPorts = {
    scheduler: { yieldTo: (task) => void setImmediate(task) },
    deadlines: new DeadlineWheel(),
  };
  /** Open sockets. The value is null until the handshake completes. */
  readonly #sockets = new Map<FrameSocket, MuxServer | null>();
  /** The shutdown message. Once it is set, new connections are rejected. */
  #shutdownMessage: string | null = null;
  #whenEmpty: (() => void) | null = null;

  constructor(limits: SocketLimits, ports: ClientSocketsPorts) {
    this.#limits = limits;
    this.#ports = ports;
    const { payloadBytesMax: maxPayload } = limits;
    const options = { ...SOCKET_LIMITS, noServer: true, clientTracking: false, maxPayload };
    this.#server = new WebSocketServer(options);
    this.#handler = { open: (call) => this.#open(call) };
  }

  get connectionCount(): number {
    return this.#sockets.size;
  }

  get callCount(): number {
    let calls = 0;
    for (const answerer of this.#sockets.values()) calls += answerer?.openCalls ?? 0;
    return calls;
  }

  /** Returns true if the upgrade is for `CLIENT_SOCKET_PATH`, in which case it takes the socket. */
  handleUpgrade(request: IncomingMessage, socket: Duplex, head: Buffer): boolean {
    if ((request.url ?? '').split('?', 1)[0] !== CLIENT_SOCKET_PATH) return false;
    socket.on('error', () => socket.destroy());
    const rejection = this.#ports.guard.checkUpgrade(request) ?? this.#checkCapacity();
    if (rejection === null) {
      const peer = identityOf(request.socket);
      this.#server.handleUpgrade(request, socket, head, (ws) => this.#awaitHello(ws, peer));
    } else closeWithHttpError(socket as Socket, ...rejection);
    return true;
  }

  #checkCapacity(): readonly [status: string, text: string] | null {
    if (this.#shutdownMessage !== null) return ['503 Service Unavailable', this.#shutdownMessage];
    if (this.#sockets.size < this.#limits.connectionsMax) return null;
    return ['503 Service Unavailable', 'Too many open connections.'];
  }

  #awaitHello(ws: WebSocket, peer: PeerIdentity): void {
    const { helloMs } = this.#limits;
    const timeout = setTimeout(
      () => socket.destroy('handshake timed out', 'violation'),
      helloMs,
    ).unref();
    let hasHello = false;
    const socket = new FrameSocket(
      ws,
      { clock: CLOCK, ...this.#limits },
      {
        message: (bytes) => {
          if (hasHello) return;
          hasHello = true;
          clearTimeout(timeout);
          this.#onHello(socket, bytes, peer);
        },
        drained() {},
        closed: (reason, end) => {
          clearTimeout(timeout);
          this.#onClosed(socket, reason, end, peer);
        },
      },
    );
    this.#sockets.set(socket, null);
  }

  #onHello(socket: FrameSocket, bytes: Uint8Array, peer: PeerIdentity): void {
    const hello = readClientHello(bytes);
    if (!('type' in hello)) return this.#rejectHello(socket, hello, peer);
    const { callsMax } = this.#limits;
    const frames = Math.min(hello.frames, CallFrames.UNARY);
    const version = this.#ports.version();
    socket.send(encodeLinkFrames([{ type: 'welcome', frames, callsMax, version }]));
    const { cancelBurst, cancelsPerSecond } = this.#limits;
    const cancels = new TokenBucket(cancelBurst, cancelsPerSecond, performance.now());
    const ports = {
      ...this.#calls,
      account: this.#ports.requests.account(),
      allowsCancel: () => cancels.take(performance.now()),
    };
    const answerer = new MuxServer(socket, this.#limits, this.#handler, peer, () => {}, ports);
    if (frames >= CallFrames.UNARY) answerer.allowUnary();
    this.#sockets.set(socket, answerer);
    socket.setEvents({
      message: (frames) => answerer.message(frames),
      drained: () => answerer.drained(),
      closed: (reason, end) => {
        answerer.closed(reason);
        this.#onClosed(socket, reason, end, peer);
      },
    });
    if (this.#shutdownMessage !== null) answerer.drain(this.#shutdownMessage);
  }

  #rejectHello(socket: FrameSocket, { code, text }: RefusalReason, peer: PeerIdentity): void {
    socket.send(encodeLinkFrames([refusal(code, text)]));
    socket.setEvents(IGNORED);
    socket.close(code);
    this.#onClosed(socket, text, 'violation', peer);
  }

  #onClosed(socket: FrameSocket, reason: string, end: SocketEnd, peer: PeerIdentity): void {
    if (!this.#sockets.delete(socket)) return;
    if (end === 'violation' && this.#logRate.take(performance.now())) {
      const fields = { 'remote-addr': peer.address, reason };
      this.#ports.probe.log('warn', 'rejected connection', fields);
    }
    if (this.#sockets.size === 0) this.#whenEmpty?.();
  }

  #open(call: ServerCall): ServerCallEvents {
    const { method } = call.headers;
    const service = method.slice(1, method.lastIndexOf('/'));
    const handler = this.#ports.services.get(service);
    if (handler !== undefined) return handler.open(call);
    return rejectCall(call, Status.UNIMPLEMENTED, `unknown service ${service}`);
  }

  /**
   * Stops accepting connections and notifies clients. Calls that are still open after `graceMs`
   * fail with UNAVAILABLE and `text`. Calls `done` once every connection is closed.
   */
  shutdown(graceMs: number, text: string, done: () => void): void {
    this.#shutdownMessage = text;
    if (this.#sockets.size === 0) return void setImmediate(done);
    const grace = setTimeout(() => {
      for (const [socket, answerer] of this.#sockets) {
        if (answerer === null) socket.close(text);
        else answerer.abort(text);
      }
    }, graceMs);
    this.#whenEmpty = () => {
      clearTimeout(grace);
      done();
    };
    for (const answerer of this.#sockets.values()) answerer?.drain(text);
  }
}

/** Limits for client WebSockets. Those that also exist for gRPC have the same values. */
export interface SocketLimits extends CallsOptions {
  /** The time allowed between the upgrade and the client's hello. */
  readonly helloMs: number;
  /** The ping interval, which keeps proxies from closing an idle connection. */
  readonly pingMs: number;
  /** A connection that receives nothing for this long is closed. */
  readonly livenessMs: number;
  /** The time allowed for the close handshake. */
  readonly closeMs: number;
  readonly connectionsMax: number;
  /** The largest WebSocket message. An SDK batch is at most 256 KiB plus one frame. */
  readonly payloadBytesMax: number;
  /** The rate limit for cancellations by the client. */
  readonly cancelBurst: number;
  readonly cancelsPerSecond: number;
}

const KIB = 1024;
const PING_MS = 20_000;

export function socketLimits(grpc: GrpcLimits): SocketLimits {
  const { keepaliveIntervalMs, keepaliveTimeoutMs } = grpc;
  const hasKeepalive = keepaliveIntervalMs > 0 && keepaliveTimeoutMs > 0;
  return Object.freeze({
    helloMs: 5_000,
    pingMs: hasKeepalive ? Math.min(PING_MS, keepaliveIntervalMs) : PING_MS,
    livenessMs: hasKeepalive ? keepaliveIntervalMs + keepaliveTimeoutMs : Infinity,
    closeMs: 1_000,
    connectionsMax: grpc.connectionsMax,
    payloadBytesMax: 512 * KIB,
    cancelBurst: grpc.resetBurst,
    cancelsPerSecond: grpc.resetsPerSecond,
    callBufferedBytesMax: KIB * KIB,
    callBatchBytes: 256 * KIB,
    callCreditBytes: grpc.callCreditBytes,
    requestBytesMax: grpc.messageBytesMax,
    responseBytesMax: 0x7fff_ffff,
    callsMax: grpc.concurrentStreamsMax,
    linkBytesMax: 2 * grpc.connectionQueueBytesMax,
  });
}
