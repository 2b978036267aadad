import type { DeadlineWheel, Scheduler } from '@conclave/base';

/** The limits of one connection. Sizes are in bytes. */
export interface CallsOptions {
  /** Sending pauses while the socket has more than this buffered. */
  readonly callBufferedBytesMax: number;
  /** The target size of one socket message. */
  readonly callBatchBytes: number;
  /** The initial credit of each call, in each direction. */
  readonly callCreditBytes: number;
  /** The size limit of a request message. A client endpoint may enforce a lower one. */
  readonly requestBytesMax: number;
  readonly responseBytesMax: number;
  /** The maximum number of open calls. */
  readonly callsMax: number;
  /** The limit on bytes buffered for all calls, in each direction. */
  readonly linkBytesMax: number;
}

export interface CallsPorts {
  readonly scheduler: Scheduler;
  /** Enforces deadlines. Null if the code that opens the calls enforces them. */
  readonly deadlines: DeadlineWheel | null;
  /** Rate-limits the peer's cancellations. Returning false closes the connection. */
  allowsCancel?(): boolean;
}
