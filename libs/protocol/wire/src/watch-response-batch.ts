/**
 * Responses for many watchers, put together in one place and handed on stream by stream: with very
 * many of them an object for each costs more than its bytes.
 */
import { MESSAGE_HEAD_BYTES, assertLe, putMessageHead } from '@conclave/base';
import { WatchResponse } from './generated/rpc.js';

/** What is handed on at once; below what a client's stream takes before it is asked to wait. */
const PIECE_BYTES = 64 * 1024;
/** Of the events in a response that may be put here. */
export const ALIKE_BYTES_MAX = 16 * 1024;
/** Field 2, a varint. */
const TAG_WATCH_ID = 0x10;

/** Takes `count` responses at once, as `sendFramed` of `base` does; they are its own. */
export interface ManyResponses {
  sendMany(framed: Uint8Array, count: number): void;
}

export class WatchResponseBatch {
  readonly #bytes = new Uint8Array(PIECE_BYTES);
  #at = 0;
  #count = 0;
  #to: ManyResponses | null = null;

  /**
   * `header` and `events` as they stand in a response, the latter up to `ALIKE_BYTES_MAX`. It
   * leaves at the latest with `flush`.
   */
  add(to: ManyResponses, header: Uint8Array, id: number, events: Uint8Array): void {
    assertLe(events.length, ALIKE_BYTES_MAX, 'large events go by themselves');
    const size = header.length + idSize(id) + events.length;
    if (to !== this.#to || this.#at + MESSAGE_HEAD_BYTES + size > PIECE_BYTES) this.flush();
    this.#to = to;
    const out = this.#bytes;
    let at = putMessageHead(size, out, this.#at);
    out.set(header, at);
    at = putId(id, out, at + header.length);
    out.set(events, at);
    this.#at = at + events.length;
    this.#count++;
  }

  flush(): void {
    const to = this.#to;
    if (to === null) return;
    // A copy, for a client that reads slowly must not hold the room of all.
    const framed = this.#bytes.slice(0, this.#at);
    const count = this.#count;
    this.#to = null;
    this.#at = 0;
    this.#count = 0;
    to.sendMany(framed, count);
  }
}

/** Ids below are written without an array for each; others are a client's own fancy. */
const SHORT_ID_MAX = 2 ** 28;

/** Of the field; 0 is left out. */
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
