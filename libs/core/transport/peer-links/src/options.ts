/** The limits and timeouts of all links. */
import type { CallsOptions, CallsPorts } from '@conclave/call-mux';

export interface LinkOptions extends CallsOptions {
  /** The timeout for each step of the handshake. */
  readonly handshakeMs: number;
  /** The timeout for a TCP connection. The next attempt resolves the host again. */
  readonly connectMs: number;
  /** How long a peer URL may take to connect before the peer's last known address is dialed too. */
  readonly fallbackMs: number;
  /** While a reverse connection is in use, the peer URL is tried at this interval, and later less often. */
  readonly recheckMs: number;
  /** The initial and maximum reconnect delay. */
  readonly backoffMs: number;
  readonly backoffMaxMs: number;
  /** Connection failures are logged once they have lasted this long. */
  readonly failingMs: number;
  /** The ping interval. A connection that is silent for `livenessMs` is closed. */
  readonly pingMs: number;
  readonly livenessMs: number;
  /** The timeout for the WebSocket closing handshake. */
  readonly closeMs: number;
  /** How long unary calls may take to finish on a link that a gateway closes. */
  readonly drainMs: number;
  /** The interval of a member's heartbeat on `/link`. */
  readonly reportMs: number;
  /** While a message takes long to arrive, its progress is reported at this interval. */
  readonly progressMs: number;
  /**
   * Raft messages are dropped while more than this waits for a peer, not counting fragmented frames.
   * It must exceed Raft's window of 16 MiB, or a leader would resend appends that are still queued.
   */
  readonly peerBufferedBytesMax: number;
  /** The limit on Raft messages to one peer in one flush. */
  readonly peerMessagesMax: number;
  /** The WebSocket message size limit on `/raft`. It must fit the largest log entry. It also limits a fragmented frame, and the total size of those that wait for a peer. */
  readonly raftPayloadBytesMax: number;
  /** The WebSocket message size limit on `/link` and `/raft/snapshot`. */
  readonly payloadBytesMax: number;
  /** The limit on accepted connections, across all paths. */
  readonly connectionsMax: number;
}

export const DEFAULT_LINK_OPTIONS: LinkOptions = Object.freeze({
  handshakeMs: 5_000,
  // etcd's peer dial timeout with the default election timeout.
  connectMs: 2_000,
  fallbackMs: 250,
  recheckMs: 5_000,
  backoffMs: 100,
  backoffMaxMs: 2_000,
  failingMs: 3_000,
  // Three pings per liveness timeout, as in etcd.
  pingMs: 1_667,
  livenessMs: 5_000,
  closeMs: 1_000,
  drainMs: 2_000,
  reportMs: 250,
  progressMs: 100,
  peerBufferedBytesMax: 20 * 1024 * 1024,
  peerMessagesMax: 65_536,
  raftPayloadBytesMax: 64 * 1024 * 1024,
  payloadBytesMax: 5 * 1024 * 1024,
  callBufferedBytesMax: 1024 * 1024,
  callBatchBytes: 256 * 1024,
  callCreditBytes: 256 * 1024,
  requestBytesMax: 64 * 1024 * 1024,
  responseBytesMax: 1024 * 1024 * 1024,
  callsMax: 100_000,
  linkBytesMax: 1024 * 1024 * 1024,
  connectionsMax: 4_096,
});

/** Links enforce no deadlines. The caller does: the router, or the forwarding member. */
export const LINK_CALLS_PORTS: CallsPorts = Object.freeze({
  scheduler: { yieldTo: (task: () => void) => void setImmediate(task) },
  nowMs: () => performance.now(),
  deadlines: null,
});
