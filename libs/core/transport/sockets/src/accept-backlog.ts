/**
 * Shortens the kernel's queue of new connections during a flood.
 *
 * The queue is first in, first out. If it is longer than the clients' timeouts, the server accepts only
 * connections whose clients have left, and each costs half as much as a request. A short queue limits the
 * connections of each event-loop iteration, and the kernel drops the excess at no cost.
 */
export const ACCEPTS_PER_ITERATION = 16;
/** The kernel lowers this to `net.core.somaxconn`. */
export const BACKLOG_MAX = 65_535;
/** Linux queues one more, which is the number that `ConnectionQueue` starts in an iteration. */
const BACKLOG_MIN = 3;
const PERIOD_MS = 400;
/** The queue is standing if this part of the connections was accepted in full batches. */
const STANDING_SHARE = 0.9;
/** The part of the connections that must have closed without a response, to begin or continue a flood. */
const UNANSWERED_SHARE = 0.5;
const CONTINUING_SHARE = 0.2;
/** Per period, so that a load which can be served gets its queue back. */
const GROWTH = 1.05;
const DISCARD_MS_MAX = 2_000;

export class AcceptBacklog {
  /** Whether new connections must be closed, because they are from the long queue. */
  isDiscarding = false;
  /** Whether the kernel has dropped connections in the last period. */
  isDropping = false;
  /** The connections of this period that have closed without a response. */
  unanswered = 0;
  readonly #resize: (backlog: number) => void;
  #backlog = BACKLOG_MAX;
  #periodStartMs = 0;
  #batchMs = 0;
  #accepted = 0;
  #acceptedFull = 0;

  constructor(resize: (backlog: number) => void) {
    this.#resize = resize;
  }

  get isShort(): boolean {
    return this.#backlog < BACKLOG_MAX;
  }

  /** Records the connections of one event-loop iteration. */
  batchEnded(connections: number, nowMs: number): void {
    const periodMs = nowMs - this.#periodStartMs;
    this.#batchMs = nowMs;
    this.#accepted += connections;
    if (connections > Math.min(this.#backlog, ACCEPTS_PER_ITERATION - 1))
      this.#acceptedFull += connections;
    if (this.isDiscarding) {
      if (connections >= ACCEPTS_PER_ITERATION && periodMs < DISCARD_MS_MAX) return;
      this.isDiscarding = false;
    } else if (periodMs >= PERIOD_MS) this.#adjust();
    else return;
    this.#periodStartMs = nowMs;
    this.#accepted = this.#acceptedFull = this.unanswered = 0;
  }

  /** Must be called periodically while `isShort`, because the connections may stop. */
  poll(nowMs: number): void {
    if (nowMs - this.#batchMs >= PERIOD_MS) this.batchEnded(0, nowMs);
  }

  #adjust(): void {
    const [accepted, previous] = [this.#accepted, this.#backlog];
    const isStanding = this.isShort
      ? 2 * this.#acceptedFull > accepted
      : accepted > ACCEPTS_PER_ITERATION && this.#acceptedFull >= STANDING_SHARE * accepted;
    // It grows slowly at first, because a flood may only have paused.
    if (!isStanding) this.#backlog = Math.min(BACKLOG_MAX, previous * Math.ceil(previous / 8 + 1));
    else if (this.unanswered > (this.isShort ? CONTINUING_SHARE : UNANSWERED_SHARE) * accepted) {
      this.#backlog = BACKLOG_MIN;
      this.isDiscarding = previous > 4 * accepted;
    } else this.#backlog = Math.min(BACKLOG_MAX, Math.ceil(GROWTH * previous));
    this.isDropping = isStanding && this.isShort;
    if (this.#backlog !== previous) this.#resize(this.#backlog);
  }
}
