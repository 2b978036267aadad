/** The source of time for pure packages. */
export interface Clock {
  /** Milliseconds since an arbitrary origin. Never decreases. */
  monotonicMs(): number;
  /** Unix time in milliseconds, for display and IDs only. */
  wallMs(): number;
}

/** Lets a long computation yield to other work. */
export interface Scheduler {
  /** Runs `task` in a later event-loop iteration, after pending input has been read. */
  yieldTo(task: () => void): void;
}
