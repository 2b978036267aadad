import type { DeadlineWheel } from '../deadlines.js';
import type { GrpcLimits } from '../limits.js';

/** The server that owns a connection. */
export interface ConnectionHost<Connection> {
  readonly limits: GrpcLimits;
  readonly deadlines: DeadlineWheel;
  /** A shared buffer for Huffman decoding. Its contents are not retained. */
  readonly scratch: Buffer;
  /** Schedules `connection.flush` at the end of this event-loop iteration. */
  markDirty(connection: Connection): void;
  connectionClosed(connection: Connection): void;
  /** Reports a client that violated the protocol or a limit. */
  rejected(address: string, reason: string): void;
}
