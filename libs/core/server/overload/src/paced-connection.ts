/**
 * Queues the reads of a multiplexed connection, and suspends it if its input stays unread.
 *
 * Renewals wait in the socket behind the calls that were sent before them. A suspension limits that backlog,
 * but the client then cannot open any stream. A connection is therefore suspended only while its renewals
 * already have one.
 */
import type { InputScheduler, InputTask } from './input-scheduler.js';
import { LATE_MS, type Suspendable } from './suspensions.js';

/** One socket buffer can open a thousand watches. A call has two frames, and this many take about 10 ms. */
export const FRAMES_PER_READ = 512;

export interface PacedTransport extends Suspendable {
  /** Whether it has an open stream for renewals, and has not written with high priority. */
  readonly isSuspendable: boolean;
  /**
   * Processes at most `FRAMES_PER_READ`, and returns the number of their calls. If `isLate`, the client may
   * have canceled those in the rest of the input.
   */
  read(isLate: boolean): number;
  /** After `read`: whether input is `buffered` for the next read, `likely` to follow, or there is `none`. */
  readonly unread: 'buffered' | 'likely' | 'none';
  close(): void;
}

export class PacedConnection implements InputTask {
  readonly #input: InputScheduler;
  readonly #transport: PacedTransport;
  /** Since when the connection has had unread input without interruption. */
  #unreadSinceMs = Number.POSITIVE_INFINITY;
  /** The time of the last read, or of the current request for one. */
  #lastMs = 0;
  #isRequesting = false;

  constructor(input: InputScheduler, transport: PacedTransport) {
    this.#input = input;
    this.#transport = transport;
  }

  /** Requests a read of new input. Returns true if it has to wait. */
  received(): boolean {
    const { nowMs } = this.#input;
    // A full read may have been the last one.
    const isContinued = nowMs - this.#lastMs < LATE_MS;
    this.#unreadSinceMs = isContinued ? Math.min(this.#unreadSinceMs, nowMs) : nowMs;
    [this.#lastMs, this.#isRequesting] = [nowMs, true];
    const waits = this.#input.submit(this.#transport.address, 'read', this, nowMs);
    this.#isRequesting = false;
    if (waits && this.#transport.isSuspendable)
      this.#input.suspensions.waits(this.#transport, nowMs);
    return waits;
  }

  run(): number {
    const transport = this.#transport;
    if (!this.#isRequesting) this.#lastMs = this.#input.nowMs;
    const isLate = this.#lastMs - this.#unreadSinceMs >= LATE_MS;
    const calls = transport.read(isLate);
    if (this.#input.suspensions.observeRead(transport, calls) && isLate) this.suspend(calls);
    if (transport.unread === 'none') this.#unreadSinceMs = Number.POSITIVE_INFINITY;
    else if (transport.unread === 'buffered') this.received();
    return calls;
  }

  suspend(calls: number): void {
    if (this.#transport.isSuspendable) this.#input.suspensions.suspend(this.#transport, calls);
  }

  drop(): void {
    this.#transport.close();
  }

  hasLeft(): boolean {
    return false;
  }
}
