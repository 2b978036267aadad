/**
 * Keeps a client's writes to one endpoint in order while some of them may have to be sent again in
 * another form (ADR 31). Otherwise a later write would overtake one that the server has rejected.
 *
 * etcd applies writes that arrive together in any order. So after a rejection, the delayed writes are sent
 * with most of their original spacing, until they have caught up.
 *
 * Invariant: from `hold` until no attempt with a write ID is in flight, no write is sent.
 */

export interface OrderedWrite {
  /** Increases with each request of the client. */
  readonly position: number;
  /** Relative to `performance.now()`. */
  readonly startMs: number;
  resume(): void;
}

const SPACING_SHARE = 0.75;
const SPACING_MS_MAX = 20;
/** Later writes make up for this much of a late timer. After a stall, more would send them together. */
const LATE_MS_MAX = 2;

export class WriteOrder {
  #attempts = 0;
  #isHeld = false;
  readonly #waiting = new Set<OrderedWrite>();
  #resumed: OrderedWrite | null = null;
  #isSpaced = false;
  /** The write that was released last, and the time at which it was due. */
  #previous: { readonly startMs: number; readonly dueMs: number } | null = null;
  #timer: ReturnType<typeof setTimeout> | undefined;

  /** Returns false if the write may be sent now. Otherwise it is resumed later. */
  delays(write: OrderedWrite): boolean {
    if (write === this.#resumed) return false;
    if (!this.#isHeld && this.#waiting.size === 0) {
      const waitMs = this.#isSpaced ? this.#dueMs(write) - performance.now() : 0;
      this.#isSpaced = waitMs >= 1;
      if (!this.#isSpaced) return false;
      this.#releaseIn(waitMs);
    }
    this.#waiting.add(write);
    return true;
  }

  remove(write: OrderedWrite): void {
    this.#waiting.delete(write);
    if (this.#waiting.size === 0) clearTimeout(this.#timer);
  }

  /** Call this only while an attempt is in flight. */
  hold(isRejected: boolean): void {
    this.#isHeld = true;
    this.#isSpaced ||= isRejected;
    this.#previous = null;
  }

  attemptStarted(): void {
    this.#attempts++;
  }

  /** A write that has already scheduled its next attempt in a microtask keeps its position. */
  attemptEnded(): void {
    if (--this.#attempts > 0 || !this.#isHeld) return;
    queueMicrotask(() => {
      this.#isHeld = false;
      this.#release();
    });
  }

  #dueMs({ startMs }: OrderedWrite): number {
    const previous = this.#previous;
    if (previous === null) return performance.now();
    const spacingMs = Math.max(0, SPACING_SHARE * (startMs - previous.startMs));
    return previous.dueMs + Math.min(SPACING_MS_MAX, spacingMs);
  }

  #releaseIn(ms: number): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#release(), ms);
  }

  #release(): void {
    for (const write of [...this.#waiting].sort((a, b) => a.position - b.position)) {
      if (this.#isHeld) return;
      const dueMs = this.#dueMs(write);
      const waitMs = dueMs - performance.now();
      if (this.#isSpaced && waitMs >= 1) return this.#releaseIn(waitMs);
      if (!this.#waiting.delete(write)) continue;
      this.#previous = {
        startMs: write.startMs,
        dueMs: dueMs + Math.max(0, -waitMs - LATE_MS_MAX),
      };
      this.#resumed = write;
      write.resume();
      this.#resumed = null;
    }
  }
}
