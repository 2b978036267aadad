/**
 * Periodic timers that do not mistake a local stall for a silent peer.
 *
 * Node runs timers before it reads sockets, so after a stall a plain timer would see peers as
 * silent while their bytes are unread. The task therefore runs from `setImmediate`, after sockets
 * were read, and receives the length of the stall.
 */
import type { Clock } from '@conclave/base';

export interface Beat {
  stop(): void;
}

/** `pausedMs` is the lateness of this run in excess of one period. */
export type BeatTask = (nowMs: number, pausedMs: number) => void;

/** Runs `beat` every `periodMs`. Does not keep the process alive. */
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
 * Periodic tasks that run on the process's existing wake-ups, because a wake-up costs more than the
 * task. Tasks with the same period run in the same event-loop iteration.
 */
export class SharedBeats {
  readonly #beats = new Set<SharedBeat>();

  /** Has the same contract as `startBeat`. */
  readonly start = (clock: Clock, periodMs: number, beat: BeatTask): Beat => {
    const nowMs = clock.monotonicMs();
    const shared = { periodMs, beat, lastMs: nowMs, dueMs: nextOf(periodMs, nowMs) };
    this.#beats.add(shared);
    return { stop: () => void this.#beats.delete(shared) };
  };

  /** Runs the tasks that are due. Must be called after sockets were read. */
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
