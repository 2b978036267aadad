/**
 * A gRPC client for one server. It connects on first use, and again after the connection is lost.
 *
 * A call ends exactly once, with the origin `unsent` if no part of it was sent. The requests of one
 * event-loop iteration are sent in one write.
 */
import type { ConnectionOptions } from 'node:tls';
import type { Duplex } from 'node:stream';
import { dialSocket } from '@conclave/sockets';
import {
  type Channel,
  type ClientCall,
  type ClientCallEvents,
  EMPTY_METADATA,
  type Metadata,
  NO_CALL,
  Status,
} from '@conclave/base';
import { GrpcStream, UnaryPromise } from './grpc-stream.js';
import { PING_INTERVAL_MS_MIN } from './keepalive.js';
import { DeadlineWheel, FlushQueue } from '@conclave/grpc';
import { Http2ClientCall } from './client-call.js';
import {
  type ConnectionOwner,
  Http2ClientConnection,
  type ClientConnectionOptions,
} from './client-connection.js';

export interface GrpcChannelOptions {
  /** The `node:tls` options for an `https:` URL. `lookup` applies to any URL. */
  readonly tls?: ConnectionOptions;
  /** The connection timeout. Default: 5,000. */
  readonly connectTimeoutMs?: number;
  /** The keepalive interval while calls are open. Default and minimum: 10,000. */
  readonly pingIntervalMs?: number;
  /** The size limit of a response message. Default: 2^31 - 1, as in etcdctl. */
  readonly messageBytesMax?: number;
  /** The receive window of each stream. Default: 1 MiB. */
  readonly windowBytes?: number;
}

export interface GrpcCallOptions {
  readonly metadata?: Metadata;
  /** The time until the call ends with DEADLINE_EXCEEDED. Default: no deadline. */
  readonly timeoutMs?: number;
}

const CONNECT_TIMEOUT_MS = 5000;
const MESSAGE_BYTES_MAX = 0x7fff_ffff;
const WINDOW_BYTES = 1024 * 1024;
const CLOSED_TEXT = 'the channel is closed';

export class GrpcChannel implements Channel {
  readonly url: string;
  readonly #options: GrpcChannelOptions;
  /** Created by the first call. */
  #pool: ClientConnectionPool | null = null;
  #isClosed = false;

  /** `url` is `http://host:port`, `https://host:port`, or `host:port` for plaintext. */
  constructor(url: string, options: GrpcChannelOptions = {}) {
    this.url = url.includes('://') ? url : `http://${url}`;
    this.#options = options;
  }

  /** Increases whenever the server accepts more of a large request or sends part of a response. */
  get progress(): number {
    return this.#pool?.progress ?? 0;
  }

  #begin(): ClientConnectionPool {
    const { tls, ...options } = this.#options;
    const at = new URL(this.url);
    const settings = {
      url: this.url,
      authority: at.host,
      isSecure: at.protocol !== 'http:',
      connectTimeoutMs: options.connectTimeoutMs ?? CONNECT_TIMEOUT_MS,
      pingIntervalMs: options.pingIntervalMs ?? PING_INTERVAL_MS_MIN,
      messageBytesMax: options.messageBytesMax ?? MESSAGE_BYTES_MAX,
      windowBytes: options.windowBytes ?? WINDOW_BYTES,
      firstStreamId: 1,
    };
    return new ClientConnectionPool(settings, () => dialSocket(at, tls).setNoDelay(true));
  }

  open(
    method: string,
    metadata: Metadata,
    timeoutMs: number | null,
    events: ClientCallEvents,
  ): ClientCall {
    if (!this.#isClosed) {
      this.#pool ??= this.#begin();
      return this.#pool.open(method, metadata, timeoutMs, events);
    }
    queueMicrotask(() => events.ended(Status.UNAVAILABLE, CLOSED_TEXT, 'unsent'));
    return NO_CALL;
  }

  /** Makes a unary call. Rejects with a `GrpcCallError`. */
  unary(method: string, request: Uint8Array, options: GrpcCallOptions = {}): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      const { metadata = EMPTY_METADATA, timeoutMs = null } = options;
      const call = this.open(method, metadata, timeoutMs, new UnaryPromise(resolve, reject));
      call.send(request);
      call.halfClose();
    });
  }

  /** Opens a bidirectional stream. */
  stream(method: string, options: GrpcCallOptions = {}): GrpcStream {
    return new GrpcStream((events) =>
      this.open(method, options.metadata ?? EMPTY_METADATA, options.timeoutMs ?? null, events),
    );
  }

  /** Ends all calls and closes the connection. Later calls fail with UNAVAILABLE. */
  close(): void {
    this.#isClosed = true;
    this.#pool?.close(CLOSED_TEXT);
  }
}

/**
 * The connections of a channel: the current one, and those that are draining. They flush into one
 * shared `OutBuffer` at the end of each event-loop iteration.
 */
export class ClientConnectionPool implements ConnectionOwner {
  readonly deadlines = new DeadlineWheel();
  readonly flushes = new FlushQueue();
  progress = 0;
  readonly #options: ClientConnectionOptions;
  readonly #dialSocket: () => Duplex;
  readonly #connections = new Set<Http2ClientConnection>();
  #current: Http2ClientConnection | null = null;

  constructor(options: ClientConnectionOptions, dialSocket: () => Duplex) {
    this.#options = options;
    this.#dialSocket = dialSocket;
  }

  open(
    method: string,
    metadata: Metadata,
    timeoutMs: number | null,
    events: ClientCallEvents,
  ): Http2ClientCall {
    const connection = this.#connected();
    const call = new Http2ClientCall(method, metadata, timeoutMs, events, connection.streams);
    connection.streams.open(call);
    return call;
  }

  #connected(): Http2ClientConnection {
    if (this.#current !== null) return this.#current;
    const connection = new Http2ClientConnection(this.#dialSocket(), this.#options, this);
    this.#connections.add(connection);
    this.#current = connection;
    return connection;
  }

  left(connection: Http2ClientConnection): void {
    if (this.#current === connection) this.#current = null;
  }

  retryUnprocessed(call: Http2ClientCall, reason: string): void {
    if (!call.canRetry) {
      call.lost(Status.UNAVAILABLE, reason, 'unsent');
      return;
    }
    const next = this.#connected();
    call.resetForRetry(next.streams);
    next.streams.open(call);
  }

  closed(connection: Http2ClientConnection): void {
    this.#connections.delete(connection);
  }

  /** Closes all connections and ends their calls with this message. */
  close(text: string): void {
    for (const connection of this.#connections) connection.close(text);
  }
}
