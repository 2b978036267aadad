'use strict';
// Splits a byte stream into frames. Only frames that span chunks are copied.

const { FRAME_SIZE_DEFAULT, FRAME_HEADER_BYTES } = require('./frames.cjs');

class FrameReader {
  #visit;
  #rest = Buffer.alloc(FRAME_HEADER_BYTES + FRAME_SIZE_DEFAULT);
  #have = 0;

  /** `visit(type, flags, streamId, bytes, lo, hi)` borrows the payload `bytes[lo, hi)`. */
  constructor(visit) {
    this.#visit = visit;
  }

  /** Parses `bytes[0, length)`. Throws if a frame exceeds the size limit. */
  read(bytes, length) {
    let at = 0;
    while (this.#have > 0) {
      const need = this.#have < FRAME_HEADER_BYTES ? FRAME_HEADER_BYTES : frameBytes(this.#rest, 0);
      const taken = Math.min(need - this.#have, length - at);
      bytes.copy(this.#rest, this.#have, at, at + taken);
      this.#have += taken;
      at += taken;
      if (this.#have < need) return;
      if (need > FRAME_HEADER_BYTES || frameBytes(this.#rest, 0) === FRAME_HEADER_BYTES) {
        this.#have = 0;
        this.#visitAt(this.#rest, 0, need);
      }
    }
    while (length - at >= FRAME_HEADER_BYTES) {
      const end = at + frameBytes(bytes, at);
      if (end > length) break;
      this.#visitAt(bytes, at, end);
      at = end;
    }
    if (at < length) {
      if (length - at >= FRAME_HEADER_BYTES) frameBytes(bytes, at);
      this.#have = bytes.copy(this.#rest, 0, at, length);
    }
  }

  #visitAt(bytes, at, end) {
    const id =
      (bytes[at + 5] & 0x7f) * 2 ** 24 +
      ((bytes[at + 6] << 16) | (bytes[at + 7] << 8) | bytes[at + 8]);
    this.#visit(bytes[at + 3], bytes[at + 4], id, bytes, at + FRAME_HEADER_BYTES, end);
  }
}

function frameBytes(bytes, at) {
  const length = (bytes[at] << 16) | (bytes[at + 1] << 8) | bytes[at + 2];
  if (length > FRAME_SIZE_DEFAULT) throw new Error(`a frame of ${length} bytes`);
  return FRAME_HEADER_BYTES + length;
}

module.exports = { FrameReader };
