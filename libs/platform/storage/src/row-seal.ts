/**
 * Rows as they are stored: the value, then a CRC-32C over key and value.
 *
 * Those of a batch are put together in one piece of memory, which the next batch uses again: only one is on
 * its way at a time, and memory of its own for each row costs more than filling it does.
 */
import { crc32c } from '@conclave/base';

export const CRC_BYTES = 4;
/** Rows beyond it get memory of their own. */
const BATCH_BYTES = 1024 * 1024;

export class RowSeal {
  /** Null until the first row. */
  #memory: Buffer | null = null;
  #used = 0;

  /** The rows of the last batch are written, and their memory is used again. */
  begin(): void {
    this.#used = 0;
  }

  /** The row of `key` with `value`; it stays what it is until `begin`. */
  seal(key: Uint8Array, value: Uint8Array): Uint8Array {
    const length = value.length;
    const memory = this.#memoryFor(length + CRC_BYTES);
    const at = memory === this.#memory ? this.#used : 0;
    memory.set(value, at);
    memory.writeUInt32LE(crc32c(value, crc32c(key)), at + length);
    if (memory !== this.#memory) return memory;
    this.#used += length + CRC_BYTES;
    return new Uint8Array(memory.buffer, at, length + CRC_BYTES);
  }

  #memoryFor(bytes: number): Buffer {
    // Not of a pool: it begins where its buffer does.
    this.#memory ??= Buffer.allocUnsafeSlow(BATCH_BYTES);
    return this.#used + bytes <= BATCH_BYTES ? this.#memory : Buffer.allocUnsafe(bytes);
  }
}
