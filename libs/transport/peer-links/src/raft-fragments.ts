/**
 * Splits a large Raft frame into WebSocket messages, so that other frames can be sent between them.
 *
 *   fragment: 0x80 | the size of the frame (4 bytes, little-endian) | the next bytes of the frame
 *
 * The first byte of a whole frame is its format number, which is lower. A connection carries the
 * fragments of one frame at a time, in order.
 */
import { DecodeError } from '@conclave/wire';

const FRAGMENT = 0x80;
const HEADER_BYTES = 5;
const DATA_BYTES_MAX = 256 * 1024;

/** Yields the fragments of the frame that consists of `chunks`, copying each one on demand. */
export function* fragmentsOf(chunks: readonly Uint8Array[], size: number): Generator<Uint8Array> {
  for (const chunk of chunks) {
    for (let at = 0; at < chunk.length; at += DATA_BYTES_MAX) {
      const data = chunk.subarray(at, at + DATA_BYTES_MAX);
      const fragment = Buffer.allocUnsafe(HEADER_BYTES + data.length);
      fragment[0] = FRAGMENT;
      fragment.writeUInt32LE(size, 1);
      fragment.set(data, HEADER_BYTES);
      yield fragment;
    }
  }
}

export class RaftFrameAssembler {
  readonly #frameBytesMax: number;
  /** The incomplete frame, of which `#filled` bytes have arrived. */
  #frame: Uint8Array | null = null;
  #filled = 0;

  constructor(frameBytesMax: number) {
    this.#frameBytesMax = frameBytesMax;
  }

  /** Returns the frame that `message` is or completes, or null. Throws `DecodeError`. */
  push(message: Uint8Array): Uint8Array | null {
    if (message[0] !== FRAGMENT) return message;
    if (message.length <= HEADER_BYTES) throw new DecodeError('a fragment has no data');
    const size = new DataView(message.buffer, message.byteOffset).getUint32(1, true);
    if (size > this.#frameBytesMax) {
      throw new DecodeError(`a frame of ${size} bytes exceeds the limit of ${this.#frameBytesMax}`);
    }
    const frame = (this.#frame ??= new Uint8Array(size));
    const data = message.subarray(HEADER_BYTES);
    if (size !== frame.length || this.#filled + data.length > size) {
      throw new DecodeError(`a fragment does not fit its frame of ${frame.length} bytes`);
    }
    frame.set(data, this.#filled);
    this.#filled += data.length;
    if (this.#filled < size) return null;
    this.#frame = null;
    this.#filled = 0;
    return frame;
  }
}
