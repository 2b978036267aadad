import type { DeadlineWheel, Scheduler } from '@conclave/base';

/** Bounds of the Calls on one connection, in bytes unless the name says otherwise. */
export interface CallsOptions {
  /** Calls stop being written to a socket that has this much unsent. */
  readonly callBufferedBytesMax: number;
  /** Bytes of Calls in one message. */
  readonly callBatchBytes: number;
  /** Credit of each direction of each Call. */
  readonly callCreditBytes: number;
  /** Largest request message taken; an edge may have its own, smaller bound. */
  readonly requestBytesMax: number;
  readonly responseBytesMax: number;
  /** Calls open on one connection. */
  readonly callsMax: number;
  /** Bytes held for all Calls of one connection, in each direction. */
  readonly linkBytesMax: number;
}

export interface CallsPorts {
  readonly scheduler: Scheduler;
  /** Ends Calls whose time is up; null: whoever opens them sees to it. */
  readonly deadlines: DeadlineWheel | null;
  /** Asked when the other side gives a Call up; false: it does so too often. Absent: as often as it likes. */
  allowsCancel?(): boolean;
}
