/**
 * Writes log lines without ever blocking the event loop.
 *
 * Node writes to pipes synchronously, so a stalled reader would stall the member (etcd issue
 * 22214). A sink therefore writes asynchronously, with one write in flight, and buffers a
 * bounded amount behind it. If the buffer or the disk is full, lines are dropped and their number
 * is logged later. If the reader has gone, all further lines are dropped. No method throws.
 */
import type { LogLevel } from '@conclave/base';

/** The destination of a sink. */
export interface SinkFile {
  /** Returns a prefix for lines of this level. */
  prefix?(level: LogLevel): string;
  /** `repeat` receives the written bytes later if they may have been lost. */
  write(
    bytes: Uint8Array,
    done: (error: NodeJS.ErrnoException | null, written: number) => void,
    repeat?: (bytes: Uint8Array) => void,
  ): void;
  writeSync(bytes: Uint8Array): number;
  close(): void;
}

const BUFFER_CHARS_MAX = 1024 * 1024;
/** The delays after a full pipe. The first is short, so that an active reader is kept busy. */
const RETRY_FIRST_MS = 1;
const RETRY_MS = 20;
const NEW_LINE = 0x0a;
/** After one of these errors, the lines are dropped but later writes are still attempted. */
const TRANSIENT_ERRORS: ReadonlySet<string | undefined> = new Set(['ENOSPC', 'EDQUOT', 'EIO']);
/** How long an exit waits for the write in flight, and each time that a pipe is full. */
const LAST_WAIT_MS = 10;
const FULL_PIPE_WAITS_MAX = 25;

interface Batch {
  /** The part that has not been written. */
  bytes: Uint8Array;
  /** The number of lines that were passed to `line`. */
  readonly lines: number;
  /** The number of dropped lines that the batch reports in an additional last line, or 0. */
  readonly lost: number;
}

export class LogSink {
  readonly #file: SinkFile;
  readonly #dropped: (lines: number) => void;
  readonly #charsMax: number;
  #lines: string[] = [];
  #chars = 0;
  #lost = 0;
  /** Null unless a write is in flight. */
  #batch: Batch | null = null;
  /** The last byte that was written is not a newline. */
  #isMidLine = false;
  #isDead = false;
  #isClosing = false;
  #isSynchronous = false;
  #fullPipeWaits = 0;
  #whenEmpty: (() => void) | null = null;

  constructor(file: SinkFile, dropped: (lines: number) => void, charsMax = BUFFER_CHARS_MAX) {
    this.#file = file;
    this.#dropped = dropped;
    this.#charsMax = charsMax;
  }

  /** The number of lines that were accepted but have not been written. */
  get pendingLines(): number {
    return this.#lines.length + (this.#batch === null ? 0 : unwrittenLines(this.#batch));
  }

  /** True if the sink drops all further lines. */
  get isDead(): boolean {
    return this.#isDead;
  }

  /** Queues a line, or counts it as dropped. */
  line(line: string, level: LogLevel = 'info'): void {
    if (this.#isDead) return this.#lose(1);
    const text = `${this.#file.prefix?.(level) ?? ''}${line}`;
    if (this.#chars + text.length > this.#charsMax) {
      this.#lose(1);
      return;
    }
    this.#lines.push(text);
    this.#chars += text.length;
    if (this.#isSynchronous) this.#writeQueueSync();
    else if (this.#batch === null) this.#writeNext();
  }

  #writeNext(): void {
    if (this.#lines.length === 0 || this.#isDead) {
      this.#empty();
      return;
    }
    this.#batch = this.#takeBatch();
    this.#write(this.#batch, RETRY_FIRST_MS);
  }

  #takeBatch(): Batch {
    const [lines, lost] = [this.#lines.length, this.#lost];
    if (lost > 0) this.#lines.push(`{"level":"warn","msg":"dropped log lines","count":${lost}}\n`);
    // The rest of a line that failed must not corrupt the next one.
    if (this.#isMidLine && this.#batch === null) this.#lines.unshift('\n');
    const bytes = Buffer.from(this.#lines.join(''));
    this.#lines = [];
    this.#chars = 0;
    this.#lost = 0;
    return { bytes, lines, lost };
  }

  #write(batch: Batch, retryMs: number): void {
    const done = (error: NodeJS.ErrnoException | null, written: number): void => {
      if (error?.code === 'EAGAIN' || error?.code === 'EINTR') {
        setTimeout(() => this.#write(batch, RETRY_MS), retryMs).unref();
        return;
      }
      if (error === null) {
        if (written > 0) this.#isMidLine = batch.bytes[written - 1] !== NEW_LINE;
        batch.bytes = batch.bytes.subarray(written);
        if (batch.bytes.length > 0) return this.#write(batch, RETRY_FIRST_MS);
      } else {
        this.#lost += batch.lost;
        this.#lose(unwrittenLines(batch));
        if (!TRANSIENT_ERRORS.has(error.code)) this.#die();
      }
      this.#batch = null;
      this.#writeNext();
    };
    this.#file.write(batch.bytes, done, (bytes) => this.#repeat(bytes));
  }

  #repeat(bytes: Uint8Array): void {
    for (const line of Buffer.from(bytes).toString().split('\n').slice(0, -1))
      this.line(`${line}\n`);
  }

  #lose(lines: number): void {
    this.#lost += lines;
    this.#dropped(lines);
  }

  #die(): void {
    this.#isDead = true;
    this.#lose(this.#lines.length);
    this.#lines = [];
    this.#chars = 0;
  }

  #empty(): void {
    const whenEmpty = this.#whenEmpty;
    this.#whenEmpty = null;
    if (this.#isClosing) this.#closeFile();
    whenEmpty?.();
  }

  #closeFile(): void {
    this.#isDead = true;
    try {
      this.#file.close();
    } catch {
      // The descriptor was already closed.
    }
  }

  /** Calls `done` when all lines are written or the sink has failed. */
  flush(done: () => void): void {
    if (this.#batch === null) {
      setImmediate(done);
      return;
    }
    const before = this.#whenEmpty;
    this.#whenEmpty = () => {
      before?.();
      done();
    };
  }

  /** Like `flush`, and then closes the file. */
  close(done: () => void): void {
    this.#isClosing = true;
    if (this.#batch === null) this.#closeFile();
    this.flush(done);
  }

  /**
   * Writes the queued lines and all later ones synchronously. Call this before logging the reason for an
   * exit, because a busy thread pool may not start a write before the process ends.
   */
  prepareExit(): void {
    if (this.#isDead || this.#isSynchronous) return;
    this.#isSynchronous = true;
    // Give the write in flight time to finish, to keep the lines in order.
    if (this.#batch !== null) sleepSync(LAST_WAIT_MS);
    this.#writeQueueSync();
  }

  #writeQueueSync(): void {
    if (this.#lines.length === 0) return;
    let { bytes } = this.#takeBatch();
    while (bytes.length > 0) {
      try {
        const written = this.#file.writeSync(bytes);
        if (written === 0) return this.#die();
        bytes = bytes.subarray(written);
      } catch (error) {
        const isFull = (error as NodeJS.ErrnoException).code === 'EAGAIN';
        if (!isFull || ++this.#fullPipeWaits > FULL_PIPE_WAITS_MAX) return this.#die();
        sleepSync(LAST_WAIT_MS);
      }
    }
  }
}

function sleepSync(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

function unwrittenLines({ bytes, lines, lost }: Batch): number {
  let newLines = 0;
  for (const byte of bytes) if (byte === NEW_LINE) newLines++;
  return Math.min(lines, lost > 0 ? newLines - 1 : newLines);
}
