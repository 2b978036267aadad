import {
  BoundedQueue,
  type DiskFailure,
  type Engine,
  type EngineRow,
  assert,
  assertDefined,
  crc32c,
  isDamage,
} from '@conclave/base';
import type { SnapshotChunkFrame, SnapshotEndFrame, SnapshotMeta } from '@conclave/wire';
import {
  RowParser,
  SCAN_ROWS_FIRST,
  encodeRows,
  keyAfter,
  matchesEnd,
  nextScanRows,
} from '../rows/row-stream.js';
import {
  type ReadSnapshotHeader,
  type ReceivedState,
  type RowSource,
  DAMAGED_SNAPSHOT,
} from '../types.js';
import {
  type Destination,
  PROGRESS_KEY,
  type ReceiveProgress,
  progressRow,
} from './destination.js';

/**
 * One incoming snapshot, which is written to its own destination and outlives individual connections.
 *
 *   filling --end--> finishing (flush, read back, seal, check the header) --> complete
 *
 * Each chunk is written as one batch together with the progress row, in order, with one batch in
 * flight. A chunk that ends inside a row does not update the progress row, because the stream
 * cannot resume there. Flushed rows are read back between chunks, so that few remain at the end.
 *
 * Invariants: the destination holds the rows of all chunks before `#progress.next`. `#expected` is
 * the next chunk to arrive.
 */
export interface IncomingSnapshotOptions {
  readonly rowBytesMax: number;
  /** The number of chunks that may be queued for writing. */
  readonly creditChunks: number;
  /** The bytes between two flushes, which bound the progress that a crash loses. */
  readonly flushBytes: number;
  readonly readHead: ReadSnapshotHeader;
}

export interface IncomingSnapshotEvents {
  /** Called after a chunk was written and should be acknowledged. */
  acked(): void;
  /** Called after the current progress became durable. */
  flushed(): void;
  completed(state: ReceivedState): void;
  /** Called if the snapshot is unusable and must be discarded. */
  failed(text: string): void;
}

/**
 * The bytes read back per byte written. It exceeds 1 because a restart begins the verification
 * again, which must then catch up with the transfer.
 */
const READ_BACK_FACTOR = 1.25;

type Stage = 'filling' | 'finishing' | 'whole' | 'over';

export class IncomingSnapshot {
  readonly destination: Destination;
  readonly #options: IncomingSnapshotOptions;
  readonly #events: IncomingSnapshotEvents;
  readonly #queue: BoundedQueue<SnapshotChunkFrame>;
  /** The contents of the progress row. */
  #progress: ReceiveProgress;
  #parser: RowParser;
  #stage: Stage = 'filling';
  /** Whether a batch, flush or scan is in flight. */
  #busy = false;
  #expected: number;
  #consumed: number;
  #end: SnapshotEndFrame | null = null;
  #unflushedBytes = 0;
  readonly #readBack: ReadBackVerifier;
  /** The next chunk waits until this many bytes were read back, or no flushed rows remain. */
  #readBackTo = 0;
  /** Called once nothing is in flight or queued. */
  #waiting: (() => void)[] = [];

  constructor(
    options: IncomingSnapshotOptions,
    from: ReceiveProgress,
    destination: Destination,
    events: IncomingSnapshotEvents,
  ) {
    this.#options = options;
    this.#progress = from;
    this.destination = destination;
    this.#readBack = new ReadBackVerifier(destination);
    this.#events = events;
    this.#queue = new BoundedQueue(options.creditChunks);
    this.#parser = new RowParser(from.position, options.rowBytesMax);
    this.#expected = from.next;
    this.#consumed = from.next;
  }

  get id(): bigint {
    return this.#progress.snapshotId;
  }

  get meta(): SnapshotMeta {
    return this.#progress.meta;
  }

  /** The progress as of the last batch. */
  get progress(): ReceiveProgress {
    return this.#progress;
  }

  get stage(): Stage {
    return this.#stage;
  }

  /** Earlier chunks are written, or buffered if they end inside a row. */
  get next(): number {
    return this.#consumed;
  }

  get credit(): number {
    return this.#stage === 'filling' ? this.#options.creditChunks : 0;
  }

