/** The memory that one connection and one call take from the `RequestBudget`. */
import {
  ETCD_DEFAULTS,
  type RequestAccount,
  type RequestTicket,
  SMALL_REQUEST_BYTES,
  Status,
  type StatusCode,
  type TicketHolder,
  announcePart,
} from '@conclave/base';
import { EtcdError, METHOD_ROWS_BY_PATH, overloadStatus } from '@conclave/wire';
import { RESPONSE_COPIES } from './response-budget.js';

const KIB = 1024;
/** The objects of a unary call that is queued or in progress, as measured on a gateway. */
export const CALL_BYTES = 3.5 * KIB;
/** The largest gRPC message that etcd accepts by default. It is never refused as too large. */
export const DEFAULT_MESSAGE_BYTES = ETCD_DEFAULTS.maxRequestBytes + 512 * KIB;
/** A connection that holds no more than this is never refused. */
const GUARANTEED_BYTES = 16 * KIB;
/** A connection may grow while it holds at most this many times what is free, as in `ClientBudget`. */
const FREE_FACTOR = 8;
/** Such a response needs no more than its request did. On a link, such a request is never refused. */
const TINY_BYTES = KIB;
/** A waiting client may have sent this much, which is the least credit of any protocol. */
const UNASKED_BYTES = 64 * KIB;
/** Those bytes are in a buffer that grows by doubling, or in views that retain larger ones. */
const UNASKED_COPIES = 2;
/** A sender has stalled if it sent less than `PROGRESS_BYTES` in this time. */
const STALLED_MS = 5_000;
const PROGRESS_BYTES = 16 * KIB;
/** A paused HTTP connection does not show that its client has left. */
const WAIT_MS = 30_000;
/** A request that takes longer waits for other clients, as `Lock` does, and `ClientBudget` counts it. */
const RESERVATION_MS = 10_000;

/** The part of the budget that tickets use. */
export interface TicketBook {
  readonly copies: number;
  readonly freeBytes: number;
  count(bytes: number): void;
  fitsAlone(bytes: number): boolean;
  hasRoomForLarge(moreBytes: number): boolean;
  /** Reserves `wantedBytes`, or else queues the ticket and returns false. */
  reserve(ticket: Ticket): boolean;
  /** Changes a reservation to `wantedBytes`. Returns false if there is no room. */
  resize(ticket: Ticket): boolean;
  /** Ends a reservation or a wait. */
  leave(ticket: Ticket): void;
  refused(): void;
}

export class Account implements RequestAccount {
  readonly book: TicketBook;
  /** Small messages and unread responses. */
  #bytes = 0;

  constructor(book: TicketBook) {
    this.book = book;
  }

  ticket(method: string, holder: TicketHolder): RequestTicket {
    return new Ticket(this, method, holder);
  }

  /** A link also carries renewals and the server's own calls, and the gateway limits their number. */
  admits(length: number): boolean {
    const isAdmitted = length <= TINY_BYTES || this.mayGrow(0);
    if (!isAdmitted) this.book.refused();
    return isAdmitted;
  }

  hold(length: number): void {
    this.count(CALL_BYTES + this.book.copies * length);
  }

  free(length: number): void {
    this.count(-CALL_BYTES - this.book.copies * length);
  }

  /** `ownBytes` are those of the call that wants to grow. */
  mayGrow(ownBytes: number): boolean {
    const bytes = this.#bytes - ownBytes;
    return bytes <= GUARANTEED_BYTES || bytes <= FREE_FACTOR * this.book.freeBytes;
  }

  count(bytes: number): void {
    this.#bytes += bytes;
    this.book.count(bytes);
  }
}

export class Ticket implements RequestTicket {
  /** The size of the reservation for a large message. */
  wantedBytes = 0;
  readonly #account: Account;
  readonly #method: string;
  readonly #holder: TicketHolder;
  /** `ClientBudget` counts a stream and what it retains, so only its large messages count here. */
  readonly #isStream: boolean;
  /** `reading` and `running` have a reservation. */
  #state: 'small' | 'waiting' | 'reading' | 'running' | 'released' = 'small';
  #smallBytes = 0;
  /** What the client may have sent of a waiting message. */
  #unaskedBytes = 0;
  /** The received bytes at the last progress, and the time since then. */
  #progressBytes = 0;
  #ageMs = 0;

  constructor(account: Account, method: string, holder: TicketHolder) {
    this.#account = account;
    this.#method = method;
    this.#holder = holder;
    const row = METHOD_ROWS_BY_PATH.get(method);
    this.#isStream = row !== undefined && (row.clientStreaming || row.serverStreaming);
  }

