import type { Engine } from './engine.js';
import type { DiskDone, DiskFailure } from './log-disk.js';

/** The content of `member/current`, which selects a state and its log atomically. */
export interface CurrentState {
  /** The `n` of `state-<n>`. */
  readonly stateNumber: number;
  /** The number of the log's first segment. */
  readonly firstSegment: number;
}

/**
 * A member's state directories. To install a snapshot, fill `state-<n+1>`, restart the log and call
 * `switchTo`, which is the commit point. The next start removes other states, except one that may
 * have been partially received.
 */
export interface DataDirectory {
  readonly current: CurrentState;
  /**
   * The highest state above the current one that existed at start-up, or null. The previous process
   * was receiving it, and the owner must resume or remove it.
   */
  readonly halfReceived: number | null;
  /** Opens `state-<n>`, creating it if necessary. The caller must close the engine. */
  openState(
    stateNumber: number,
    done: (failure: DiskFailure | null, engine: Engine | null) => void,
  ): void;
  /** The switch is durable when `done` receives null. */
  switchTo(current: CurrentState, done: DiskDone): void;
  /** Removes a closed state other than the current one. */
  removeState(stateNumber: number, done: DiskDone): void;
}
