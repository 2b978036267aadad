/** The resource limits for gRPC clients. The defaults are safe for a public port. */
import { assertLe, assertLt } from '@conclave/base';
import { CONNECTION_SETUP_MS } from '@conclave/sockets';

export interface GrpcLimits {
  /** A larger request message fails with RESOURCE_EXHAUSTED. */
  readonly messageBytesMax: number;
  /**
   * The limit on open calls per connection. etcd's `--max-concurrent-streams` is unlimited by
   * default, but every call uses memory.
   */
  readonly concurrentStreamsMax: number;
  readonly connectionsMax: number;
  /** The header list of one call. Each field counts 32 additional bytes, as in HTTP/2. */
  readonly headerFieldsMax: number;
  readonly headerBytesMax: number;
  /** The encoded size of a header block, and its number of CONTINUATION frames. */
  readonly headerBlockBytesMax: number;
  readonly continuationsMax: number;
  /**
   * The metadata of a connection's open calls, counting 96 additional bytes per field. New calls
   * are refused above it, because one-byte indexed fields could otherwise exhaust memory.
   */
  readonly heldMetadataBytesMax: number;
  /** A stream's receive window if memory is plentiful, and the queue size at which `send` returns false. */
  readonly callCreditBytes: number;
  /** A call whose handler ignores backpressure ends once this much is queued. */
  readonly callQueueBytesMax: number;
  /** New calls get REFUSED_STREAM while a connection has more than this queued. */
  readonly connectionQueueBytesMax: number;
  /** A connection is closed if it has more than this queued and is stalled for `stalledMs`. */
  readonly stalledQueueBytes: number;
  /** The receive window of a connection. */
  readonly connectionWindowBytes: number;
  /**
   * The burst and sustained rate of streams that are reset before a response, within about a second
   * of their start. Each completed call allows one more reset.
   */
  readonly resetBurst: number;
  readonly resetsPerSecond: number;
  /** The number of SETTINGS frames per connection in 10 s. */
  readonly settingsPer10s: number;
  /**
   * The number of PRIORITY, empty DATA, unknown and WINDOW_UPDATE frames per connection in 10 s,
   * each, in addition to the allowance that useful traffic earns.
   */
  readonly floodPer10s: number;
  /** The rate of new calls per connection. 0 is unlimited, as in etcd. */
  readonly callsPerSecond: number;
  /** The number of control frames that may be queued for a client that does not read. */
  readonly pendingAcksMax: number;
  /** The timeout for the client's first SETTINGS frame. */
  readonly settingsMs: number;
  /** The timeout for completing a header block or a frame other than DATA. */
  readonly frameMs: number;
  /** The minimum interval between a client's pings (`--grpc-keepalive-min-time`). */
  readonly keepaliveMinTimeMs: number;
  /** The silence after which the server pings (`--grpc-keepalive-interval`). 0 disables pings. */
  readonly keepaliveIntervalMs: number;
  /** The time to wait for a ping acknowledgment (`--grpc-keepalive-timeout`). 0 disables pings. */
  readonly keepaliveTimeoutMs: number;
  /** The interval at which timeouts are checked. */
  readonly sweepMs: number;
  /** A connection without calls is closed after this time. 0 disables this, as in etcd. */
  readonly idleMs: number;
  /** The time after which a stream or connection that holds memory and is not read is closed. */
  readonly stalledMs: number;
  /**
   * Methods whose calls hold nothing but their queue. They are exempt from `stalledMs` while all
   * connections together have at most `pausedBytesMax` queued.
   */
  readonly pausableMethods: readonly string[];
  readonly pausedBytesMax: number;
}

export const DEFAULT_GRPC_LIMITS: GrpcLimits = Object.freeze({
  messageBytesMax: 2 * 1024 * 1024,
  concurrentStreamsMax: 16_384,
  connectionsMax: 20_000,
  headerFieldsMax: 100,
  headerBytesMax: 32 * 1024,
  headerBlockBytesMax: 16 * 1024,
  continuationsMax: 8,
  heldMetadataBytesMax: 16 * 1024 * 1024,
  callCreditBytes: 256 * 1024,
  callQueueBytesMax: 64 * 1024 * 1024,
  connectionQueueBytesMax: 64 * 1024 * 1024,
  stalledQueueBytes: 4 * 1024 * 1024,
  connectionWindowBytes: 4 * 1024 * 1024,
  resetBurst: 10_000,
  resetsPerSecond: 1000,
  settingsPer10s: 100,
  floodPer10s: 100,
  callsPerSecond: 0,
  pendingAcksMax: 1000,
  settingsMs: CONNECTION_SETUP_MS,
  frameMs: CONNECTION_SETUP_MS,
  keepaliveMinTimeMs: 5000,
  keepaliveIntervalMs: 2 * 3600 * 1000,
  keepaliveTimeoutMs: 20_000,
  sweepMs: 1000,
  idleMs: 0,
  stalledMs: 30_000,
  pausableMethods: [],
  pausedBytesMax: 32 * 1024 * 1024,
});

/** Returns the defaults with `changes` applied. Asserts that the limits are consistent. */
export function grpcLimits(changes: Partial<GrpcLimits>): GrpcLimits {
  const limits = Object.freeze({ ...DEFAULT_GRPC_LIMITS, ...changes });
  assertLt(0, limits.messageBytesMax, 'messageBytesMax is positive');
  assertLe(limits.messageBytesMax, 0x7fffffff, 'messageBytesMax fits a buffer');
  assertLe(1, limits.concurrentStreamsMax, 'one stream at least');
  assertLe(limits.concurrentStreamsMax, 0xffffffff, 'concurrentStreamsMax is 32 bits');
  assertLe(65_535, limits.callCreditBytes, 'credit is not below the protocol default');
  assertLe(limits.callCreditBytes, limits.connectionWindowBytes, 'a connection holds one call');
  assertLe(limits.connectionWindowBytes, 0x7fffffff, 'a window is 31 bits');
  assertLt(limits.callCreditBytes, limits.callQueueBytesMax, 'credit < queue');
  assertLt(0, limits.headerBlockBytesMax, 'a request has a header block');
  return limits;
}
