import { assertDefined, crc32c, type DiskFailure, type EngineRow } from '@conclave/base';
import type { SnapshotEndFrame, SnapshotMeta } from '@conclave/wire';
import {
  keyAfter,
  nextScanRows,
  SCAN_ROWS_FIRST,
  sizeOfRow,
  writeRow,
} from '../rows/row-stream.js';
import type { RowSource } from '../types.js';
import type { Destination } from './destination.js';
import { PROGRESS_KEY } from './progress-row.js';

/** The target size of one step, which takes about a millisecond. */
const STEP_BYTES = 128 * 1024;

/**
 * Reads a received state back from its destination in small steps, and compares it with what the
 * sender declared: the row count, size and checksum of the stream.
 *
 * Rows arrive in key order, so flushed rows can be verified while more arrive. This spreads the
 * work over the transfer.
 *
 * Invariants: one step runs at a time. The totals cover exactly the rows before `#from`.
 */
export class ReadBackVerifier {
  readonly #destination: Destination;
  /** A snapshot of the flushed rows, or null if all of them were read. */
  #snapshot: RowSource | null = null;
  #from: Uint8Array = new Uint8Array(0);
  #limit = SCAN_ROWS_FIRST;
  #rows = 0;
  #bytes = 0;
  #crc = 0;

  constructor(destination: Destination) {
    this.#destination = destination;
  }

  /** The size of the rows read so far. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Whether there may be flushed rows that were not read yet. */
  get isBehind(): boolean {
    return this.#snapshot !== null;
  }

  /** Call this when everything written has been flushed. */
  flushed(): void {
    this.close();
    this.#snapshot = this.#destination.snapshot();
  }

  /** Reads the next rows. Requires `isBehind`. */
  step(done: (failure: DiskFailure | null) => void): void {
    const limit = this.#limit;
    const snapshot = assertDefined(this.#snapshot, 'there are flushed rows to verify');
    snapshot.scan(this.#from, null, limit, (failure, rows) => {
      if (failure === null) {
        this.#count(rows.filter((row) => row.key[0] !== PROGRESS_KEY[0]));
        const last = rows[rows.length - 1];
        if (last !== undefined) this.#from = keyAfter(last);
        if (rows.length < limit) this.close();
        this.#limit = nextScanRows(rows, limit, STEP_BYTES);
      }
      done(failure);
    });
  }

  /** Call this once all rows were read. */
  matches({ rows, bytes, crc }: SnapshotEndFrame): boolean {
    return this.#rows === rows && this.#bytes === bytes && this.#crc === crc;
  }

  /** Releases the snapshot. No step may be in flight. */
  close(): void {
    this.#snapshot?.release();
    this.#snapshot = null;
  }

  #count(rows: readonly EngineRow[]): void {
    let size = 0;
    for (const row of rows) size += sizeOfRow(row);
    const encoded = new Uint8Array(size);
    let end = 0;
    for (const row of rows) end = writeRow(row, encoded, end);
    this.#rows += rows.length;
    this.#bytes += size;
    this.#crc = crc32c(encoded, this.#crc);
  }
}

export function sameMeta(a: SnapshotMeta, b: SnapshotMeta): boolean {
  return (
    a.index === b.index &&
    a.term === b.term &&
    sameIds(a.confState.voters, b.confState.voters) &&
    sameIds(a.confState.learners, b.confState.learners) &&
    sameIds(a.confState.votersOutgoing, b.confState.votersOutgoing) &&
    sameIds(a.confState.learnersNext, b.confState.learnersNext) &&
    a.confState.autoLeave === b.confState.autoLeave
  );
}

function sameIds(a: readonly bigint[], b: readonly bigint[]): boolean {
  return a.length === b.length && a.every((id, i) => id === b[i]);
}
