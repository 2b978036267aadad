/**
 * The stored form of a row. Integers are 32 bits, little-endian.
 *
 *     plain:       value, checksum
 *     compressed:  zstd frame, length of the value, inverted checksum
 *
 * The checksum is the CRC-32C of the key and the preceding bytes. Format 1 has only plain rows, so
 * its directories need no rewrite.
 */
import {
  CompressedValue,
  type StoredValue,
  claimTrailer,
  crc32c,
  joinCrc32c,
} from '@conclave/base';

export const CRC_BYTES = 4;
const LENGTH_BYTES = 4;
/** Rows that do not fit are allocated separately. */
const BATCH_BYTES = 1024 * 1024;

/** Returns how much shorter the row is than a plain row with the same value. */
export function savedBytes(value: StoredValue | null): number {
  return value instanceof CompressedValue ? value.length - value.frame.length - LENGTH_BYTES : 0;
}

/** Returns a view of the row's value, or null if the checksum does not match. */
export function decodeRow(key: Uint8Array, row: Uint8Array): StoredValue | null {
  const end = row.length - CRC_BYTES;
  if (end < 0) return null;
  const body = new Uint8Array(row.buffer, row.byteOffset, end);
  const difference = readInt32(row, end) ^ crc32c(body, crc32c(key));
  if (difference === 0) return body;
  if (difference !== ~0 || end < LENGTH_BYTES) return null;
  const frameEnd = end - LENGTH_BYTES;
  return new CompressedValue(body.subarray(0, frameEnd), readInt32(row, frameEnd));
}

function readInt32(bytes: Uint8Array, at: number): number {
  let value = 0;
  for (let i = 3; i >= 0; i--) value = (value << 8) | (bytes[at + i] as number);
  return value;
}

/**
 * Only one batch is in flight, so all batches reuse one buffer. Allocating memory per row would
 * cost more than filling it.
 */
export class RowEncoder {
  /** Allocated on first use. */
  #memory: Buffer | null = null;
  #used = 0;

  /** Starts a batch. The previous batch must have been written. */
  begin(): void {
    this.#used = 0;
  }

  /**
   * Returns the stored form of a row. It is valid until the next `begin`. `crc` is optional, and
   * is the CRC-32C of the uncompressed value.
   */
  encode(key: Uint8Array, value: StoredValue, crc?: number): Uint8Array {
    const isCompressed = value instanceof CompressedValue;
    const length = value.length - savedBytes(value);
    const isInPlace = !isCompressed && claimTrailer(value);
    const memory = isInPlace
      ? Buffer.from(value.buffer, value.byteOffset, length + CRC_BYTES)
      : this.#memoryFor(length + CRC_BYTES);
    const at = memory === this.#memory ? this.#used : 0;
    if (!isInPlace) memory.set(isCompressed ? value.frame : value, at);
    if (isCompressed) memory.writeUInt32LE(value.length, at + value.frame.length);
    const checksum =
      isCompressed || crc === undefined
        ? crc32c(memory, crc32c(key), at, at + length)
        : joinCrc32c(crc32c(key), crc, length);
    memory.writeInt32LE(isCompressed ? ~checksum : checksum | 0, at + length);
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
