/**
 * gRPC message framing: a flag byte, a four-byte big-endian length, and the message.
 *
 * A chunk may contain many messages or part of one. The call pulls messages from `MessageReader`,
 * so it can pause between any two. Memory use is proportional to the bytes received, never to the
 * declared length.
 */
import { gunzipSync } from 'node:zlib';
import { MESSAGE_PREFIX_BYTES, allocateBytes, assert } from '@conclave/base';

/** A large buffer grows in few steps: each costs page faults, and unwritten pages cost nothing. */
const LARGE_BYTES = 1024 * 1024;
const LARGE_GROWTH = 64;

/** The reason why a stream's messages cannot be read. */
export type FramingFailure =
  | { readonly type: 'too-large'; readonly length: number; readonly max: number }
  /** The compressed flag is set, but the request has no `grpc-encoding`. */
  | { readonly type: 'compressed' }
  | { readonly type: 'inflated-too-large'; readonly max: number }
  | { readonly type: 'not-inflated'; readonly text: string }
  | { readonly type: 'bad-flag'; readonly flag: number };

/** Splits the bytes of one stream into messages. */
export class MessageReader {
  readonly #max: number;
  readonly #isGzip: boolean;
  /** Plain HTTP has no framing, so every chunk is a message. */
  readonly #isBare: boolean;
  /** `#chunk[#at, #end)` holds the unread bytes. */
  #chunk: Uint8Array | null = null;
  #at = 0;
  #end = 0;
  /** This reader allocated `#chunk`, so it may append after `#end`. */
  #isOwn = false;
  /** The bytes of the prefix that have been read. */
  #prefixBytes = 0;
  #flag = 0;
  #announced = 0;
  /** The length of the current message, or -1 while its prefix is incomplete. */
  #length = -1;
  #body: Uint8Array | null = null;
  #bodyBytes = 0;
  #failure: FramingFailure | null = null;

  /** With `isGzip`, `messageBytesMax` limits both the compressed and the decompressed size. */
  constructor(messageBytesMax: number, isGzip = false, isBare = false) {
    assert(messageBytesMax >= 0, 'messageBytesMax is not negative');
    this.#isBare = isBare;
    this.#max = messageBytesMax;
    this.#isGzip = isGzip;
  }

  get failure(): FramingFailure | null {
    return this.#failure;
  }

  /** The length of the message that has partly arrived, or -1. */
  get pendingLength(): number {
    return this.#length;
  }

  /** The bytes of that message that have been read. */
  get pendingBytes(): number {
    return this.#bodyBytes;
  }

  /** True if the input so far ends inside a message. */
  get isInside(): boolean {
    return this.#prefixBytes > 0 || this.#length >= 0;
  }

