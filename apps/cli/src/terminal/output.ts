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

/** A hint has its own line on standard error, so that the error before it keeps etcd's exact text. */
export function printHint(err: Output, hint: string): void {
  err.print(`Hint: ${hint}`);
}

// Terminal colors. They are disabled in pipes and files, and by NO_COLOR.

export interface Colours {
  /** For headings and names. */
  strong(text: string): string;
  /** For errors. */
  bad(text: string): string;
  good(text: string): string;
  /** For secondary information. */
  faint(text: string): string;
}

function hasColours(isTerminal: boolean, environment: NodeJS.ProcessEnv): boolean {
  return isTerminal && !environment['NO_COLOR'] && environment['TERM'] !== 'dumb';
}

/** `isTerminal` refers to the stream that the text is written to. */
export function coloursFor(isTerminal: boolean, environment: NodeJS.ProcessEnv): Colours {
  const isOn = hasColours(isTerminal, environment);
  const paint = (code: number) => (text: string) => (isOn ? `\x1b[${code}m${text}\x1b[0m` : text);
  return { strong: paint(1), bad: paint(31), good: paint(32), faint: paint(2) };
}
