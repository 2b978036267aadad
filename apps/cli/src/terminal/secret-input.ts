/**
 * What a user types and nobody else is to see: on a terminal without an echo, and from a pipe or a file
 * where there is none. Prompts go to standard error, so that they are in no output that a script reads.
 *
 * Bytes are read one by one, and none behind the line: they are the answer to the next question, or belong
 * to whatever runs after us.
 */
import { readSync } from 'node:fs';

const STDIN = 0;
/** More is a file given by mistake. */
const LINE_BYTES_MAX = 64 * 1024;
const WAIT_MS = 5;

const INTERRUPT = 3;
const END_OF_INPUT = 4;
const BACKSPACE = 8;
const NEWLINE = 10;
const RETURN = 13;
const CLEAR = 21;
const DELETE = 127;

/** One line without its end; '' where the input has ended. */
export function askSecret(prompt: string): string {
  const { stdin, stderr } = process;
  if (!stdin.isTTY) {
    stderr.write(prompt);
    const line = readLine();
    stderr.write('\n');
    return line;
  }
  // Before the question: who types fast is not seen either.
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

/** The next line of standard input, whatever that is. */
export function readLine(): string {
  const bytes: number[] = [];
  while (bytes.length < LINE_BYTES_MAX) {
    const byte = readByte();
    if (byte === null || byte === NEWLINE) break;
    bytes.push(byte);
  }
  return textOf(bytes).replace(/\r$/, '');
}

/** A terminal hands us each key, so the few that edit a line are ours to know. Null: interrupted. */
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

/** Null: there is no more. */
function readByte(): number | null {
  const into = new Uint8Array(1);
  for (;;) {
    try {
      return readSync(STDIN, into) === 0 ? null : (into[0] as number);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      // A terminal that went away ends with EIO.
      if (code === 'EOF' || code === 'EIO') return null;
      if (code !== 'EAGAIN') throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, WAIT_MS);
    }
  }
}
