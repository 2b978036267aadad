import {
  type DiskDone,
  type DiskFailure,
  type Engine,
  type EngineRow,
  encodeUtf8,
} from '@conclave/base';
import {
  ByteReader,
  ByteWriter,
  DecodeError,
  putSnapshotMeta,
  readSnapshotMeta,
  type SnapshotMeta,
} from '@conclave/wire';
import type { ReceivedState, RowSource } from '../types.js';
import type { StreamPosition } from '../rows/row-stream.js';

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

/**
 * The key of the row that records the progress of an incoming snapshot. That row is written in the
 * same batch as the rows that it counts, so it is exact after a crash. It is deleted in the last
 * step, so a state that has it is incomplete.
 *
 * No package uses the key prefix 0.
 */
export const PROGRESS_KEY: Uint8Array = encodeUtf8('\0snapshot-progress');

const PROGRESS_FORMAT = 1;
const KEY_BYTES_MAX = 64 * 1024 * 1024;

export interface ReceiveProgress {
  readonly snapshotId: bigint;
  readonly clusterId: bigint;
  readonly feature: number;
  readonly meta: SnapshotMeta;
  /** The next chunk to receive. All earlier chunks are in the state. */
  readonly next: number;
  readonly position: StreamPosition;
}

export function progressRow(progress: ReceiveProgress): EngineRow {
  const { meta, position } = progress;
  const w = new ByteWriter(128 + (position.lastKey?.length ?? 0));
  w.u8(PROGRESS_FORMAT);
  w.u64(progress.snapshotId);
  w.u64(progress.clusterId);
  w.number(progress.feature);
  putSnapshotMeta(meta, w);
  w.number(progress.next);
  w.number(position.rows);
  w.number(position.bytes);
  w.u32(position.crc);
  w.bool(position.lastKey !== null);
  w.bytes(position.lastKey ?? new Uint8Array(0));
  return { key: PROGRESS_KEY, value: w.finish() };
}

/** Returns null if the row is missing or cannot be decoded, in which case the state is unusable. */
export function decodeProgress(bytes: Uint8Array | null): ReceiveProgress | null {
  if (bytes === null) return null;
  try {
    const r = new ByteReader(bytes, 'snapshot progress');
    r.format(PROGRESS_FORMAT);
    const snapshotId = r.u64();
    const clusterId = r.u64();
    const feature = r.number();
    const meta = readSnapshotMeta(r);
    const next = r.number();
    const rows = r.number();
    const size = r.number();
    const crc = r.u32();
    const hasKey = r.bool();
    const key = r.view(KEY_BYTES_MAX);
    r.finish();
    const position = { rows, bytes: size, crc, lastKey: hasKey ? key.slice() : null };
    return { snapshotId, clusterId, feature, meta, next, position };
  } catch (error) {
    if (error instanceof DecodeError) return null;
    throw error;
  }
}
