/**
 * Writes log lines without ever blocking the event loop.
 *
 * Node writes to pipes synchronously, so a stalled reader would stall the member (etcd issue
 * 22214). A sink therefore writes through the thread pool, with one write in flight, and buffers a
 * bounded amount behind it. If the buffer or the disk is full, lines are dropped and their number
 * is logged later. If the reader has gone, the sink stops silently. No method throws.
 */
import { encodeUtf8, type LogLevel } from '@conclave/base';

/** The destination of a sink. */
export interface SinkFile {
  /** Returns a prefix for lines of this level. */
  prefix?(level: LogLevel): string;
  write(
    bytes: Uint8Array,
    done: (error: NodeJS.ErrnoException | null, written: number) => void,
  ): void;
  writeSync(bytes: Uint8Array): number;
  close(): void;
}

const BUFFER_CHARS_MAX = 1024 * 1024;
const RETRY_MS = 20;
/** After one of these errors, the lines are dropped but later writes are still attempted. */
const TRANSIENT_ERRORS: ReadonlySet<string | undefined> = new Set(['ENOSPC', 'EDQUOT', 'EIO']);
/** How long `flushSync` waits for the write in flight. */
const LAST_WAIT_MS = 10;

export class LogSink {
  readonly #file: SinkFile;
  readonly #dropped: (lines: number) => void;
  readonly #charsMax: number;
  #lines: string[] = [];
  #chars = 0;
  #lost = 0;
  #isWriting = false;
  #isDead = false;
  #isClosing = false;
  #whenEmpty: (() => void) | null = null;

  constructor(file: SinkFile, dropped: (lines: number) => void, charsMax = BUFFER_CHARS_MAX) {
    this.#file = file;
    this.#dropped = dropped;
    this.#charsMax = charsMax;
  }

  /** Queues a line, or counts it as dropped. */
  line(line: string, level: LogLevel = 'info'): void {
    if (this.#isDead) return;
    const text = `${this.#file.prefix?.(level) ?? ''}${line}`;
    if (this.#chars + text.length > this.#charsMax) {
      this.#lose(1);
      return;
    }
    this.#lines.push(text);
    this.#chars += text.length;
    if (!this.#isWriting) this.#writeNext();
  }

  #writeNext(): void {
    if (this.#lines.length === 0 || this.#isDead) {
      this.#empty();
      return;
    }
    this.#isWriting = true;
    this.#write(encodeUtf8(this.#takeLines()));
  }

  #takeLines(): string {
    if (this.#lost > 0) {
      const msg = `{"level":"warn","msg":"dropped log lines","count":${this.#lost}}\n`;
      this.#lines.push(msg);
      this.#lost = 0;
    }
    const text = this.#lines.join('');
    this.#lines = [];
    this.#chars = 0;
    return text;
  }

  #write(bytes: Uint8Array): void {
    this.#file.write(bytes, (error, written) => {
      if (error?.code === 'EAGAIN' || error?.code === 'EINTR') {
        setTimeout(() => this.#write(bytes), RETRY_MS).unref();
        return;
      }
      if (error !== null && TRANSIENT_ERRORS.has(error.code)) this.#lose(linesIn(bytes));
      else if (error !== null) this.#die();
      if (error === null && written < bytes.length) {
        this.#write(bytes.subarray(written));
        return;
      }
      this.#isWriting = false;
      this.#writeNext();
    });
  }

  #lose(lines: number): void {
    this.#lost += lines;
    this.#dropped(lines);
  }

  #die(): void {
    this.#isDead = true;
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
    if (!this.#isWriting) {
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
    if (!this.#isWriting) this.#closeFile();
    this.flush(done);
  }

  /** Writes the queued lines synchronously, just before the process exits. */
  flushSync(): void {
    if (this.#isDead) return;
    if (this.#isWriting) {
      // Give the write in flight time to finish, to keep the lines in order.
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, LAST_WAIT_MS);
    }
    if (this.#lines.length === 0) return;
    try {
      this.#file.writeSync(encodeUtf8(this.#takeLines()));
    } catch {
      this.#die();
    }
  }
}

function linesIn(bytes: Uint8Array): number {
  let lines = 0;
  for (const byte of bytes) if (byte === 0x0a) lines++;
  return lines;
}
