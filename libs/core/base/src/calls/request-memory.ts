/** How a transport takes the memory for requests. `@conclave/memory` implements it. */
import type { StatusCode } from './status.js';

export interface RequestMemory {
  /** Whether there is so much that clients may send large requests before they are admitted. */
  readonly isPlentiful: boolean;
  /** How much input may wait to be read. It has no tickets yet. */
  readonly unreadBytesMax: number;
  /** Returns the account for a new connection. It needs no closing. */
  account(): RequestAccount;
}

export interface RequestAccount {
  /** The caller must release the ticket when the call ends. `method` is a gRPC path, or empty. */
  ticket(method: string, holder: TicketHolder): RequestTicket;
  /** For a small request on a link, which needs no ticket. It then counts from `hold` to `free`. */
  admits(length: number): boolean;
  hold(length: number): void;
  free(length: number): void;
}

export interface TicketHolder {
  /** The message that was waiting may be read. */
  admitted(): void;
  /** The call must end with this error. Its ticket has been released. */
  abort(code: StatusCode, message: string): void;
}

/** The memory of one call. */
export interface RequestTicket {
  /**
   * Reports the progress of a message, whose `length` may be unknown. If this returns false, the call has
   * been aborted, or the transport must stop reading and delivering until `admitted`.
   */
  admits(receivedBytes: number, length: number | null): boolean;
  /** The complete message is being passed to the handler. */
  delivered(length: number): void;
  /** Counts a response until the client has read it. Returns false if the call has been aborted. */
  responds(length: number): boolean;
  /** May be called more than once. */
  release(): void;
}

/** A larger message may have to wait. A smaller one is accepted or refused at once. */
export const SMALL_REQUEST_BYTES = 16 * 1024;

export const UNCOUNTED_TICKET: RequestTicket = {
  admits: () => true,
  delivered() {},
  responds: () => true,
  release() {},
};

/** For a transport without a ledger, as in the simulator. */
export const UNCOUNTED_REQUESTS: RequestMemory = {
  isPlentiful: true,
  unreadBytesMax: Infinity,
  account: () => ({ ticket: () => UNCOUNTED_TICKET, admits: () => true, hold() {}, free() {} }),
};
