/**
 * The memory for the large responses of one process. Small responses do not use it.
 *
 * A response reserves the minimum that it needs before its first byte is sent, and waits if that is
 * not available. It never waits again, so holders cannot deadlock. Optional memory, such as
 * read-ahead, is granted only from the first half of the budget.
 *
 * While responses are waiting, those whose readers have stalled are evicted.
 */
import { NumberMap, type Probe, type Scheduler, announcePart } from '@conclave/base';

/** UNAVAILABLE: the response was rejected or evicted because the budget was exhausted. */
export const RESPONSE_MEMORY_EXHAUSTED =
  'conclave: too many large responses are in progress; retry the request';

/** DATA_LOSS: the same or another failure hit the response to a write, so a retry would be wrong. */
export const RESPONSE_NOT_SENT =
  'conclave: the request was applied, but its response could not be sent; do not repeat it';

/** Responses leave about as much garbage as they hold. */
export const RESPONSE_COPIES = 2;

/** A reader has stalled if it took less than these bytes in this time. */
export const STALLED_READER = { bytes: 16 * 1024, ms: 2_000 } as const;
/** How long a response may delay a physical compaction. */
const COMPACTION_DELAY_MS = 30_000;
/** A longer gap between ticks means that this process stalled, not the readers. */
const TICK_MS_MAX = 500;

export type EvictionReason = 'stalled' | 'compaction';

export interface BudgetHolder {
  /** True if bytes are ready that the reader has not taken. */
  readonly hasUnreadBytes: boolean;
  /** Set by the budget. A holder uses only one budget. */
  reservationId?: number;
  /** A queued reservation was granted. */
  admitted(): void;
  /** The reservation was revoked. The holder must fail its response. */
  evicted(reason: EvictionReason): void;
}

interface Reservation {
  readonly id: number;
  readonly holder: BudgetHolder;
  bytes: number;
  stalledMs: number;
  consumedBytes: number;
}

export interface ResponseBudgetOptions {
  readonly bytesMax: number;
  /** Further responses are rejected. */
  readonly waitingMax: number;
}

export class ResponseBudget {
  readonly #options: ResponseBudgetOptions;
  readonly #scheduler: Scheduler;
  readonly #probe: Probe;
  readonly #granted = new NumberMap<Reservation>();
  #lastId = 0;
  readonly #waiting = new Map<BudgetHolder, number>();
  /** How long each holder has delayed a compaction. */
  readonly #delaying = new Map<BudgetHolder, number>();
  #bytes = 0;
  /** What the backstop allows. */
  #allowedBytes = Infinity;
  #isAdmitting = false;
  #tickMs: number | null = null;