  admits(receivedBytes: number, length: number | null): boolean {
    const { book } = this.#account;
    const bytes = Math.max(receivedBytes, length ?? 0);
    // A further message on a unary call is an error, which the handler reports.
    if (this.#state === 'running' || this.#state === 'released') return true;
    if (this.#state === 'small' && bytes <= SMALL_REQUEST_BYTES) {
      return this.#isStream || this.#holdSmall(CALL_BYTES + book.copies * bytes) || this.#refuse();
    }
    if (bytes > DEFAULT_MESSAGE_BYTES && !book.fitsAlone(book.copies * bytes))
      return this.#abort(Status.INVALID_ARGUMENT, EtcdError.REQUEST_TOO_LARGE);
    this.wantedBytes = book.copies * Math.max(bytes, length ?? DEFAULT_MESSAGE_BYTES);
    if (this.#state === 'reading') {
      if (receivedBytes - this.#progressBytes >= PROGRESS_BYTES) this.#progress(receivedBytes);
      return book.resize(this) || this.#refuse();
    }
    if (this.#state === 'small' && book.reserve(this)) {
      this.#startReading();
      return true;
    }
    const unaskedBytes = Math.max(receivedBytes, Math.min(length ?? Infinity, UNASKED_BYTES));
    return this.#wait(UNASKED_COPIES * unaskedBytes);
  }

  delivered(length: number): void {
    if (this.#state !== 'reading') return;
    if (this.#isStream) return this.#leave();
    this.#state = 'running';
    this.#ageMs = 0;
    this.wantedBytes = Math.min(this.wantedBytes, this.#account.book.copies * length);
    this.#account.book.resize(this);
  }

  responds(length: number): boolean {
    if (this.#isStream || this.#state === 'released') return true;
    this.#leave();
    announcePart(length);
    if (length <= TINY_BYTES) return true;
    // Only a read may be refused now, because anything else may have been applied.
    const isRead = METHOD_ROWS_BY_PATH.get(this.#method)?.rule.kind === 'read';
    return this.#holdSmall(CALL_BYTES + RESPONSE_COPIES * length, !isRead) || this.#refuse();
  }

  release(): void {
    if (this.#state === 'released') return;
    this.#leave();
    this.#state = 'released';
    this.#account.count(-this.#smallBytes);
  }

  /** Only the budget calls this, after it has reserved `wantedBytes`. */
  admitted(): void {
    this.#startReading();
    this.#holder.admitted();
  }

  /** Only the budget calls this, for a ticket that waits or has a reservation. */
  age(elapsedMs: number, isWanted: boolean): void {
    this.#ageMs += elapsedMs;
    // An earlier ticket's refusal may have ended this call too.
    if (!isWanted || this.#state === 'released' || this.#state === 'small') return;
    if (this.#state === 'running') {
      if (this.#ageMs >= RESERVATION_MS) this.#leave();
    } else if (this.#ageMs >= (this.#state === 'waiting' ? WAIT_MS : STALLED_MS)) this.#refuse();
  }

  #holdSmall(bytes: number, isForced = false): boolean {
    const account = this.#account;
    if (!isForced && bytes > this.#smallBytes && !account.mayGrow(this.#smallBytes)) return false;
    account.count(bytes - this.#smallBytes);
    this.#smallBytes = bytes;
    return true;
  }

  #wait(unaskedBytes: number): false {
    const { book } = this.#account;
    if (this.#state !== 'waiting') this.#ageMs = 0;
    this.#state = 'waiting';
    const moreBytes = unaskedBytes - this.#unaskedBytes;
    if (moreBytes <= 0) return false;
    if (!book.hasRoomForLarge(moreBytes)) return this.#refuse();
    this.#setUnasked(unaskedBytes);
    return false;
  }

  #startReading(): void {
    this.#state = 'reading';
    this.#setUnasked(0);
    this.#progress(0);
  }

  #progress(receivedBytes: number): void {
    this.#progressBytes = receivedBytes;
    this.#ageMs = 0;
  }

  #setUnasked(bytes: number): void {
    this.#account.book.count(bytes - this.#unaskedBytes);
    this.#unaskedBytes = bytes;
  }

  #leave(): void {
    if (this.#state === 'small') return;
    this.#state = 'small';
    this.#setUnasked(0);
    this.#account.book.leave(this);
  }

  /** Clients reopen a stream only after UNAVAILABLE. */
  #refuse(): false {
    const code = this.#isStream ? Status.UNAVAILABLE : overloadStatus(this.#method);
    return this.#abort(code, EtcdError.TOO_MANY_REQUESTS);
  }

  #abort(code: StatusCode, message: string): false {
    this.#account.book.refused();
    this.release();
    this.#holder.abort(code, message);
    return false;
  }
}
