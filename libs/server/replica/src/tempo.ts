/**
 * How time passes for a member: every 10 ms while it has something to do, and as seldom as Raft allows
 * once nothing was written, read or put off for a second. A member at rest costs what its wake-ups cost.
 */
import type { RawNode } from '@conclave/raft';
import { MessageType, type RaftMessage } from '@conclave/wire';
import type { Timeline } from './timeline.js';

const BEAT_MS = 10;
const QUIET_MS = 1_000;

export class Tempo {
  readonly #tickMs: number;
  readonly #raft: Pick<RawNode, 'isLeader' | 'restTicks' | 'tick'>;
  readonly #timeline: Timeline;
  #lastTickMs: number;
  #stirredMs: number;
  #atRest = false;
  /** What is left of the ticks that were to be slept over. */
  #restTicks = 0;
  #stirred: () => void = () => undefined;

  constructor(
    tickMs: number,
    raft: Pick<RawNode, 'isLeader' | 'restTicks' | 'tick'>,
    timeline: Timeline,
    nowMs: number,
  ) {
    this.#tickMs = tickMs;
    this.#raft = raft;
    this.#timeline = timeline;
    this.#lastTickMs = nowMs;
    this.#stirredMs = nowMs;
  }

  /**
   * Time has passed: gives Raft the ticks that are due, but no more than one, or than were to be slept over,
   * for a stall of ours is no silence of the others. Answers how long that stall was; 0: none.
   */
  pass(nowMs: number): number {
    const ticksMax = Math.max(1, this.#restTicks);
    let ticks = 0;
    // In the words of `nextMs`: rounded otherwise, a tick could be due and not come, for ever.
    for (; ticks < ticksMax && nowMs >= this.#lastTickMs + this.#tickMs; ticks++) {
      this.#lastTickMs += this.#tickMs;
    }
    this.#restTicks -= ticks;
    const stalledMs = Math.max(0, nowMs - this.#lastTickMs - this.#tickMs);
    if (stalledMs > 0) this.#lastTickMs = nowMs;
    if (ticks > 0) this.#raft.tick(ticks);
    return stalledMs;
  }

  /** Something began that time matters to. */
  stir(nowMs: number): void {
    this.#stirredMs = nowMs;
    if (!this.#atRest) return;
    this.#atRest = false;
    this.#stirred();
  }

  /**
   * Messages of another member came, and are given to Raft next. What a follower slept over was before
   * them; a leader's time is not moved by answers, or its heartbeats would follow them.
   */
  heard(messages: readonly RaftMessage[], nowMs: number): void {
    if (this.#restTicks > 1 && !this.#raft.isLeader) this.pass(nowMs);
    if (!messages.every(isSignOfLife)) this.stir(nowMs);
  }

  /**
   * When time must pass next, with somebody `waiting` for it or not; `stirred` is called if a member at rest
   * gets something to do before.
   */
  nextMs(nowMs: number, isWaiting: boolean, stirred: () => void): number {
    this.#stirred = stirred;
    this.#atRest = nowMs - this.#stirredMs >= QUIET_MS;
    const restTicks = this.#atRest && !isWaiting ? this.#raft.restTicks : 1;
    // Ticks that passed before a rest was cut short are still due; they are not a stall.
    const slept = Math.min(this.#restTicks, Math.floor((nowMs - this.#lastTickMs) / this.#tickMs));
    this.#restTicks = Math.max(Math.ceil(restTicks), slept);
    if (!this.#atRest) return nowMs + BEAT_MS;
    const tickMs = Math.max(nowMs, this.#lastTickMs + this.#tickMs);
    const dueMs = restTicks > 1 ? Math.max(tickMs, nowMs + restTicks * this.#tickMs) : tickMs;
    this.#timeline.rest(dueMs);
    return dueMs;
  }
}

function isSignOfLife({ type }: RaftMessage): boolean {
  return type === MessageType.HEARTBEAT || type === MessageType.HEARTBEAT_RESPONSE;
}
