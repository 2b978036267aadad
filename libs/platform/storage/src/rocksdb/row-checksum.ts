/**
 * Encodes stored rows: the value, followed by a CRC-32C of the key and value.
 *
 * Only one batch is in flight, so all batches reuse one buffer. Allocating memory per row would
 * cost more than filling it.
 */
import { crc32c } from '@conclave/base';

export const CRC_BYTES = 4;
/** Rows that do not fit are allocated separately. */
const BATCH_BYTES = 1024 * 1024;

export class RowEncoder {
  /** Allocated on first use. */
  #memory: Buffer | null = null;
  #used = 0;

  /** Starts a batch. The previous batch must have been written. */
  begin(): void {
    this.#used = 0;
  }

  /** Returns the stored form of a row. It is valid until the next `begin`. */
  encode(key: Uint8Array, value: Uint8Array): Uint8Array {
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
    // Unpooled, so that it starts at offset 0 of its ArrayBuffer.
    this.#memory ??= Buffer.allocUnsafeSlow(BATCH_BYTES);
    return this.#used + bytes <= BATCH_BYTES ? this.#memory : Buffer.allocUnsafe(bytes);
  }
}
