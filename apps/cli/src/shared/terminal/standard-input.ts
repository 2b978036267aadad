/** Reads standard input synchronously, as bytes. */
import { readSync } from 'node:fs';
import { escapeText } from '@conclave/base';

const STDIN = 0;
const CHUNK_BYTES = 64 * 1024;
const WAIT_MS = 5;
const NOTHING = new Uint8Array(0);

/** Stops reading soon after `bytesMax`. A longer result means that the input exceeds the limit. */
export function readAllInput(bytesMax: number): Uint8Array {
  const parts: Uint8Array[] = [];
  let size = 0;
  while (size <= bytesMax) {
    const chunk = readInput();
    if (chunk.length === 0) break;
    parts.push(chunk);
    size += chunk.length;
  }
  return Buffer.concat(parts);
}

/** Blocks until input is available. Returns an empty array at the end of the input. */
export function readInput(bytesMax = CHUNK_BYTES): Uint8Array {
  const into = new Uint8Array(bytesMax);
  for (;;) {
    try {
      return into.subarray(0, readSync(STDIN, into));
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      // A disconnected terminal fails with EIO.
      if (code === 'EOF' || code === 'EIO') return NOTHING;
      if (code !== 'EAGAIN') throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, WAIT_MS);
    }
  }
}

/** Reads lines, without their newlines. */
export class InputLines {
  #rest: Buffer = Buffer.alloc(0);
  readonly #bytesMax: number;

  /** A line longer than `bytesMax` ends the input. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /**
   * Returns the next line as a byte string, or null at the end of the input. A final line without a
   * newline is dropped.
   */
  next(): string | null {
    for (;;) {
      const end = this.#rest.indexOf(0x0a);
      if (end >= 0) {
        const line = this.#rest.toString('latin1', 0, end);
        this.#rest = this.#rest.subarray(end + 1);
        return line;
      }
      const chunk = this.#rest.length > this.#bytesMax ? NOTHING : readInput();
      if (chunk.length === 0) return null;
      this.#rest = Buffer.concat([this.#rest, chunk]);
    }
  }
}

// Reads passwords: without echo from a terminal, and otherwise from a pipe or file. Prompts go to
// standard error, so that they do not mix with output that a script reads.
//
// Input is read byte by byte, and never past the end of the line. The rest belongs to the next
// prompt or to the next program.

/** A longer line is probably a file that was redirected by mistake. */
const LINE_BYTES_MAX = 64 * 1024;

const INTERRUPT = 3;
const END_OF_INPUT = 4;
const BACKSPACE = 8;
const NEWLINE = 10;
const RETURN = 13;
const CLEAR = 21;
const DELETE = 127;

/** Returns one line without its newline, or '' at the end of the input. */
export function promptSecret(text: string): string {
  const { stdin, stderr } = process;
  const prompt = stderr.isTTY ? escapeText(text) : text;
  if (!stdin.isTTY) {
    stderr.write(prompt);
    const line = readLine();
    stderr.write('\n');
    return line;
  }
  // Disable echo before the prompt, so that fast typing is hidden too.
  stdin.setRawMode(true);
  let line: string | null = null;
  try {
    stderr.write(prompt);
    line = typedLine();
  } finally {
    stdin.setRawMode(false);
    stderr.write('\n');
  }
  if (line === null) process.kill(process.pid, 'SIGINT');
  return line ?? '';
}

/** Reads the next line of standard input, without changing the terminal's mode. */
export function readLine(): string {
  const bytes: number[] = [];
  while (bytes.length < LINE_BYTES_MAX) {
    const byte = readByte();
    if (byte === null || byte === NEWLINE) break;
    bytes.push(byte);
  }
  return textOf(bytes).replace(/\r$/, '');
}

/** Reads a line in raw mode, which leaves line editing to this function. Returns null on Ctrl-C. */
function typedLine(): string | null {
  let bytes: number[] = [];
  while (bytes.length < LINE_BYTES_MAX) {
    const byte = readByte();
    if (byte === INTERRUPT) return null;
    if (byte === null || byte === NEWLINE || byte === RETURN) break;
    if (byte === END_OF_INPUT) {
      if (bytes.length === 0) break;
    } else if (byte === CLEAR) bytes = [];
    else if (byte === BACKSPACE || byte === DELETE) {
      bytes = [...Buffer.from([...textOf(bytes)].slice(0, -1).join(''))];
    } else bytes.push(byte);
  }
  return textOf(bytes);
}

function textOf(bytes: readonly number[]): string {
  return Buffer.from(bytes).toString();
}

/** Returns null at the end of the input. */
function readByte(): number | null {
  return readInput(1)[0] ?? null;
}