  /** Takes ownership of `chunk[lo, hi)`. Messages are views of it where possible. */
  push(chunk: Uint8Array, lo = 0, hi = chunk.length): void {
    if (lo === hi || this.#failure !== null) return;
    if (this.#chunk !== null) {
      this.#append(this.#chunk, chunk, lo, hi);
      return;
    }
    this.#chunk = chunk;
    this.#at = lo;
    this.#end = hi;
    this.#isOwn = false;
  }

  /**
   * Appends to the unread bytes. The buffer doubles, so small chunks take amortized linear time.
   */
  #append(rest: Uint8Array, chunk: Uint8Array, lo: number, hi: number): void {
    const more = hi - lo;
    let into = rest;
    if (!this.#isOwn || this.#end + more > rest.length) {
      const unread = this.#end - this.#at;
      into = new Uint8Array((unread + more) * 2);
      into.set(rest.subarray(this.#at, this.#end), 0);
      this.#at = 0;
      this.#end = unread;
      this.#chunk = into;
      this.#isOwn = true;
    }
    into.set(chunk.subarray(lo, hi), this.#end);
    this.#end += more;
  }

  /** Returns the next message, or null if more bytes are needed or the framing is invalid. */
  next(): Uint8Array | null {
    const chunk = this.#chunk;
    if (this.#failure !== null || chunk === null) return null;
    if (this.#isBare) {
      this.#chunk = null;
      return chunk.subarray(this.#at, this.#end);
    }
    if (this.#length < 0 && !this.#readPrefix(chunk)) return null;
    const message = this.#readBody(chunk);
    return message === null || this.#flag === 0 ? message : this.#inflated(message);
  }

  /** Frees the bytes that have not been returned. Nothing may be pushed afterward. */
  discard(): void {
    this.#chunk = null;
    this.#body = null;
  }

  #inflated(message: Uint8Array): Uint8Array | null {
    const result = inflate(message, this.#max);
    if (result instanceof Uint8Array) return result;
    this.#fail(result);
    return null;
  }

  #readPrefix(chunk: Uint8Array): boolean {
    while (this.#prefixBytes < MESSAGE_PREFIX_BYTES && this.#at < this.#end) {
      const byte = chunk[this.#at++] as number;
      if (this.#prefixBytes++ === 0) {
        this.#flag = byte;
        this.#announced = 0;
      } else this.#announced = this.#announced * 256 + byte;
    }
    if (this.#prefixBytes < MESSAGE_PREFIX_BYTES) {
      this.#chunk = null;
      return false;
    }
    const flag = this.#flag;
    const length = this.#announced;
    if (flag === 1 && !this.#isGzip) return this.#fail({ type: 'compressed' });
    if (flag > 1) return this.#fail({ type: 'bad-flag', flag });
    if (length > this.#max) return this.#fail({ type: 'too-large', length, max: this.#max });
    this.#length = length;
    this.#prefixBytes = 0;
    return true;
  }

  #readBody(chunk: Uint8Array): Uint8Array | null {
    const missing = this.#length - this.#bodyBytes;
    const here = this.#end - this.#at;
    if (this.#body === null && here >= missing) {
      const message = new Uint8Array(chunk.buffer, chunk.byteOffset + this.#at, missing);
      this.#finish(missing);
      return message;
    }
    const take = here < missing ? here : missing;
    const body = this.#reserve(take);
    body.set(chunk.subarray(this.#at, this.#at + take), this.#bodyBytes);
    this.#bodyBytes += take;
    if (take < missing) {
      this.#chunk = null;
      return null;
    }
    const message = body.subarray(0, this.#length);
    this.#finish(take);
    return message;
  }

  #finish(taken: number): void {
    this.#at += taken;
    if (this.#at === this.#end) this.#chunk = null;
    this.#length = -1;
    this.#body = null;
    this.#bodyBytes = 0;
  }

  /** Returns the message buffer, grown to hold `more` additional bytes. */
  #reserve(more: number): Uint8Array {
    const needed = this.#bodyBytes + more;
    const body = this.#body;
    if (body !== null && body.length >= needed) return body;
    const growth = needed < LARGE_BYTES ? 2 : LARGE_GROWTH;
    const grown = allocateBytes(Math.min(this.#length, Math.max(4096, needed * growth)));
    if (body !== null) grown.set(body.subarray(0, this.#bodyBytes));
    this.#body = grown;
    return grown;
  }

  #fail(failure: FramingFailure): false {
    this.#failure = failure;
    this.discard();
    return false;
  }
}

/** Decompresses a gzip message, with the output limited to `max` bytes. */
function inflate(message: Uint8Array, max: number): Uint8Array | FramingFailure {
  try {
    // zlib rejects a limit of 0.
    return gunzipSync(message, { maxOutputLength: Math.max(1, max) });
  } catch (error) {
    const { code, message: text } = error as NodeJS.ErrnoException;
    if (code === 'ERR_BUFFER_TOO_LARGE') return { type: 'inflated-too-large', max };
    return { type: 'not-inflated', text };
  }
}
