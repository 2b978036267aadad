/**
 * Encodes watch responses for many watchers into one buffer per stream. With a large fan-out,
 * allocating an object per response costs more than copying its bytes.
 */
import { MESSAGE_PREFIX_BYTES, assertLe, putMessagePrefix } from '@conclave/base';
import { WatchResponse } from './generated/rpc.js';

/** The batch size, which is below the amount at which a stream applies backpressure. */
const BATCH_BYTES = 64 * 1024;
/** The size limit for the events of a batched response. */
export const BATCHED_EVENTS_BYTES_MAX = 16 * 1024;
/** Field 2, a varint. */
const TAG_WATCH_ID = 0x10;

/** Receives `count` gRPC-framed responses and takes ownership of the buffer. */
export interface WatchBatchSink {
  sendMany(framed: Uint8Array, count: number): void;
}

export class WatchResponseBatch {
  readonly #bytes = new Uint8Array(BATCH_BYTES);
  #at = 0;
  #count = 0;
  #to: WatchBatchSink | null = null;

  /**
   * Appends a response, which is sent no later than the next `flush`. `header` and `events` are
   * encoded fields of a WatchResponse.
   */
  add(to: WatchBatchSink, header: Uint8Array, id: number, events: Uint8Array): void {
    assertLe(events.length, BATCHED_EVENTS_BYTES_MAX, 'size of batched events');
    const size = header.length + idSize(id) + events.length;
    if (to !== this.#to || this.#at + MESSAGE_PREFIX_BYTES + size > BATCH_BYTES) this.flush();
    this.#to = to;
    const out = this.#bytes;
    let at = putMessagePrefix(size, out, this.#at);
    out.set(header, at);
    at = putId(id, out, at + header.length);
    out.set(events, at);
    this.#at = at + events.length;
    this.#count++;
  }

  flush(): void {
    const to = this.#to;
    if (to === null) return;
    // Copy, because the buffer is reused while a slow client may retain the batch.
    const framed = this.#bytes.slice(0, this.#at);
    const count = this.#count;
    this.#to = null;
    this.#at = 0;
    this.#count = 0;
    to.sendMany(framed, count);
  }
}

/** Smaller IDs are encoded without allocation. Only client-chosen IDs are larger. */
const SHORT_ID_MAX = 2 ** 28;

/** Returns the size of the ID field, which is omitted for 0. */
function idSize(id: number): number {
  if (id === 0) return 0;
  if (id < 0 || id >= SHORT_ID_MAX) return longId(id).length;
  return id < 0x80 ? 2 : id < 0x4000 ? 3 : id < 0x20_0000 ? 4 : 5;
}

function putId(id: number, out: Uint8Array, at: number): number {
  if (id === 0) return at;
  if (id < 0 || id >= SHORT_ID_MAX) {
    const field = longId(id);
    out.set(field, at);
    return at + field.length;
  }
  out[at++] = TAG_WATCH_ID;
  let rest = id;
  for (; rest >= 0x80; rest >>>= 7) out[at++] = (rest & 0x7f) | 0x80;
  out[at++] = rest;
  return at;
}

function longId(watchId: number): Uint8Array {
  return WatchResponse.encode(WatchResponse.create({ watchId }));
}