  constructor(options: ResponseBudgetOptions, scheduler: Scheduler, probe: Probe) {
    this.#options = options;
    this.#scheduler = scheduler;
    this.#probe = probe;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Delays new reservations above this size. One is always granted. */
  allow(bytes: number): void {
    const hasGrown = bytes > this.#allowedBytes;
    this.#allowedBytes = bytes;
    if (hasGrown) this.#scheduleAdmission();
  }

  /** Reports whether this many reads may each hold `bytes` without a reservation. */
  tolerates(reads: number, bytes: number): boolean {
    return reads * bytes <= this.#options.bytesMax / 4;
  }

  /** Counts at most half of the budget, so that any response can be served and none excludes others. */
  reserve(holder: BudgetHolder, wanted: number): 'granted' | 'queued' | 'rejected' {
    const { bytesMax, waitingMax } = this.#options;
    const bytes = Math.min(wanted, bytesMax / 2);
    if (!this.#isAdmitting && this.#fits(bytes)) {
      this.#grant(holder, bytes);
      return 'granted';
    }
    if (this.#waiting.size < waitingMax) {
      this.#waiting.set(holder, bytes);
      return 'queued';
    }
    this.#probe.count('conclave_responses_aborted_total', 1, { reason: 'rejected' });
    return 'rejected';
  }

  /** Reserves memory that is already in use, and that its previous holder has just released. */
  inherit(holder: BudgetHolder, bytes: number): void {
    this.#grant(holder, bytes);
  }

  /** Adds optional memory to a granted reservation. Returns false if there is none to spare. */
  tryExtend(holder: BudgetHolder, bytes: number): boolean {
    const reservation = this.#granted.get(holder.reservationId ?? 0);
    if (reservation === undefined || this.#waiting.size > 0) return false;
    if (this.#bytes + bytes > this.#bytesMax / 2) return false;
    reservation.bytes += bytes;
    this.#bytes += bytes;
    return true;
  }

  /** Reduces a reservation to at most `bytes`. */
  shrink(holder: BudgetHolder, bytes: number): void {
    const reservation = this.#granted.get(holder.reservationId ?? 0);
    if (reservation === undefined || reservation.bytes <= bytes) return;
    this.#bytes -= reservation.bytes - bytes;
    reservation.bytes = bytes;
    this.#scheduleAdmission();
  }

  /** Records that the holder's reader took `bytes`. */
  consumed(holder: BudgetHolder, bytes: number): void {
    const reservation = this.#granted.get(holder.reservationId ?? 0);
    if (reservation === undefined) return;
    announcePart(bytes);
    reservation.consumedBytes += bytes;
    if (reservation.consumedBytes < STALLED_READER.bytes) return;
    reservation.consumedBytes = 0;
    reservation.stalledMs = 0;
  }

  /** Starts or stops the time after which the holder is evicted for delaying a compaction. */
  setDelaysCompaction(holder: BudgetHolder, isDelaying: boolean): void {
    if (!isDelaying) this.#delaying.delete(holder);
    else if (!this.#delaying.has(holder)) this.#delaying.set(holder, 0);
  }

  /** Frees a granted or queued reservation. Idempotent. */
  release(holder: BudgetHolder): void {
    this.shrink(holder, 0);
    this.#granted.delete(holder.reservationId ?? 0);
    this.#waiting.delete(holder);
    this.#delaying.delete(holder);
  }

  /** Evicts holders and updates the metrics. Call it several times per second. */
  tick(nowMs: number): void {
    const elapsedMs = Math.min(nowMs - (this.#tickMs ?? nowMs), TICK_MS_MAX);
    this.#tickMs = nowMs;
    for (const [holder, delayedMs] of this.#delaying) {
      if (delayedMs >= COMPACTION_DELAY_MS) this.#evict(holder, 'compaction');
      else this.#delaying.set(holder, delayedMs + elapsedMs);
    }
    for (const reservation of this.#granted.values()) {
      const { id, holder } = reservation;
      // An eviction can end other responses.
      if (this.#granted.get(id) !== reservation) continue;
      reservation.stalledMs = holder.hasUnreadBytes ? reservation.stalledMs + elapsedMs : 0;
      if (reservation.stalledMs < STALLED_READER.ms || this.#waiting.size === 0) continue;
      this.#evict(holder, 'stalled');
      this.#admit();
    }
    this.#probe.gauge('conclave_response_memory_bytes', this.#bytes);
    this.#probe.gauge('conclave_response_memory_limit_bytes', this.#options.bytesMax);
    this.#probe.gauge('conclave_responses_waiting', this.#waiting.size);
  }

  get #bytesMax(): number {
    return Math.min(this.#options.bytesMax, this.#allowedBytes);
  }

  #fits(bytes: number): boolean {
    return this.#bytes === 0 || this.#bytes + bytes <= this.#bytesMax;
  }

  #evict(holder: BudgetHolder, reason: EvictionReason): void {
    this.release(holder);
    this.#probe.count('conclave_responses_aborted_total', 1, { reason });
    holder.evicted(reason);
  }

  #grant(holder: BudgetHolder, bytes: number): void {
    const id = (holder.reservationId ??= ++this.#lastId);
    this.#granted.set(id, { id, holder, bytes, stalledMs: 0, consumedBytes: 0 });
    this.#bytes += bytes;
  }

  /** Deferred, because memory is released while a transport is writing. */
  #scheduleAdmission(): void {
    if (this.#isAdmitting || this.#waiting.size === 0) return;
    this.#isAdmitting = true;
    this.#scheduler.yieldTo(() => {
      this.#isAdmitting = false;
      this.#admit();
    });
  }

  /** Grants the queued reservations that fit, oldest first. */
  #admit(): void {
    for (const [holder, bytes] of this.#waiting) {
      if (!this.#fits(bytes)) continue;
      this.#waiting.delete(holder);
      this.#grant(holder, bytes);
      holder.admitted();
    }
  }
}
