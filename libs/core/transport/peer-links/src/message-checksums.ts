/**
 * Detects damage that TCP's checksum has missed. Each WebSocket message ends with the CRC-32C of all
 * messages so far in its direction, so a message that is lost is detected too. The checksum is
 * hexadecimal, because a text message must remain valid UTF-8.
 */
import { crc32c } from '@conclave/base';

export const CHECKSUM_BYTES = 8;
export const CHECKSUM_MISMATCH =
  'message checksum mismatch; check the network hardware between the two hosts';

export class MessageChecksums {
  #sent = 0;
  #received = 0;

  /** Returns a copy of the next outgoing message, with its checksum. */
  append(message: Uint8Array): Buffer {
    this.#sent = crc32c(message, this.#sent);
    const out = Buffer.allocUnsafe(message.length + CHECKSUM_BYTES);
    out.set(message);
    for (let i = 0; i < CHECKSUM_BYTES; i++) out[message.length + i] = digit(this.#sent, i);
    return out;
  }

  /** Returns a view of the next incoming message without its checksum, or null if it is damaged. */
  verify(data: Uint8Array): Uint8Array | null {
    const length = data.length - CHECKSUM_BYTES;
    if (length < 0) return null;
    const message = data.subarray(0, length);
    this.#received = crc32c(message, this.#received);
    for (let i = 0; i < CHECKSUM_BYTES; i++)
      if (data[length + i] !== digit(this.#received, i)) return null;
    return message;
  }
}

function digit(checksum: number, index: number): number {
  return '0123456789abcdef'.charCodeAt((checksum >>> (28 - 4 * index)) & 15);
}
