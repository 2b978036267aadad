/**
 * A periodic timer that does not mistake our own pause for silence of others.
 *
 * Node runs timers before it reads sockets: after a stall (a stopped process, a long collection) a
 * timer would find every peer silent whose bytes lie in the socket buffer. So the timer only sets a
 * flag; the beat is delivered from `setImmediate`, after sockets were read, and says how much longer
 * than one period our own loop stood still.
 */
import type { Clock } from '@conclave/base';

export interface Beat {
  stop(): void;
}

/** `pausedMs`: how much longer than one period our own loop stood still. */
export type BeatTask = (nowMs: number, pausedMs: number) => void;

/** Calls `beat(nowMs, pausedMs)` every `periodMs`. Does not keep the process alive. */
export function startBeat(clock: Clock, periodMs: number, beat: BeatTask): Beat {
  let last = clock.monotonicMs();
  let pending = false;
  let stopped = false;
  const timer = setInterval(() => {
    if (pending) return;
    pending = true;
    setImmediate(() => {
      pending = false;
      if (stopped) return;
      const now = clock.monotonicMs();
      const paused = Math.max(0, now - last - 2 * periodMs);
      last = now;
      beat(now, paused);
    });
  }, periodMs);
  timer.unref();
  return {
    stop() {
      stopped = true;
      clearInterval(timer);
    },
  };
}

/**
 * Beats without timers of their own, for a process that wakes up often enough for something else: each
 * wake-up costs more than what is done in it. All of one period come in the same turn.
 */
export class SharedBeats {
  readonly #beats = new Set<SharedBeat>();

  /** As `startBeat`. */
  readonly start = (clock: Clock, periodMs: number, beat: BeatTask): Beat => {
    const nowMs = clock.monotonicMs();
    const shared = { periodMs, beat, lastMs: nowMs, dueMs: nextOf(periodMs, nowMs) };
    this.#beats.add(shared);
    return { stop: () => void this.#beats.delete(shared) };
  };

  /** The process is awake; to be called after sockets were read. */
  pass(nowMs: number): void {
    for (const shared of this.#beats) {
      const { periodMs, lastMs, dueMs } = shared;
      if (nowMs < dueMs) continue;
      shared.lastMs = nowMs;
      shared.dueMs = nextOf(periodMs, nowMs);
      shared.beat(nowMs, Math.max(0, nowMs - lastMs - 2 * periodMs));
    }
  }
}

interface SharedBeat {
  readonly periodMs: number;
  readonly beat: BeatTask;
  lastMs: number;
  dueMs: number;
}

const nextOf = (periodMs: number, nowMs: number): number =>
  (Math.floor(nowMs / periodMs) + 1) * periodMs;
