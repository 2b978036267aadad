/**
 * Schedules a member's polls and Raft ticks. An active member polls every 10 ms. After one second
 * without activity it polls as rarely as Raft allows, because wake-ups dominate an idle member's
 * CPU use.
 */
import type { RawNode } from '@conclave/raft';
import { MessageType, type RaftMessage } from '@conclave/wire';
import type { LatencyTimeline } from '../telemetry/timeline.js';

export const POLL_MS = 10;
const QUIET_MS = 1_000;

export class PollScheduler {
  readonly #tickMs: number;
  readonly #raft: Pick<RawNode, 'isLeader' | 'idleTicks' | 'tick'>;
  readonly #timeline: LatencyTimeline;
  #lastTickMs: number;
  #activeMs: number;
  #isIdle = false;
  /** The ticks that remain of the current planned sleep. */
  #idleTicks = 0;
  #wake: () => void = () => undefined;

  constructor(
    tickMs: number,
    raft: Pick<RawNode, 'isLeader' | 'idleTicks' | 'tick'>,
    timeline: LatencyTimeline,
    nowMs: number,
  ) {
    this.#tickMs = tickMs;
    this.#raft = raft;
    this.#timeline = timeline;
    this.#lastTickMs = nowMs;
    this.#activeMs = nowMs;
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
   * Call this before passing messages to Raft. A sleeping follower first receives the ticks that
   * preceded them. A leader does not, or responses would shift the timing of its heartbeats.
   */
  beforeMessages(messages: readonly RaftMessage[], nowMs: number): void {
    if (this.#idleTicks > 1 && !this.#raft.isLeader) this.advance(nowMs);
    if (!messages.every(isHeartbeat)) this.markActive(nowMs);
  }

  /**
   * Returns the time of the next poll. `isWaiting`: requests or timers are pending. `wake` is
   * called if an idle member becomes active before then.
   */
  nextMs(nowMs: number, isWaiting: boolean, wake: () => void): number {
    this.#wake = wake;
    this.#isIdle = nowMs - this.#activeMs >= QUIET_MS;
    const idleTicks = this.#isIdle && !isWaiting ? this.#raft.idleTicks : 1;
    // Ticks that elapsed before a sleep was interrupted are still due, and are not a stall.
    const slept = Math.min(this.#idleTicks, Math.floor((nowMs - this.#lastTickMs) / this.#tickMs));
    this.#idleTicks = Math.max(Math.ceil(idleTicks), slept);
    if (!this.#isIdle) return nowMs + POLL_MS;
    const tickMs = Math.max(nowMs, this.#lastTickMs + this.#tickMs);
    const dueMs = idleTicks > 1 ? Math.max(tickMs, nowMs + idleTicks * this.#tickMs) : tickMs;
    this.#timeline.sleeping(dueMs);
    return dueMs;
  }
}

function isHeartbeat({ type }: RaftMessage): boolean {
  return type === MessageType.HEARTBEAT || type === MessageType.HEARTBEAT_RESPONSE;
}
