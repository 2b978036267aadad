/**
 * The memory for requests in progress, from their first byte until their response has been read.
 *
 * A large message reserves all that it needs before it is read, and waits in order of arrival if that is not
 * available. It never waits again, so holders cannot deadlock. Large messages leave part of the room to small
 * ones, which never wait. If that is used up too, the connections that hold the most are refused.
 *
 * Invariant: `bytes` is the sum of all tickets and held messages, and includes `#reservedBytes`.
 */
import type { Probe, RequestAccount, RequestMemory, Scheduler } from '@conclave/base';
import type { Footprint } from './footprint.js';
import { Account, type Ticket, type TicketBook } from './request-ticket.js';

const MIB = 2 ** 20;
/** The parts of the room for the large messages that are admitted, and for all that are not small. */
const RESERVED_SHARE = 3 / 8;
const LARGE_SHARE = 7 / 8;
/** The backstop admits this much, so that a disk's latency is still shared by several writes. */
export const BACKSTOP_BYTES_MIN = 2 * MIB;
/** Unread input may take this much in addition to the room. */
const UNREAD_SHARE = 1 / 4;
/** This is enough for about 60 busy connections, and fits between the backstop and the limit. */
const UNREAD_BYTES_MIN = 8 * MIB;
const PLENTIFUL_BYTES = 1_024 * MIB;
/** A longer gap between polls means that this process stalled, not the senders. */
const POLL_MS_MAX = 500;

/** The part of the ledger that requests use. */
export interface RequestRoom {
  /** What all requests together may hold. */
  readonly roomBytes: number;
  /** How far the measured usage is below the backstop. It may be negative. */
  readonly spareBytes: number;
  fits(request: Footprint): boolean;
  /** Reports memory that is about to be allocated. */
  reserved(bytes: number): void;
}

export interface RequestBudgetPorts {
  readonly scheduler: Scheduler;
  readonly probe: Probe;
  readonly copies: number;
}

export class RequestBudget implements RequestMemory, TicketBook {
  bytes = 0;
  readonly copies: number;
  readonly #room: RequestRoom;
  readonly #ports: RequestBudgetPorts;
  /** The reservation of each admitted large message. */
  readonly #admitted = new Map<Ticket, number>();
  /** Oldest first. */
  readonly #waiting = new Set<Ticket>();
  #reservedBytes = 0;
  #isAdmitting = false;
  #polledMs: number | null = null;

  constructor(room: RequestRoom, ports: RequestBudgetPorts) {
    this.#room = room;
    this.#ports = ports;
    this.copies = ports.copies;
  }

  get isPlentiful(): boolean {
    return this.#room.roomBytes >= PLENTIFUL_BYTES;
  }

  get unreadBytesMax(): number {
    return Math.max(UNREAD_BYTES_MIN, UNREAD_SHARE * this.#room.roomBytes);
  }

  get freeBytes(): number {
    return this.#room.roomBytes - this.bytes;
  }

  account(): RequestAccount {
    return new Account(this);
  }

  count(bytes: number): void {
    this.bytes += bytes;
  }

  fitsAlone(bytes: number): boolean {
    return this.#room.fits({ heapBytes: 0, nativeBytes: bytes });
  }

  /** The share of the admitted messages is not lent, even if the backstop keeps them below it. */
  hasRoomForLarge(moreBytes: number): boolean {
    const { roomBytes } = this.#room;
    const unusedBytes = Math.max(0, RESERVED_SHARE * roomBytes - this.#reservedBytes);
    return this.bytes + unusedBytes + moreBytes <= LARGE_SHARE * roomBytes;
  }

  reserve(ticket: Ticket): boolean {
    if (this.#waiting.size === 0 && this.#mayAdmit(ticket)) {
      this.#admit(ticket);
      return true;
    }
    this.#waiting.add(ticket);
    return false;
  }

  resize(ticket: Ticket): boolean {
    const moreBytes = ticket.wantedBytes - (this.#admitted.get(ticket) as number);
    if (moreBytes > 0 && this.#admitted.size > 1 && !this.hasRoomForLarge(moreBytes)) return false;
    this.#admitted.set(ticket, ticket.wantedBytes);
    this.#changeReserved(moreBytes);
    return true;
  }

  leave(ticket: Ticket): void {
    const bytes = this.#admitted.get(ticket) ?? 0;
    this.#admitted.delete(ticket);
    this.#waiting.delete(ticket);
    this.#changeReserved(-bytes);
  }

  refused(): void {
    this.#ports.probe.count('conclave_requests_refused_for_memory_total', 1);
  }

  /** Ends reservations that make no progress, admits what has come to fit, and updates the metrics. */
  poll(nowMs: number): void {
    const elapsedMs = Math.min(nowMs - (this.#polledMs ?? nowMs), POLL_MS_MAX);
    this.#polledMs = nowMs;
    for (const ticket of [...this.#admitted.keys(), ...this.#waiting])
      ticket.age(elapsedMs, this.#waiting.size > 0);
    this.#admitWaiting();
    const { probe } = this.#ports;
    probe.gauge('conclave_request_memory_bytes', this.bytes);
    probe.gauge('conclave_requests_waiting_for_memory', this.#waiting.size);
  }

  /** One message is always admitted, so that each is served in the end. */
  #mayAdmit({ wantedBytes }: Ticket): boolean {
    if (this.#admitted.size === 0) return true;
    const { roomBytes, spareBytes } = this.#room;
    const bytesMax = Math.min(RESERVED_SHARE * roomBytes, Math.max(BACKSTOP_BYTES_MIN, spareBytes));
    return this.#reservedBytes + wantedBytes <= bytesMax;
  }

  #admit(ticket: Ticket): void {
    this.#admitted.set(ticket, ticket.wantedBytes);
    this.#changeReserved(ticket.wantedBytes);
  }

  #admitWaiting(): void {
    for (const ticket of this.#waiting) {
      if (!this.#mayAdmit(ticket)) return;
      this.#waiting.delete(ticket);
      this.#admit(ticket);
      ticket.admitted();
    }
  }

  #changeReserved(bytes: number): void {
    this.#reservedBytes += bytes;
    this.bytes += bytes;
    if (bytes > 0) return this.#room.reserved(bytes);
    if (bytes === 0 || this.#isAdmitting || this.#waiting.size === 0) return;
    this.#isAdmitting = true;
    // Deferred, because memory is released while a transport is writing.
    this.#ports.scheduler.yieldTo(() => {
      this.#isAdmitting = false;
      this.#admitWaiting();
    });
  }
}
