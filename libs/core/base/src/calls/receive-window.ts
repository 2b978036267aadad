/**
 * The receiving side of credit-based flow control, for HTTP/2 and for links.
 *
 * A sender can send one window per round trip, so a fixed window limits a distant sender, however fast the
 * link is. A window with a `WindowBudget` therefore grows. A *round* starts when credit is granted, and ends
 * when the sender uses some of that credit, which takes at least one round trip. While doubling the window
 * does not lengthen the round, the distance is the limit, and the window doubles again. A longer round means
 * that the link, the sender or the reader is the limit, and more credit would only fill queues.
 *
 * A call starts from the growth that the connection's last transfer reached. It takes at most half of the
 * budget that other calls have left, because credit cannot be revoked from a watch that has become idle.
 *
 * Invariant: the sender's credit is at most `#size`, of which `#grownBytes` are taken from the budget.
 */

/** The bytes by which the windows of one connection may still grow. */
export class WindowBudget {
  spareBytes: number;
  /** The growth that the latest round called for. */
  learnedBytes = 0;
  readonly nowMs: () => number;
  #roundTripMs = Infinity;

  constructor(nowMs: () => number, spareBytes = 16 * 1024 * 1024) {
    this.nowMs = nowMs;
    this.spareBytes = spareBytes;
  }

  /** Records the round-trip time of a ping. A negative one is unknown. */
  pinged(ms: number): void {
    if (ms >= 0 && ms < this.#roundTripMs) this.#roundTripMs = ms;
  }

  /** Returns the part of a round that the distance does not explain. */
  queuedMs(roundMs: number): number {
    return this.#roundTripMs === Infinity ? roundMs : roundMs - this.#roundTripMs;
  }
}

/** A shorter round is not limited by distance, and a longer one is limited by something else. */
const ROUND_MS_MIN = 4;
const ROUND_MS_MAX = 2_000;
/**
 * A doubling shows in the round after the next, so a window overshoots once. If data already queues for
 * this long, that would delay other calls too much, and the window waits for the effect.
 */
const CAUTIOUS_MS = 200;
/** Relative to the shortest round. They allow for the jitter of a busy machine. */
const GROW_UP_TO = 1.6;
const SHRINK_ABOVE = 3;

export class ReceiveWindow {
  #size: number;
  #grownBytes = 0;
  #targetBytes = 0;
  #hasJustGrown = false;
  /** The sender's credit. The rest of `#size` has been received, and not granted again. */
  #left: number;
  #budget: WindowBudget | null;
  /** The credit from before this round that is still unused. */
  #roundLeft = -1;
  #roundStartMs = Number.NaN;
  #shortestRoundMs = ROUND_MS_MAX;

  constructor(size: number, budget: WindowBudget | null = null) {
    this.#size = this.#left = size;
    this.#budget = budget;
  }

  /** Counts received bytes. Returns false if they exceed the sender's credit. */
  take(bytes: number): boolean {
    this.#left -= bytes;
    this.#roundLeft -= bytes;
    return this.#left >= 0;
  }

  /** Returns the credit to grant, or 0 while less than a quarter of the window is used. */
  refill(): number {
    if ((this.#size - this.#left) * 4 < this.#size) return 0;
    return this.grant();
  }

  /** Returns all credit that can be granted. Before any data, that is the connection's learned growth. */
  grant(): number {
    if (this.#budget !== null) this.#resize(this.#budget);
    const credit = this.#size - this.#left;
    this.#left = this.#size;
    return credit;
  }

  /** Records that the sender has been given a larger initial window. */
  widen(bytes: number): void {
    this.#size += bytes;
    this.#left += bytes;
  }

  /** Raises the size of a window without a budget. The next `refill` grants the difference. */
  growTo(size: number): void {
    if (size > this.#size) this.#size = size;
  }

  /** Returns the window's growth to the budget. */
  close(): void {
    if (this.#budget !== null) this.#budget.spareBytes += this.#grownBytes;
    this.#budget = null;
  }

  #startRound(budget: WindowBudget): void {
    const nowMs = budget.nowMs();
    const roundMs = nowMs - this.#roundStartMs;
    this.#roundStartMs = nowMs;
    this.#roundLeft = this.#left;
    if (roundMs < this.#shortestRoundMs) this.#shortestRoundMs = roundMs;
    const isQueuing = budget.queuedMs(roundMs) > CAUTIOUS_MS;
    const mayGrow = roundMs >= ROUND_MS_MIN && !(this.#hasJustGrown && isQueuing);
    if (Number.isNaN(roundMs)) this.#targetBytes = budget.learnedBytes;
    else if (roundMs > Math.min(ROUND_MS_MAX, SHRINK_ABOVE * this.#shortestRoundMs)) {
      this.#targetBytes = Math.max(0, this.#grownBytes - (this.#size >> 1));
    } else if (mayGrow && roundMs <= GROW_UP_TO * this.#shortestRoundMs) {
      this.#targetBytes = this.#grownBytes + this.#size;
    }
    this.#hasJustGrown = this.#targetBytes > this.#grownBytes;
    budget.learnedBytes = this.#targetBytes;
  }

  #resize(budget: WindowBudget): void {
    if (this.#roundLeft < 0) this.#startRound(budget);
    const allowed = Math.min(this.#targetBytes, (budget.spareBytes + this.#grownBytes) >> 1);
    // A window shrinks by withholding credit.
    const change = Math.max(allowed - this.#grownBytes, this.#left - this.#size);
    this.#size += change;
    this.#grownBytes += change;
    budget.spareBytes -= change;
  }
}
