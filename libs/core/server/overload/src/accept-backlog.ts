/**
 * Shortens the kernel's queue of new connections during a flood.
 *
 * The queue is first in, first out. If it is longer than the clients' timeouts, the server accepts only
 * connections whose clients have left. With a short queue, the kernel drops the excess at no cost.
 */
import type { InputScheduler } from './input-scheduler.js';

/** Each takes about 0.2 ms, before any of its input has been read. */
export const ACCEPTS_PER_ITERATION = 16;
/** The kernel lowers this to `net.core.somaxconn`. */
export const BACKLOG_MAX = 65_535;
/** A short queue holds what is accepted in one period. That leaves most of a timeout of a second. */
const PERIOD_MS = 400;
/** The queue is standing if this part of the connections was accepted in full batches. */
const STANDING_SHARE = 0.9;

export interface Listener {
  resize(backlog: number): void;
  /** Closes the connections in the kernel's queue. */
  discard(): void;
}

export class AcceptBacklog {
  readonly #input: InputScheduler;
  readonly #listener: Listener;
  #backlog = BACKLOG_MAX;
  #isScheduled = false;

  // The connections of the current period.
  #accepted = 0;
  #acceptedFull = 0;
  #unanswered = 0;

  constructor(input: InputScheduler, listener: Listener) {
    this.#input = input;
    this.#listener = listener;
  }

  /** Records the connections of one event-loop iteration. */
  accepted(connections: number): void {
    const isFull = connections >= ACCEPTS_PER_ITERATION;
    if (isFull) this.#schedule();
    if (!this.#isScheduled) return;
    this.#accepted += connections;
    if (isFull) this.#acceptedFull += connections;
  }

  /** Records a client that has sent a request, and has left without a response. */
  unanswered(): void {
    if (this.#isScheduled) this.#unanswered++;
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#input.after(PERIOD_MS, () => {
      this.#isScheduled = false;
      this.#endPeriod();
    });
  }

  #endPeriod(): void {
    const [accepted, previous] = [this.#accepted, this.#backlog];
    const isStanding =
      accepted > ACCEPTS_PER_ITERATION && this.#acceptedFull >= STANDING_SHARE * accepted;
    const isFutile = 2 * this.#unanswered > accepted;
    if (!isStanding) this.#backlog = Math.min(BACKLOG_MAX, 4 * previous);
    else if (isFutile || previous < BACKLOG_MAX) this.#backlog = accepted;
    this.#accepted = this.#acceptedFull = this.#unanswered = 0;
    if (this.#backlog !== previous) this.#listener.resize(this.#backlog);
    if (previous > 4 * this.#backlog) this.#listener.discard();
    if (isStanding && this.#backlog < BACKLOG_MAX) this.#input.reportDrops();
    if (isStanding || this.#backlog < BACKLOG_MAX) this.#schedule();
  }
}
