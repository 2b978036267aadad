/** Reads standard input synchronously, as bytes. */
import { readSync } from 'node:fs';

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
