import {
  type DiskFailure,
  type Engine,
  type EngineRow,
  type EngineSnapshot,
  assertDefined,
  crc32c,
} from '@conclave/base';
import type { SnapshotMeta } from '@conclave/wire';
import { PROGRESS_KEY } from './progress-row.js';
import { SCAN_ROWS_FIRST, keyBehind, nextScanRows, sizeOfRow, writeRow } from './row-stream.js';
import type { ReadHead } from './types.js';

export interface Expected {
  readonly rows: number;
  readonly bytes: number;
  readonly crc: number;
  readonly meta: SnapshotMeta;
  readonly feature: number;
}

/** Aimed at in one step: about a millisecond. */
const STEP_BYTES = 128 * 1024;

/**
 * Reads a received state back from its engine, in small steps, and compares it with what the sender said it
 * is: number of rows, bytes and checksum of the whole stream, and the head as its own rows tell it.
 *
 * What was flushed can be read while more comes, since rows come in the order of their keys. So the work is
 * spread over the time that the state takes to arrive.
 *
 * Invariants: one step at a time; the sums are those of all rows before `#from`.
 */
export class ReadBack {
  readonly #engine: Engine;
  /** Of flushed rows; null: all of them were read. */
  #snapshot: EngineSnapshot | null = null;
  #from: Uint8Array = new Uint8Array(0);
  #limit = SCAN_ROWS_FIRST;
  #rows = 0;
  #bytes = 0;
  #crc = 0;

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  /** Of the rows that were read. */
  get bytes(): number {
    return this.#bytes;
  }

  /** There may be flushed rows that were not read. */
  get isBehind(): boolean {
    return this.#snapshot !== null;
  }

  /** All that the engine holds now was flushed. */
  flushed(): void {
    this.close();
    this.#snapshot = this.#engine.snapshot();
  }

  /** The next rows, while it is behind. */
  step(done: (failure: DiskFailure | null) => void): void {
    const limit = this.#limit;
    const snapshot = assertDefined(this.#snapshot, 'there is something to read back');
    snapshot.scan(this.#from, null, limit, (failure, rows) => {
      if (failure === null) {
        this.#count(rows.filter((row) => row.key[0] !== PROGRESS_KEY[0]));
        const last = rows[rows.length - 1];
        if (last !== undefined) this.#from = keyBehind(last);
        if (rows.length < limit) this.close();
        this.#limit = nextScanRows(rows, limit, STEP_BYTES);
      }
      done(failure);
    });
  }

  /** `done` gets null, or what is wrong with the state: to be asked once nothing is left to read. */
  compare(expected: Expected, readHead: ReadHead, done: (fault: string | null) => void): void {
    const { rows, bytes, crc } = expected;
    if (this.#rows !== rows || this.#bytes !== bytes || this.#crc !== crc) {
      return done('the stored snapshot does not match the one that was sent');
    }
    readHead(this.#engine, (fault, head) => {
      if (fault !== null || head === null) return done(fault ?? 'the snapshot has no metadata');
      done(sameHead(head, expected) ? null : 'the snapshot does not match its announced metadata');
    });
  }

  /** Lets go of the engine; not while a step is under way. */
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

function sameHead(
  head: SnapshotMeta & { readonly feature: number },
  expected: Pick<Expected, 'meta' | 'feature'>,
): boolean {
  return head.feature === expected.feature && sameMeta(head, expected.meta);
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
