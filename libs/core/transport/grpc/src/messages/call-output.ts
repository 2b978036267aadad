/**
 * The outgoing messages of one call, until they are written to DATA frames.
 *
 * `bytes` counts the unwritten bytes, including each message's prefix. The prefix has five bytes
 * for gRPC and none for plain HTTP.
 */
import {
  ChunkedMessage,
  MESSAGE_PREFIX_BYTES,
  assertEq,
  assertLe,
  putMessagePrefix,
} from '@conclave/base';

import { Frame, FRAME_HEADER_BYTES, writeFrameHeader } from '../http2/frames.js';
import type { OutBuffer } from '../http2/out-buffer.js';

/** A message queue that allocates no array for a single message. */
export class CallOutput {
  bytes = 0;
  readonly prefixBytes: number;
  #first: Uint8Array | ChunkedMessage | null = null;
  /** The bytes of the first message that have been written, including its prefix. */
  #sentBytes = 0;
  #more: (Uint8Array | ChunkedMessage)[] | null = null;
  #nextMore = 0;
  /** The queued buffers that already contain prefixed messages. */
  #framed: Set<Uint8Array | ChunkedMessage> | null = null;

  constructor(prefixBytes = MESSAGE_PREFIX_BYTES) {
    this.prefixBytes = prefixBytes;
  }

  /**
   * If there are no prefixes, the message must not be empty. A streamed message must be the last, and
   * the caller adds the size of its later chunks to `bytes`.
   */
  push(message: Uint8Array | ChunkedMessage): void {
    this.bytes +=
      this.prefixBytes + (message instanceof ChunkedMessage ? message.available : message.length);
    if (this.#first === null) this.#first = message;
    else if (this.#more === null) this.#more = [message];
    else this.#more.push(message);
  }

  /** Queues a buffer of messages that already have their prefixes. */
  pushFramed(messages: Uint8Array): void {
    assertEq(this.prefixBytes, MESSAGE_PREFIX_BYTES, 'only gRPC messages have prefixes');
    const isFirst = this.#first === null;
    this.push(messages);
    this.bytes -= this.prefixBytes;
    if (isFirst) this.#sentBytes = this.prefixBytes;
    else (this.#framed ??= new Set()).add(messages);
  }

  clear(): void {
    this.bytes = 0;
    this.#first = null;
    this.#sentBytes = 0;
    this.#more = null;
    this.#nextMore = 0;
    this.#framed = null;
  }

  /** Copies the first message if it would otherwise pin a much larger buffer. */
  own(): void {
    const first = this.#first;
    if (first === null || first instanceof ChunkedMessage) return;
    if (first.buffer.byteLength > 2 * first.length) this.#first = first.slice();
  }

  /** Writes a DATA frame with the next `length` bytes. */
  writeFrame(out: OutBuffer, id: number, length: number, flags: number): void {
    out.reserve(FRAME_HEADER_BYTES + length);
    const at = writeFrameHeader(out.bytes, out.at, length, Frame.DATA, flags, id);
    this.take(out.bytes, at, length);
    out.at = at + length;
  }

  /** Moves the next `length` bytes to `out[from]`. */
  take(out: Uint8Array, from: number, length: number): void {
    assertLe(length, this.bytes, 'length is within the queued bytes');
    this.bytes -= length;
    let at = from;
    const end = from + length;
    while (at < end) {
      const message = this.#first as Uint8Array | ChunkedMessage;
      if (this.#sentBytes < this.prefixBytes) at = this.#takePrefix(message, out, at, end);
      const lo = this.#sentBytes - this.prefixBytes;
      if (lo < 0) return;
      const take = Math.min(end - at, message.length - lo);
      if (message instanceof ChunkedMessage) message.take(out, at, take);
      else out.set(take === message.length ? message : message.subarray(lo, lo + take), at);
      at += take;
      this.#sentBytes += take;
      if (lo + take === message.length) this.#shift();
    }
  }

  #takePrefix(
    message: Uint8Array | ChunkedMessage,
    out: Uint8Array,
    from: number,
    end: number,
  ): number {
    if (this.#sentBytes === 0 && end - from >= MESSAGE_PREFIX_BYTES) {
      putMessagePrefix(message.length, out, from);
      this.#sentBytes = MESSAGE_PREFIX_BYTES;
      return from + MESSAGE_PREFIX_BYTES;
    }
    const prefix = new Uint8Array(MESSAGE_PREFIX_BYTES);
    putMessagePrefix(message.length, prefix, 0);
    let at = from;
    while (at < end && this.#sentBytes < MESSAGE_PREFIX_BYTES)
      out[at++] = prefix[this.#sentBytes++] as number;
    return at;
  }

  #shift(): void {
    this.#sentBytes = 0;
    const more = this.#more;
    if (more === null) {
      this.#first = null;
      return;
    }
    const first = more[this.#nextMore++] as Uint8Array | ChunkedMessage;
    this.#first = first;
    if (this.#framed?.delete(first) === true) this.#sentBytes = this.prefixBytes;
    if (this.#nextMore === more.length) {
      this.#more = null;
      this.#nextMore = 0;
    } else if (this.#nextMore >= 1024) {
      more.splice(0, this.#nextMore);
      this.#nextMore = 0;
    }
  }
}