  /** For a new connection: waits until idle, and rewinds to the last resumable position. */
  rewind(done: () => void): void {
    this.#whenIdle(() => {
      if (this.#stage === 'filling') {
        this.#parser = new RowParser(this.#progress.position, this.#options.rowBytesMax);
        this.#expected = this.#progress.next;
        this.#consumed = this.#progress.next;
        this.#end = null;
      }
      done();
    });
  }

  /**
   * Queues a chunk, or returns an error message, after which the connection must be closed. The
   * frame decoder has already verified the checksum.
   */
  chunk(frame: SnapshotChunkFrame): string | null {
    if (this.#stage !== 'filling' || this.#end !== null)
      return 'received a chunk after the end of the snapshot';
    if (frame.number !== this.#expected) {
      return `expected chunk ${this.#expected}, got ${frame.number}`;
    }
    if (!this.#queue.push(frame)) return 'the sender exceeded the flow-control window';
    this.#expected++;
    this.#work();
    return null;
  }

  end(frame: SnapshotEndFrame): string | null {
    if (this.#stage !== 'filling' || this.#end !== null) return 'duplicate end frame';
    if (frame.chunks !== this.#expected) {
      return `expected ${frame.chunks} chunks, received ${this.#expected}`;
    }
    this.#end = frame;
    this.#work();
    return null;
  }

  /** Stops accepting chunks, and calls `done` once nothing is in flight. */
  retire(done: () => void): void {
    this.#stage = 'over';
    this.#queue.clear();
    this.#whenIdle(done);
  }

  #whenIdle(done: () => void): void {
    this.#waiting.push(done);
    this.#work();
  }

  /** Starts the next operation if none is in flight. */
  #work(): void {
    if (this.#busy) return;
    if (this.#stage === 'filling') {
      if (this.#unflushedBytes >= this.#options.flushBytes) return this.#flush();
      if (this.#readBack.isBehind && this.#readBack.bytes < this.#readBackTo) {
        return this.#read(() => this.#work());
      }
      const frame = this.#queue.shift();
      if (frame !== undefined) return this.#write(frame);
      if (this.#end !== null) return this.#finish(this.#end);
    }
    if (this.#stage === 'over') this.#readBack.close();
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const done of waiting) done();
  }

  #flush(): void {
    this.#unflushedBytes = 0;
    this.#run(
      (done) => this.destination.flush(done),
      () => {
        this.#readBack.flushed();
        this.#events.flushed();
        this.#work();
      },
    );
  }

  #read(then: () => void): void {
    this.#run((done) => this.#readBack.step(done), then);
  }

  #write(frame: SnapshotChunkFrame): void {
    const parsed = this.#parser.push(frame.data, frame.crc);
    if (!parsed.ok) return this.#fail(parsed.text);
    const rows = [...parsed.rows];
    if (rows.some(({ key }) => key[0] === PROGRESS_KEY[0])) {
      return this.#fail('the snapshot contains an invalid row');
    }
    const next = frame.number + 1;
    let progress = this.#progress;
    if (this.#parser.atRowBoundary) {
      progress = { ...progress, next, position: this.#parser.position };
      rows.push(progressRow(progress));
    }
    this.#unflushedBytes += frame.data.length;
    this.#readBackTo = this.#readBack.bytes + READ_BACK_FACTOR * frame.data.length;
    this.#run(
      (done) => this.destination.write(rows, done),
      () => {
        this.#progress = progress;
        this.#consumed = next;
        this.#events.acked();
        this.#work();
      },
    );
  }

  #finish(end: SnapshotEndFrame): void {
    if (!this.#parser.atRowBoundary || !matchesEnd(this.#parser.position, end)) {
      return this.#fail('the received rows do not match the checksum of the sender');
    }
    this.#stage = 'finishing';
    this.#run(
      (done) => this.destination.flush(done),
      () => {
        this.#readBack.flushed();
        this.#readRest(end);
      },
    );
  }

  #readRest(end: SnapshotEndFrame): void {
    if (this.#readBack.isBehind) return this.#read(() => this.#readRest(end));
    if (!this.#readBack.matches(end)) {
      return this.#fail('the stored snapshot does not match the one that was sent');
    }
    let sealed: Engine | null = null;
    this.#run(
      (done) =>
        this.destination.seal((failure, engine) => {
          sealed = engine;
          done(failure);
        }),
      () => this.#checkHeader(assertDefined<Engine>(sealed, 'a sealed state has an engine')),
    );
  }

  #checkHeader(engine: Engine): void {
    const { meta, feature } = this.#progress;
    this.#busy = true;
    this.#options.readHead(engine, (error, head) => {
      this.#busy = false;
      if (this.#stage === 'over') return this.#work();
      if (head === null) return this.#fail(error ?? 'the snapshot has no metadata');
      if (head.feature !== feature || !sameMeta(head, meta)) {
        return this.#fail('the snapshot does not match its announced metadata');
      }
      this.#stage = 'whole';
      this.#events.completed({ stateNumber: this.destination.stateNumber, engine });
      this.#work();
    });
  }

  /**
   * Runs one disk operation, and calls `then` if it succeeded and this snapshot was not retired.
   */
  #run(start: (done: (failure: DiskFailure | null) => void) => void, then: () => void): void {
    assert(!this.#busy, 'one operation in flight');
    this.#busy = true;
    start((failure) => {
      this.#busy = false;
      if (this.#stage === 'over') this.#work();
      else if (failure !== null)
        this.#fail(`${isDamage(failure) ? DAMAGED_SNAPSHOT : failure.code}: ${failure.message}`);
      else then();
    });
  }

  #fail(text: string): void {
    this.#stage = 'over';
    this.#queue.clear();
    this.#events.failed(text);
    this.#work();
  }
}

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
class ReadBackVerifier {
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
  matches(end: SnapshotEndFrame): boolean {
    return matchesEnd({ rows: this.#rows, bytes: this.#bytes, crc: this.#crc }, end);
  }

  /** Releases the snapshot. No step may be in flight. */
  close(): void {
    this.#snapshot?.release();
    this.#snapshot = null;
  }

  #count(rows: readonly EngineRow[]): void {
    const encoded = encodeRows(rows);
    this.#rows += rows.length;
    this.#bytes += encoded.length;
    this.#crc = crc32c(encoded, this.#crc);
  }
}

export function sameMeta(a: SnapshotMeta, b: SnapshotMeta): boolean {
  const lists = ['voters', 'learners', 'votersOutgoing', 'learnersNext'] as const;
  return (
    a.index === b.index &&
    a.term === b.term &&
    a.confState.autoLeave === b.confState.autoLeave &&
    lists.every((list) => a.confState[list].join() === b.confState[list].join())
  );
}
