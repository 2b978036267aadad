import type { DiskDone, DiskFailure, Engine, EngineRow } from '@conclave/base';
import type { ReceivedState, RowSource } from '../types.js';
import { PROGRESS_KEY } from './progress-row.js';

/** Stores the rows of one incoming snapshot, and its progress row. Operations must not overlap. */
export interface Destination {
  readonly stateNumber: number;
  /** Passes the progress row that a previous process flushed, or null if none can be read. */
  readProgress(done: (row: Uint8Array | null) => void): void;
  write(rows: readonly EngineRow[], done: DiskDone): void;
  /** Makes the completed writes durable. */
  flush(done: DiskDone): void;
  /** Returns the rows written so far, as they are stored. May be null if there are none. */
  snapshot(): RowSource | null;
  /** Turns the flushed rows into a complete, durable state, and passes its engine. */
  seal(done: (failure: DiskFailure | null, engine: Engine | null) => void): void;
  /** Also closes the engine that `seal` passed. */
  close(done: DiskDone): void;
}

/** Stores a snapshot in the rows format in an engine. */
export function engineDestination({ stateNumber, engine }: ReceivedState): Destination {
  return {
    stateNumber,
    readProgress: (done) => engine.get([PROGRESS_KEY], (_failure, [row]) => done(row ?? null)),
    write: (rows, done) =>
      engine.write(
        rows.map(({ key, value }) => ({ type: 'put', key, value })),
        done,
      ),
    flush: (done) => engine.flush(done),
    snapshot: () => engine.snapshot(),
    seal: (done) =>
      engine.write([{ type: 'delete', key: PROGRESS_KEY }], (failure) => {
        if (failure !== null) done(failure, null);
        else engine.flush((unflushed) => done(unflushed, unflushed === null ? engine : null));
      }),
    close: (done) => engine.close(done),
  };
}
