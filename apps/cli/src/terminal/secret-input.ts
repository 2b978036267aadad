/**
 * Reads passwords: without echo from a terminal, and otherwise from a pipe or file. Prompts go to
 * standard error, so that they do not mix with output that a script reads.
 *
 * Input is read byte by byte, and never past the end of the line. The rest belongs to the next
 * prompt or to the next program.
 */
import { readInput } from './standard-input.js';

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
export function promptSecret(prompt: string): string {
  const { stdin, stderr } = process;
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
