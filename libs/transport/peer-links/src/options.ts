/**
 * Bounds and times of all links, in one frozen object. Bytes are bytes, times milliseconds.
 */
import type { CallsOptions, CallsPorts } from '@conclave/call-mux';

export interface LinkOptions extends CallsOptions {
  /** From the accepted connection to a hello, and from dialling to its answer. */
  readonly handshakeMs: number;
  /** Dialling again: from the first to the second, doubling, with jitter. */
  readonly backoffMs: number;
  readonly backoffMaxMs: number;
  /** Attempts that fail for so long are worth a line in the log. */
  readonly failingMs: number;
  /** A ping this often; a connection silent for `livenessMs` is given up. */
  readonly pingMs: number;
  readonly livenessMs: number;
  /** How long the other side may take to agree to the end of a connection. */
  readonly closeMs: number;
  /** How often a member repeats what it knows of the leader to those linked to it. */
  readonly reportMs: number;
  /** Bytes not yet taken by the socket above which a peer frame is dropped. */
  readonly peerBufferedBytesMax: number;
  /** Messages to one peer waiting for the end of the turn. */
  readonly peerMessagesMax: number;
  /** Largest WebSocket message on `/raft`: a frame, or one entry that alone is larger. */
  readonly raftPayloadBytesMax: number;
  /** Largest WebSocket message on `/link` and `/raft/snapshot`. */
  readonly payloadBytesMax: number;
  /** Accepted connections, of all paths together. */
  readonly connectionsMax: number;
}

export const DEFAULT_LINK_OPTIONS: LinkOptions = Object.freeze({
  handshakeMs: 5_000,
  backoffMs: 100,
  backoffMaxMs: 2_000,
  failingMs: 3_000,
  // As etcd has it: three within the silence that ends a connection.
  pingMs: 1_667,
  livenessMs: 5_000,
  closeMs: 1_000,
  reportMs: 250,
  peerBufferedBytesMax: 8 * 1024 * 1024,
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

/** Who opens a Call over a link watches its deadline: room `router`, or the member that passes it on. */
export const LINK_CALLS_PORTS: CallsPorts = Object.freeze({
  scheduler: { yieldTo: (task: () => void) => void setImmediate(task) },
  deadlines: null,
});
