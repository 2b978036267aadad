/** The source of time for pure packages. */
export interface Clock {
  /** Milliseconds since an arbitrary origin. Never decreases. */
  monotonicMs(): number;
  /** Unix time in milliseconds, for display and IDs only. */
  wallMs(): number;
  /** The CPU time that this process has used. In virtual time, work takes none. */
  cpuMs?(): number;
  /** The total time for which the event loop has waited for input. In virtual time, it always waits. */
  idleMs?(): number;
}

/** Lets a long computation yield to other work. */
export interface Scheduler {
  /** Runs `task` in a later event-loop iteration, after pending input has been read. */
  yieldTo(task: () => void): void;
  /** Implements `yieldToBackground`. A scheduler with a virtual clock does not need it. */
  background?(slice: () => void): void;
}

/**
 * Runs the next slice of a long job, such as a large read. Slices run in order and share one time
 * budget per event-loop iteration, so a slice may wait for many iterations. Use `yieldTo` for work
 * that a write or a Raft message waits for.
 */
export function yieldToBackground(scheduler: Scheduler, slice: () => void): void {
  if (scheduler.background === undefined) scheduler.yieldTo(slice);
  else scheduler.background(slice);
}
