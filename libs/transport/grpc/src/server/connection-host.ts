import type { DeadlineWheel } from '../deadlines.js';
import type { GrpcLimits } from '../limits.js';

/** What a connection needs from its server. */
export interface ConnectionHost<Connection> {
  readonly limits: GrpcLimits;
  readonly deadlines: DeadlineWheel;
  /** Room for decoding that nobody keeps anything in. */
  readonly scratch: Buffer;
  /** Have `connection.flush` run at the end of this turn. */
  markDirty(connection: Connection): void;
  connectionClosed(connection: Connection): void;
  /** A client was sent away for breaking a rule. */
  rejected(address: string, reason: string): void;
}
