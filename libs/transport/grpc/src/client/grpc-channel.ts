/**
 * The asking side of gRPC: one HTTP/2 connection to one server, dialled when first needed and again
 * after it was lost.
 *
 * Invariants: a call ends exactly once; a call of which nothing has left ends `unsent`. All that one
 * turn asks leaves in one write.
 */
import type { ConnectionOptions } from 'node:tls';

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

import { ClientConnectionPool } from './connection-pool.js';
import { GrpcStream } from './grpc-stream.js';
import { PING_INTERVAL_MS_MIN } from './keepalive.js';
import { UnaryPromise } from './unary-promise.js';

export interface GrpcChannelOptions {
  /** For `https:`: trust, client certificate, server name, as of `node:tls`. */
  readonly tls?: ConnectionOptions;
  /** Milliseconds until a connection that does not come up is given up. Default 5,000. */
  readonly connectTimeoutMs?: number;
  /**
   * Milliseconds between pings while calls are open; a connection without an answer is ended. At least
   * and by default 10,000.
   */
  readonly pingIntervalMs?: number;
  /** Bytes of the largest message taken. Default 2^31 - 1, as etcdctl's. */
  readonly messageBytesMax?: number;
  /** Bytes of one stream that may be on the way. Default 1 MiB. */
  readonly windowBytes?: number;
}

export interface GrpcCallOptions {
  readonly metadata?: Metadata;
  /** Milliseconds until the call ends with DEADLINE_EXCEEDED; none by default. */
  readonly timeoutMs?: number;
}

const CONNECT_TIMEOUT_MS = 5000;
const MESSAGE_BYTES_MAX = 0x7fff_ffff;
const WINDOW_BYTES = 1024 * 1024;
const CLOSED_TEXT = 'the channel is closed';

export class GrpcChannel implements Channel {
  readonly url: string;
  readonly #options: GrpcChannelOptions;
  /** From the first call on. */
  #pool: ClientConnectionPool | null = null;
  #isClosed = false;

  /** `url`: `http://host:port` or `https://host:port`; a bare `host:port` means `http`. */
  constructor(url: string, options: GrpcChannelOptions = {}) {
    this.url = url.includes('://') ? url : `http://${url}`;
    this.#options = options;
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

  /** One message there, one back. Rejects with a `GrpcCallError`. */
  unary(method: string, request: Uint8Array, options: GrpcCallOptions = {}): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      const { metadata = EMPTY_METADATA, timeoutMs = null } = options;
      const call = this.open(method, metadata, timeoutMs, new UnaryPromise(resolve, reject));
      call.send(request);
      call.halfClose();
    });
  }

  /** A stream in both directions; `for await` of it reads, `send` writes. */
  stream(method: string, options: GrpcCallOptions = {}): GrpcStream {
    return new GrpcStream((events) =>
      this.open(method, options.metadata ?? EMPTY_METADATA, options.timeoutMs ?? null, events),
    );
  }

  /** Ends all calls and the connection; nothing can be opened afterwards. */
  close(): void {
    this.#isClosed = true;
    this.#pool?.close(CLOSED_TEXT);
  }
}
