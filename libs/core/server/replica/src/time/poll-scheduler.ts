/**
 * Schedules a member's polls and Raft ticks. Wake-ups dominate the CPU use of a member with a low load,
 * so it wakes only when something is due. It is in one of three states:
 *
 * - *Active*, for a second after a request other than an isolated read: it polls at the next deadline,
 *   and at least every 100 ms.
 * - *Alert*, for a second after an election, a change of peers or a late poll: it polls every 10 ms.
 *   These events start chains of steps without deadlines, and a busy event loop needs close sampling.
 * - *Idle* otherwise: it polls as rarely as Raft allows.
 */
import type { RawNode } from '@conclave/raft';
import { MessageType, type RaftMessage } from '@conclave/wire';
import type { LatencyRecorder } from '../telemetry/latency-recorder.js';

/** The resolution of deadlines, and the shortest interval between two polls. */
export const POLL_MS = 10;
const ACTIVE_POLL_MS = 100;
/** A poll that is this late shows that the event loop is busy. */
const LATE_MS = 20;
const QUIET_MS = 1_000;

export class PollScheduler {
  readonly #tickMs: number;
  readonly #raft: Pick<RawNode, 'isLeader' | 'idleTicks' | 'tick'>;
  readonly #latencies: LatencyRecorder;
  #lastTickMs: number;
  #activeMs: number;
  #alertMs: number;
  #polledMs: number;
  #readMs = -Infinity;
  /** The time of the planned poll, or 0 while it runs. */
  #dueMs = 0;
  #isIdle = false;
  /** The ticks that remain of the current planned sleep. */
  #idleTicks = 0;
  #wake: () => void = () => undefined;

  constructor(
    tickMs: number,
    raft: Pick<RawNode, 'isLeader' | 'idleTicks' | 'tick'>,
    latencies: LatencyRecorder,
    nowMs: number,
  ) {
    this.#tickMs = tickMs;
    this.#raft = raft;
    this.#latencies = latencies;
    this.#lastTickMs = nowMs;
    this.#activeMs = nowMs;
    this.#alertMs = nowMs;
    this.#polledMs = nowMs;
  }

  get isIdle(): boolean {
    return this.#isIdle;
  }

  /** Call this at the start of each poll. Returns how late it is. */
  polled(nowMs: number): number {
    const lateMs = Math.max(0, nowMs - this.#dueMs);
    if (!this.#isIdle && lateMs >= LATE_MS) this.#alertMs = nowMs;
    this.#latencies.polled(nowMs);
    this.#polledMs = nowMs;
    this.#dueMs = 0;
    return lateMs;
  }

  /**
   * Delivers the ticks that are due, but at most one or as many as the planned sleep, so that a
   * local stall is not mistaken for unresponsive peers. Returns the length of such a stall, or 0.
   */
  advance(nowMs: number): number {
    const ticksMax = Math.max(1, this.#idleTicks);
    let ticks = 0;
    // Use the same expression as `nextMs`. With different rounding, a due tick might never be
    // delivered.
    for (; ticks < ticksMax && nowMs >= this.#lastTickMs + this.#tickMs; ticks++) {
      this.#lastTickMs += this.#tickMs;
    }
    this.#idleTicks -= ticks;
    const stalledMs = Math.max(0, nowMs - this.#lastTickMs - this.#tickMs);
    if (stalledMs > 0) this.#lastTickMs = nowMs;
    if (ticks > 0) this.#raft.tick(ticks);
    return stalledMs;
  }

  /** Records activity, and wakes the member if it is idle. */
  markActive(nowMs: number): void {
    this.#activeMs = nowMs;
    if (!this.#isIdle) return;
    this.#isIdle = false;
    this.#wake();
  }

  /**
   * Call this after a read was queued. An isolated one, such as a lease's keepalive, only makes an idle
   * member tick until the read ends. Otherwise a single lease would keep the cluster active.
   */
  markRead(nowMs: number): void {
    const isIsolated = this.#isIdle && nowMs - this.#readMs >= QUIET_MS;
    this.#readMs = nowMs;
    if (isIsolated) this.#wake();
    else this.markActive(nowMs);
  }

  /** Like `markActive`, for an event whose consequences must not wait for the next tick. */
  markAlert(nowMs: number): void {
    this.#alertMs = nowMs;
    this.pollBy(nowMs, nowMs);
  }

  /** Advances the planned poll if necessary. The next call of `nextMs` must receive `dueMs` too. */
  pollBy(dueMs: number, nowMs: number): void {
    if (this.#isIdle) return this.markActive(nowMs);
    this.#activeMs = nowMs;
    if (Math.max(dueMs, nowMs) + POLL_MS < this.#dueMs) this.#wake();
  }

  /**
   * Call this before passing messages to Raft. A sleeping follower first receives the ticks that
   * preceded them. A leader does not, or responses would shift the timing of its heartbeats.
   */
  beforeMessages(messages: readonly RaftMessage[], nowMs: number): void {
    if (this.#idleTicks > 1 && !this.#raft.isLeader) this.advance(nowMs);
    if (!messages.every(isBackground)) this.markActive(nowMs);
  }

  /**
   * Returns the time of the next poll. `isWaiting`: requests or timers are pending. `deadlineMs` is the
   * earliest deadline of an active member. `wake` is called if the poll becomes due earlier.
   */
  nextMs(nowMs: number, isWaiting: boolean, wake: () => void, deadlineMs = Infinity): number {
    this.#wake = wake;
    this.#isIdle = nowMs - this.#activeMs >= QUIET_MS;
    const idleTicks = this.#isIdle && !isWaiting ? this.#raft.idleTicks : 1;
    // Ticks that elapsed before a sleep was interrupted are still due, and are not a stall.
    const slept = Math.min(this.#idleTicks, Math.floor((nowMs - this.#lastTickMs) / this.#tickMs));
    this.#idleTicks = Math.max(Math.ceil(idleTicks), slept);
    const tickMs = Math.max(nowMs, this.#lastTickMs + this.#tickMs);
    if (this.#isIdle) {
      this.#dueMs = idleTicks > 1 ? Math.max(tickMs, nowMs + idleTicks * this.#tickMs) : tickMs;
    } else if (nowMs - this.#alertMs < QUIET_MS) this.#dueMs = nowMs + POLL_MS;
    else {
      const dueMs = Math.min(tickMs, deadlineMs, this.#polledMs + ACTIVE_POLL_MS);
      this.#dueMs = Math.max(dueMs, this.#polledMs + POLL_MS, nowMs);
    }
    // The poll that has just ended may have been a stall itself.
    this.#latencies.polled(nowMs);
    this.#latencies.sleeping(this.#dueMs - POLL_MS);
    return this.#dueMs;
  }
}

/** An idle cluster exchanges these messages too, so they are no sign of activity. */
function isBackground({ type }: RaftMessage): boolean {
  return (
    type === MessageType.HEARTBEAT ||
    type === MessageType.HEARTBEAT_RESPONSE ||
    type === MessageType.NOTICE ||
    type === MessageType.WATERMARK_REQUEST ||
    type === MessageType.WATERMARK_RESPONSE
  );
}
