import {
  assert,
  assertLe,
  crc32c,
  type DiskFailure,
  type EngineRow,
  joinCrc32c,
} from '@conclave/base';
import {
  RowScan,
  STREAM_START,
  type StreamPosition,
  encodeRows,
  sizeOfRow,
  writeRow,
} from '../rows/row-stream.js';
import type { RowSource } from '../types.js';

/**
 * Splits the rows of a snapshot into chunks, on demand and deterministically. A chunk holds
 * as many whole rows as fit, and a larger row starts a new chunk and spans several. Chunk n is
 * therefore always the same, so a stream can resume at any chunk.
 *
 * Invariant: `#position` is the stream position before the chunk being built.
 */
export interface Chunk {
  readonly number: number;
  readonly data: Uint8Array;
  /** CRC-32C of `data`. */
  readonly crc: number;
  /** The rows that end in this chunk. */
  readonly rows: readonly EngineRow[];
}

/** The start of a chunk, from which it can be rebuilt. */
export interface ChunkMark {
  readonly number: number;
  /** The key of its first row. */
  readonly key: Uint8Array;
  readonly position: StreamPosition;
}

/** Enough for stores of several gigabytes. */
const MARKS_MAX = 1_024;

const FIRST_KEY = new Uint8Array([0]);

/**
 * Records the start of every `#stride`-th chunk, so that a resumed stream need not start from zero.
 */
export class ChunkMarks {
  #marks: ChunkMark[] = [{ number: 0, key: FIRST_KEY, position: STREAM_START }];
  #stride = 1;

  add(mark: ChunkMark): void {
    const last = this.#marks[this.#marks.length - 1] as ChunkMark;
    if (mark.number < last.number + this.#stride) return;
    this.#marks.push(mark);
    if (this.#marks.length <= MARKS_MAX) return;
    this.#stride *= 2;
    this.#marks = this.#marks.filter((_, i) => i % 2 === 0);
  }

  /** Returns the last mark at or before chunk `number`. */
  before(number: number): ChunkMark {
    return this.#marks.findLast((mark) => mark.number <= number) as ChunkMark;
  }
}

export class ChunkSource {
  readonly #scan: RowScan;
  readonly #marks: ChunkMarks;
  readonly #chunkBytes: number;
  #number: number;
  #position: StreamPosition;
  #chunk: Uint8Array | null = null;
  #filled = 0;
  #chunkRows: EngineRow[] = [];
  #chunkKey: Uint8Array | null = null;
  /** The oversized row that is being sent, and the offset within it. */
  #large: { readonly row: EngineRow; readonly bytes: Uint8Array } | null = null;
  #largeAt = 0;

  /** `onRows` is called when rows arrive after `next` returned `wait`. */
  constructor(
    snapshot: RowSource,
    marks: ChunkMarks,
    from: ChunkMark,
    chunkBytes: number,
    onRows: (failure: DiskFailure | null) => void,
  ) {
    assertLe(1, chunkBytes, 'chunkBytes is positive');
    this.#scan = new RowScan(snapshot, from.key, null, chunkBytes, onRows);
    this.#marks = marks;
    this.#chunkBytes = chunkBytes;
    this.#number = from.number;
    this.#position = from.position;
  }

  /** The number of the next chunk. At the end, this is the number of chunks. */
  get number(): number {
    return this.#number;
  }

  /** The stream position after the chunks that `next` has returned. */
  get position(): StreamPosition {
    return this.#position;
  }

  /** Stops reading. `idle` is called once no scan is in flight and the snapshot may be released. */
  close(idle: () => void): void {
    this.#scan.close(idle);
  }

  next(): Chunk | 'wait' | 'end' {
    if (this.#large !== null) return this.#nextFragment(this.#large.row, this.#large.bytes);
    for (;;) {
      const row = this.#scan.peek();
      if (row === 'wait') return 'wait';
      if (row === 'end') return this.#filled > 0 ? this.#emit() : 'end';
      const size = sizeOfRow(row);
      if (this.#filled + size > this.#chunkBytes) {
        if (this.#filled > 0) return this.#emit();
        return this.#begin(row);
      }
      this.#put(row, size);
    }
  }

  #put(row: EngineRow, size: number): void {
    this.#chunk ??= new Uint8Array(this.#chunkBytes);
    this.#chunkKey ??= row.key;
    const end = writeRow(row, this.#chunk, this.#filled);
    assert(end === this.#filled + size, 'a row is as long as it was measured');
    this.#filled = end;
    this.#chunkRows.push(row);
    this.#scan.skip();
  }

  #emit(): Chunk {
    const data = (this.#chunk as Uint8Array).subarray(0, this.#filled);
    this.#mark(this.#chunkKey as Uint8Array);
    const rows = this.#chunkRows;
    this.#chunk = null;
    this.#chunkKey = null;
    this.#filled = 0;
    this.#chunkRows = [];
    return this.#advance(data, rows);
  }

  /** Returns the first chunk of an oversized row. */
  #begin(row: EngineRow): Chunk {
    const large = encodeRows([row]);
    this.#mark(row.key);
    this.#scan.skip();
    this.#large = { row, bytes: large };
    this.#largeAt = 0;
    return this.#nextFragment(row, large);
  }

  #nextFragment(row: EngineRow, large: Uint8Array): Chunk {
    const end = Math.min(large.length, this.#largeAt + this.#chunkBytes);
    const data = large.subarray(this.#largeAt, end);
    this.#largeAt = end;
    const last = end === large.length;
    if (last) this.#large = null;
    return this.#advance(data, last ? [row] : []);
  }

  #mark(key: Uint8Array): void {
    this.#marks.add({ number: this.#number, key: key.slice(), position: this.#position });
  }

  #advance(data: Uint8Array, rows: readonly EngineRow[]): Chunk {
    const crc = crc32c(data);
    this.#position = {
      rows: this.#position.rows + rows.length,
      bytes: this.#position.bytes + data.length,
      crc: joinCrc32c(this.#position.crc, crc, data.length),
      lastKey: null,
    };
    return { number: this.#number++, data, crc, rows };
  }
}
