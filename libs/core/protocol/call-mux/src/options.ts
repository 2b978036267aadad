import type { DeadlineWheel, Scheduler, RequestAccount } from '@conclave/base';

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
  /** The total by which the windows of a client's responses may grow. See `WindowBudget`. */
  readonly windowGrowthBytes?: number;
}

/** A large request gets this many times `callCreditBytes`; with `useLinkFrames`, from its start. */
export const LARGE_REQUEST_CREDITS = 8;

export interface CallsPorts {
  readonly scheduler: Scheduler;
  /** A monotonic clock. With it, the windows of a client's responses grow with the distance. */
  readonly nowMs?: () => number;
  /** Enforces deadlines. Null if the code that opens the calls enforces them. */
  readonly deadlines: DeadlineWheel | null;
  /** The memory for the requests that a server receives. */
  readonly account?: RequestAccount | undefined;
  /** Rate-limits the peer's cancellations. Returning false closes the connection. */
  allowsCancel?(): boolean;
}
