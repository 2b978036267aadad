/**
 * A gRPC server that routes calls to one handler per service. It does not listen: `PortListener`
 * passes it sockets that are positioned at the HTTP/2 preface.
 *
 * All connections flush into one shared `OutBuffer` at the end of each event-loop iteration.
 */
import type { Duplex } from 'node:stream';

import { LOGS_PER_SECOND, LOG_BURST, TokenBucket, createInputScheduler } from '@conclave/sockets';
import {
  type CallHandler,
  NO_PROBE,
  type PeerIdentity,
  type Probe,
  timerMs,
  type RequestMemory,
  UNCOUNTED_REQUESTS,
} from '@conclave/base';
import type { InputScheduler } from '@conclave/overload';

import { type ConnectionHost, Http2ServerConnection } from './connection.js';
import { DeadlineWheel } from '../deadlines.js';
import { huffmanScratch } from '../hpack/hpack-decoder.js';
import { type GrpcLimits, grpcLimits } from '../limits.js';
import { HTTP_SERVICE } from '../messages/metadata.js';
import { type HandlerOf, RequestHeaderReader } from './request-header-reader.js';
import { FlushQueue } from '../http2/out-buffer.js';

export interface GrpcServerOptions {
  /**
   * The handlers by full service name (`package.Service`). Each rejects its own unknown methods.
   * Requests that are not gRPC go to the `HTTP_SERVICE` handler as an `HttpCall`, or are rejected
   * if there is none.
   */
  readonly services: ReadonlyMap<string, CallHandler>;
  readonly limits?: Partial<GrpcLimits>;
  /** The status message for calls that are still open when the grace period ends. */
  readonly shutdownMessage?: string;
  readonly probe?: Probe;
  readonly input?: InputScheduler;
  readonly requests?: RequestMemory;
}

export interface GrpcServer {
  /**
   * Takes ownership of the socket. `peer` identifies the client in request headers and logs.
   * `isGrpcAlone` disables the `HTTP_SERVICE` handler for this connection.
   */
  accept(socket: Duplex, peer: PeerIdentity, isGrpcAlone?: boolean): void;
  readonly connectionCount: number;
  readonly callCount: number;
  /** Applies to later calls, also on open connections. */
  setMessageBytesMax(messageBytesMax: number): void;
  /**
   * Rejects new connections, sends GOAWAY, and ends calls that are still open after `graceMs` with
   * UNAVAILABLE. Calls `done` once all connections are closed.
   */
  shutdown(graceMs: number, done: () => void): void;
}

/** The time that aborted calls have to send their status. */
const FINAL_FLUSH_MS = 200;

class Http2Server implements GrpcServer, ConnectionHost {
  /** All connections share this object, so they see a change of `messageBytesMax`. */
  readonly limits: GrpcLimits;
  readonly deadlines = new DeadlineWheel();
  readonly #services: ReadonlyMap<string, CallHandler>;
  readonly #shutdownMessage: string;
  readonly #probe: Probe;
  readonly #logRate = new TokenBucket(LOG_BURST, LOGS_PER_SECOND, performance.now());
  readonly #connections = new Set<Http2ServerConnection>();
  readonly flushes = new FlushQueue();
  readonly input: InputScheduler;
  readonly requests: RequestMemory;
  /** A shared buffer for Huffman decoding. Its contents are not retained. */
  readonly #scratch: Buffer;
  #sweeper: NodeJS.Timeout | null = null;
  #whenEmpty: (() => void) | null = null;
  #isShutDown = false;

  constructor(options: GrpcServerOptions) {
    this.limits = { ...grpcLimits(options.limits ?? {}) };
    this.#scratch = huffmanScratch(this.limits.headerBlockBytesMax);
    this.#services = options.services;
    this.#shutdownMessage = options.shutdownMessage ?? 'the server is shutting down';
    this.#probe = options.probe ?? NO_PROBE;
    this.input = options.input ?? createInputScheduler(this.#probe, options.requests);
    this.requests = options.requests ?? UNCOUNTED_REQUESTS;
  }

  setMessageBytesMax(messageBytesMax: number): void {
    Object.assign(this.limits, grpcLimits({ ...this.limits, messageBytesMax }));
  }

  get connectionCount(): number {
    return this.#connections.size;
  }

  get callCount(): number {
    let calls = 0;
    for (const connection of this.#connections) calls += connection.callCount;
    return calls;
  }

  accept(socket: Duplex, peer: PeerIdentity, isGrpcAlone = false): void {
    if (this.#isShutDown || this.#connections.size >= this.limits.connectionsMax) {
      if (!this.#isShutDown) this.rejected(peer.address, 'too_many_connections');
      socket.on('error', () => undefined);
      socket.destroy();
      return;
    }
    const handlerOf = isGrpcAlone ? this.#grpcHandlerOf : this.#handlerOf;
    const headerReader = new RequestHeaderReader(this.limits, peer, this.#scratch, handlerOf);
    this.#connections.add(new Http2ServerConnection(socket, headerReader, performance.now(), this));
    this.#sweeper ??= setInterval(() => this.#sweep(), timerMs(this.limits.sweepMs)).unref();
  }

  readonly #handlerOf: HandlerOf = (service) => this.#services.get(service) ?? null;
  readonly #grpcHandlerOf: HandlerOf = (service) =>
    service === HTTP_SERVICE ? null : this.#handlerOf(service);

  connectionClosed(connection: Http2ServerConnection): void {
    this.#connections.delete(connection);
    if (this.#connections.size > 0) return;
    if (this.#sweeper !== null) clearInterval(this.#sweeper);
    this.#sweeper = null;
    const whenEmpty = this.#whenEmpty;
    this.#whenEmpty = null;
    whenEmpty?.();
  }

  rejected(address: string, reason: string): void {
    if (!this.#logRate.take(performance.now())) return;
    this.#probe.log('warn', 'rejected connection', { 'remote-addr': address, reason });
  }

  #sweep(): void {
    const now = performance.now();
    let queuedBytes = 0;
    for (const connection of this.#connections) queuedBytes += connection.queuedBytes;
    const mayPause = queuedBytes <= this.limits.pausedBytesMax;
    for (const connection of this.#connections) connection.sweep(now, mayPause);
  }

  shutdown(graceMs: number, done: () => void): void {
    this.#isShutDown = true;
    if (this.#connections.size === 0) {
      setImmediate(done);
      return;
    }
    const grace = setTimeout(() => this.#abortCalls(), timerMs(graceMs));
    this.#whenEmpty = () => {
      clearTimeout(grace);
      done();
    };
    for (const connection of this.#connections) connection.goAway();
  }

  #abortCalls(): void {
    for (const connection of this.#connections) connection.endCalls(this.#shutdownMessage);
    setTimeout(() => {
      for (const connection of this.#connections) connection.destroy();
    }, FINAL_FLUSH_MS);
  }
}

/** Creates a server. Pass it sockets with `accept`. */
export function createGrpcServer(options: GrpcServerOptions): GrpcServer {
  return new Http2Server(options);
}
