'use strict';
// Counts created watchers and events on a watch stream. Fields are skipped without decoding, to
// keep the client cheap with 100,000 watchers.

const { bytesField } = require('./workload.cjs');

const GRPC_PREFIX_BYTES = 5;
/** Single-byte tags of WatchResponse fields. */
const Tag = { CREATED: 0x18, CANCELED: 0x20, EVENTS: 0x5a };
const LENGTH_DELIMITED = 2;

/** Returns one body with `count` gRPC-framed requests to watch `key`. */
function createRequests(key, count) {
  const request = bytesField(1, bytesField(1, key));
  const frame = Buffer.alloc(GRPC_PREFIX_BYTES + request.length);
  frame.writeUInt32BE(request.length, 1);
  request.copy(frame, GRPC_PREFIX_BYTES);
  return Buffer.alloc(count * frame.length, frame);
}

class WatchStream {
  #counts;
  /** The start of a message that continues in the next frame. */
  #rest = null;

  /** `counts` is {created, canceled, events} and may be shared between streams. */
  constructor(counts) {
    this.#counts = counts;
  }

  /** Consumes the borrowed `bytes[lo, hi)`. */
  take(bytes, lo, hi) {
    if (this.#rest !== null) {
      const joined = Buffer.concat([this.#rest, bytes.subarray(lo, hi)]);
      this.#rest = null;
      this.take(joined, 0, joined.length);
      return;
    }
    let at = lo;
    while (hi - at >= GRPC_PREFIX_BYTES) {
      const end = at + GRPC_PREFIX_BYTES + bytes.readUInt32BE(at + 1);
      if (end > hi) break;
      this.#message(bytes, at + GRPC_PREFIX_BYTES, end);
      at = end;
    }
    if (at < hi) this.#rest = Buffer.from(bytes.subarray(at, hi));
  }

  #message(bytes, lo, hi) {
    let at = lo;
    while (at < hi) {
      const tag = bytes[at++];
      let value = bytes[at] & 0x7f;
      for (let scale = 0x80; bytes[at++] >= 0x80; scale *= 0x80)
        value += (bytes[at] & 0x7f) * scale;
      if (tag === Tag.EVENTS) this.#counts.events++;
      else if (tag === Tag.CREATED) this.#counts.created += value;
      else if (tag === Tag.CANCELED) this.#counts.canceled += value;
      if ((tag & 7) === LENGTH_DELIMITED) at += value;
    }
  }
}

module.exports = { WatchStream, createRequests };
