import type { Engine, EngineReader, EngineSnapshot } from '@conclave/base';
import type {
  SnapshotAckFrame,
  SnapshotBeginFrame,
  SnapshotChunkFrame,
  SnapshotEndFrame,
  SnapshotMeta,
} from '@conclave/wire';

/** The interfaces that both ends of a snapshot transfer depend on. */

/** The contents of a snapshot's chunks. A receiver rejects any other format. */
export const SnapshotFormat = {
  /** The rows of the state, if no checkpoint can be created. */
  ROWS: 1,
  /** The files of a checkpoint (`transfer/file-rows.ts`). */
  FILES: 2,
} as const;
export type SnapshotFormat = (typeof SnapshotFormat)[keyof typeof SnapshotFormat];

/** The start of the text with which a receiver rejects damaged files. It is part of the protocol. */
export const DAMAGED_SNAPSHOT = 'the snapshot is damaged';

/** Immutable rows, which must be released. */
export type RowSource = Pick<EngineSnapshot, 'scan' | 'release'>;

/** The metadata that a state's own rows record. */
export interface SnapshotHeader extends SnapshotMeta {
  /** The cluster's feature number. */
  readonly feature: number;
}

/** Reads the header from a state's rows, or passes an error message. */
export type ReadSnapshotHeader = (
  reader: EngineReader,
  done: (failure: string | null, head: SnapshotHeader | null) => void,
) => void;

/** The sending end of one connection. Implemented by `peer-links`. */
export interface OutgoingStream {
  /**
   * Sends a frame, copying its data. If it returns false, wait for `drained` before sending more.
   */
  send(frame: SnapshotBeginFrame | SnapshotChunkFrame | SnapshotEndFrame): boolean;
  close(reason: string): void;
}

export interface OutgoingEvents {
  opened(): void;
  ack(frame: SnapshotAckFrame): void;
  drained(): void;
  /** The last event. Called exactly once, even if the connection was never established. */
  closed(reason: string): void;
}

/** The receiving end of one connection. Implemented by `peer-links`. */
export interface IncomingStream {
  ack(frame: SnapshotAckFrame): void;
  close(reason: string): void;
}

export interface IncomingEvents {
  begin(frame: SnapshotBeginFrame): void;
  /** `data` is not referenced after the chunk has been written. */
  chunk(frame: SnapshotChunkFrame): void;
  end(frame: SnapshotEndFrame): void;
  closed(reason: string): void;
}

/**
 * Called after each chunk of a snapshot or backup. It calls `resume`, possibly synchronously, when
 * the next chunk may be produced. Delaying it gives client requests priority.
 */
export type Throttle = (bytes: number, resume: () => void) => void;

export const NO_THROTTLE: Throttle = (_bytes, resume) => resume();

/** An engine in its own directory, for a snapshot that is being or has been received. */
export interface ReceivedState {
  readonly stateNumber: number;
  readonly engine: Engine;
}
