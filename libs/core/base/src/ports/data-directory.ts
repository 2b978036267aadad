import type { Engine, EngineReader } from './engine.js';
import type { DiskDone, DiskFailure } from './log-disk.js';

/** The content of `member/current`, which selects a state and its log atomically. */
export interface CurrentState {
  /** The `n` of `state-<n>`. */
  readonly stateNumber: number;
  /** The number of the log's first segment. */
  readonly firstSegment: number;
}

export interface StateFile {
  readonly name: string;
  readonly bytes: number;
}

export interface FileRange {
  readonly name: string;
  readonly offset: number;
  readonly length: number;
}

export interface FileWrite {
  readonly name: string;
  readonly offset: number;
  readonly data: Uint8Array;
}

export interface FileReader {
  /** Returns the bytes of each range, and fails if a file is too short. Calls must not overlap. */
  read(
    ranges: readonly FileRange[],
    done: (failure: DiskFailure | null, values: readonly Uint8Array[]) => void,
  ): void;
}

/** An immutable copy of a state's files. It does not survive a restart. */
export interface Checkpoint extends FileReader {
  /** Sorted by name. */
  readonly files: readonly StateFile[];
  /** Deletes the checkpoint in the background. No read may be in flight. */
  release(): void;
}

/**
 * The files of a state that is being received. They are kept apart from the states, so they cannot
 * be opened before `publish`. One operation is in flight at a time.
 */
export interface IncomingFiles extends FileReader {
  /** The record that a previous process saved last, or null. */
  readonly progress: Uint8Array | null;
  /** Creates files as necessary. The caller has validated the names. */
  write(writes: readonly FileWrite[], done: DiskDone): void;
  /** Makes all completed writes durable. */
  sync(done: DiskDone): void;
  /** Replaces the progress record atomically and durably. */
  saveProgress(record: Uint8Array, done: DiskDone): void;
  /**
   * Closes the files, which must be complete and synced, turns them into `state-<n>` and opens it.
   * Fails with `corrupt` if they are damaged. The caller must close the engine.
   */
  publish(done: (failure: DiskFailure | null, engine: Engine | null) => void): void;
  close(done: DiskDone): void;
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
  /** Whether `halfReceived` consists of files that were not published. */
  readonly isHalfReceivedAsFiles: boolean;
  /** Opens `state-<n>`, and creates it unless it is the current one. The caller must close the engine. */
  openState(
    stateNumber: number,
    done: (failure: DiskFailure | null, engine: Engine | null) => void,
  ): void;
  /** Opens the incoming files of `state-<n>`, creating their directory if necessary. */
  openIncoming(
    stateNumber: number,
    done: (failure: DiskFailure | null, files: IncomingFiles | null) => void,
  ): void;
  /**
   * Creates a checkpoint with at least the completed batches of `engine`, which must stay open
   * until `done`. Before that, `inspect` may read the checkpoint's rows.
   */
  checkpoint(
    engine: Engine,
    inspect: (reader: EngineReader, done: () => void) => void,
    done: (failure: DiskFailure | null, checkpoint: Checkpoint | null) => void,
  ): void;
  /** The switch is durable when `done` receives null. */
  switchTo(current: CurrentState, done: DiskDone): void;
  /** Removes a closed state other than the current one, or its incoming files. */
  removeState(stateNumber: number, done: DiskDone): void;
}
