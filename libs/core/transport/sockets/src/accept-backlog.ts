/**
 * Shortens the kernel's queue of new connections during a flood.
 *
 * The queue is first in, first out. If it is longer than the clients' timeouts, the server accepts only
 * connections whose clients have left. With a short queue, the kernel drops the excess at no cost.
 */
export const ACCEPTS_PER_ITERATION = 16;
/** The kernel lowers this to `net.core.somaxconn`. */
export const BACKLOG_MAX = 65_535;
const BACKLOG_MIN = 32;
const PERIOD_MS = 400;
/** The queue is standing if this part of the connections was accepted in full batches. */
const STANDING_SHARE = 0.9;
/** The part of the connections that must have closed without a response. */
const UNANSWERED_SHARE = 0.5;
/** Per period, so that a load which can be served gets its queue back. */
const GROWTH = 1.05;
const DISCARD_MS_MAX = 5_000;

export class AcceptBacklog {
  /** Whether new connections must be closed, because they are from the long queue. */
  isDiscarding = false;
  /** Whether a short queue was standing in the last period, so that the kernel has dropped connections. */
  isDropping = false;
  /** The connections of this period that have closed without a response. */
  unanswered = 0;
  readonly #resize: (backlog: number) => void;
  #backlog = BACKLOG_MAX;
  #periodStartMs = 0;
  #accepted = 0;
  #acceptedFull = 0;

  constructor(resize: (backlog: number) => void) {
    this.#resize = resize;
  }

  get isShort(): boolean {
    return this.#backlog < BACKLOG_MAX;
  }

  /** Records the connections of one event-loop iteration. If `isFull`, more may be waiting. */
  batchEnded(connections: number, isFull: boolean, nowMs: number): void {
    const periodMs = nowMs - this.#periodStartMs;
    this.#accepted += connections;
    if (isFull) this.#acceptedFull += connections;
    if (this.isDiscarding) {
      if (isFull && periodMs < DISCARD_MS_MAX) return;
      this.isDiscarding = false;
    } else if (periodMs >= PERIOD_MS) this.#adjust();
    else return;
    this.#periodStartMs = nowMs;
    this.#accepted = this.#acceptedFull = this.unanswered = 0;
  }

  #adjust(): void {
    const [accepted, previous] = [this.#accepted, this.#backlog];
    const isStanding = accepted >= BACKLOG_MIN && this.#acceptedFull >= STANDING_SHARE * accepted;
    if (!isStanding) {
      this.#backlog = Math.min(BACKLOG_MAX, 4 * previous);
    } else if (this.unanswered > UNANSWERED_SHARE * accepted) {
      this.#backlog = Math.min(accepted, previous);
      this.isDiscarding = previous > 4 * accepted;
    } else this.#backlog = Math.min(BACKLOG_MAX, Math.ceil(GROWTH * previous));
    this.isDropping = isStanding && this.isShort;
    if (this.#backlog !== previous) this.#resize(this.#backlog);
  }
}
