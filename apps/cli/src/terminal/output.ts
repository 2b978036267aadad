/**
 * Buffered, synchronous output to a file descriptor.
 *
 * A write blocks while a pipe is full. If the reader has exited, output is discarded without an
 * error.
 */
import { writeSync } from 'node:fs';

const BATCH_CHARS = 64 * 1024;
const WAIT_MS = 2;

export class Output {
  readonly #fd: number;
  #pending = '';
  #gone = false;

  constructor(fd: number) {
    this.#fd = fd;
  }

  /** True once the reader has exited, so the subcommand can stop. */
  get gone(): boolean {
    return this.#gone;
  }

  line(text: string): void {
    this.#pending += `${text}\n`;
    if (this.#pending.length >= BATCH_CHARS) this.flush();
  }

  /** Writes a line immediately. It is bound, so it can be passed as a callback. */
  readonly print = (text: string): void => {
    this.line(text);
    this.flush();
  };

  /** Writes text immediately, without a newline. */
  text(text: string): void {
    this.#pending += text;
    this.flush();
  }

  /** Writes raw bytes immediately. */
  bytes(bytes: Uint8Array): void {
    this.flush();
    this.#write(bytes);
  }

  flush(): void {
    const bytes = Buffer.from(this.#pending);
    this.#pending = '';
    this.#write(bytes);
  }

  #write(bytes: Uint8Array): void {
    let at = 0;
    while (at < bytes.length && !this.#gone) {
      try {
        at += writeSync(this.#fd, bytes, at);
      } catch (error) {
        const { code } = error as NodeJS.ErrnoException;
        if (code === 'EPIPE' || code === 'EOF') this.#gone = true;
        else if (code === 'EAGAIN') pause();
        else throw error;
      }
    }
  }
}

function pause(): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, WAIT_MS);
}
