/**
 * Parses a byte stream into HTTP/2 frames. The parser handles lengths and padding, and the sink
 * interprets the frames.
 *
 * A frame within one chunk is passed on without copying. If a frame spans chunks, DATA is passed on
 * incrementally, other known types are buffered (at most 16 KiB), and unknown types are skipped.
 * The sink receives nothing after `stop` or an error.
 */
import {
  ErrorCode,
  Flag,
  Frame,
  FRAME_BYTES_MAX,
  FRAME_HEADER_BYTES,
  PREFACE,
  readUint32,
} from './frames.js';

export interface FrameSink {
  /** A frame other than DATA. The payload is `bytes[lo, hi)`, or empty for an unknown type. */
  frame(type: number, flags: number, id: number, bytes: Buffer, lo: number, hi: number): void;
  /**
   * A possibly empty chunk of a DATA frame, without padding. `length` includes the padding, and
   * counts against flow control once, at the first chunk.
   */
  data(
    id: number,
    flags: number,
    length: number,
    bytes: Buffer,
    lo: number,
    hi: number,
    isFirst: boolean,
    isLast: boolean,
  ): void;
  /** Reports a connection error. */
  onError(code: ErrorCode, reason: string): void;
}

const enum Mode {
  Preface,
  Header,
  Body,
  Data,
  Skip,
}

export class FrameParser {
  readonly #sink: FrameSink;
  #mode: Mode;
  #isStopped = false;
  readonly #header = Buffer.allocUnsafe(FRAME_HEADER_BYTES);
  /** The bytes of the preface or frame header that have been read. */
  #seen = 0;
  #length = 0;
  #type = 0;
  #flags = 0;
  #id = 0;
  /** The payload of a frame that spans chunks. */
  #body: Buffer | null = null;
  #bodyBytes = 0;
  /** The remaining payload and padding bytes. `#padding` is -1 until its length is read. */
  #left = 0;
  #padding = 0;
  #isFirst = false;

  /** `hasPreface` is true when parsing a client's bytes. */
  constructor(sink: FrameSink, hasPreface = true) {
    this.#sink = sink;
    this.#mode = hasPreface ? Mode.Preface : Mode.Header;
  }

  /** True inside a frame header or a frame other than DATA. Used to detect slow senders. */
  get isInside(): boolean {
    return this.#mode === Mode.Body || this.#mode === Mode.Skip || this.#seen > 0;
  }

  stop(): void {
    this.#isStopped = true;
    this.#body = null;
  }

  /** Returns the streams that the next chunk resets. It finds none if the chunk starts inside a header. */
  resetsIn(chunk: Buffer): Set<number> {
    const ids = new Set<number>();
    let at = chunk.length;
    if (this.#mode === Mode.Header && this.#seen === 0) at = 0;
    else if (this.#mode === Mode.Body) at = this.#length - this.#bodyBytes;
    else if (this.#mode === Mode.Data && this.#padding >= 0) at = this.#left + this.#padding;
    while (at + FRAME_HEADER_BYTES <= chunk.length) {
      if (chunk[at + 3] === Frame.RST_STREAM) ids.add(readUint32(chunk, at + 5));
      at += FRAME_HEADER_BYTES + (readUint32(chunk, at) >>> 8);
    }
    return ids;
  }

  /** Parses up to `framesMax` frames of a chunk, and returns their length. The sink may retain views of it. */
  push(chunk: Buffer, framesMax = 0x3fffffff): number {
    let at = 0;
    let frames = 0;
    while (at < chunk.length && !this.#isStopped) {
      switch (this.#mode) {
        case Mode.Preface:
          at = this.#readPreface(chunk, at);
          break;
        case Mode.Header:
          if (frames++ === framesMax) return at;
          at = this.#readHeader(chunk, at);
          break;
        case Mode.Body:
          at = this.#readBody(chunk, at);
          break;
        case Mode.Data:
          at = this.#readData(chunk, at);
          break;
        case Mode.Skip:
          at = this.#skip(chunk, at);
          break;
      }
    }
    return chunk.length;
  }

  #fail(code: ErrorCode, reason: string): void {
    this.stop();
    this.#sink.onError(code, reason);
  }

  #readPreface(chunk: Buffer, from: number): number {
    let at = from;
    while (at < chunk.length && this.#seen < PREFACE.length) {
      if (chunk[at++] !== PREFACE[this.#seen++]) {
        this.#fail(ErrorCode.PROTOCOL_ERROR, 'bad_preface');
        return at;
      }
    }
    if (this.#seen === PREFACE.length) this.#expectHeader();
    return at;
  }

  #expectHeader(): void {
    this.#mode = Mode.Header;
    this.#seen = 0;
    this.#body = null;
  }

  #readHeader(chunk: Buffer, from: number): number {
    if (this.#seen === 0 && chunk.length - from >= FRAME_HEADER_BYTES) {
      return this.#begin(chunk, from, chunk, from + FRAME_HEADER_BYTES);
    }
    let at = from;
    while (at < chunk.length && this.#seen < FRAME_HEADER_BYTES) {
      this.#header[this.#seen++] = chunk[at++] as number;
    }
    if (this.#seen < FRAME_HEADER_BYTES) return at;
    this.#seen = 0;
    return this.#begin(this.#header, 0, chunk, at);
  }

  /** Starts the frame whose header is at `header[headerAt]` and whose payload is at `chunk[at]`. */
  #begin(header: Buffer, headerAt: number, chunk: Buffer, at: number): number {
    const length = readUint32(header, headerAt) >>> 8;
    const type = header[headerAt + 3] as number;
    const flags = header[headerAt + 4] as number;
    const id = readUint32(header, headerAt + 5) & 0x7fffffff;
    if (length > FRAME_BYTES_MAX) {
      this.#fail(ErrorCode.FRAME_SIZE_ERROR, 'frame_too_large');
      return at;
    }
    this.#length = length;
    this.#type = type;
    this.#flags = flags;
    this.#id = id;
    if (type === Frame.DATA) return this.#beginData(chunk, at);
    if (type > Frame.CONTINUATION) {
      this.#left = length;
      if (length > 0) this.#mode = Mode.Skip;
      this.#sink.frame(type, flags, id, chunk, at, at);
      return at;
    }
    const end = at + length;
    if (end <= chunk.length) {
      this.#sink.frame(type, flags, id, chunk, at, end);
      return end;
    }
    this.#body = Buffer.allocUnsafeSlow(length);
    this.#bodyBytes = 0;
    this.#mode = Mode.Body;
    return at;
  }

  #readBody(chunk: Buffer, at: number): number {
    const body = this.#body as Buffer;
    const take = Math.min(chunk.length - at, this.#length - this.#bodyBytes);
    chunk.copy(body, this.#bodyBytes, at, at + take);
    this.#bodyBytes += take;
    if (this.#bodyBytes === this.#length) {
      this.#expectHeader();
      this.#sink.frame(this.#type, this.#flags, this.#id, body, 0, this.#length);
    }
    return at + take;
  }

  #skip(chunk: Buffer, at: number): number {
    const take = Math.min(chunk.length - at, this.#left);
    this.#left -= take;
    if (this.#left === 0) this.#expectHeader();
    return at + take;
  }

  #beginData(chunk: Buffer, at: number): number {
    const length = this.#length;
    const isPadded = (this.#flags & Flag.PADDED) !== 0;
    if (isPadded && length === 0) {
      this.#fail(ErrorCode.FRAME_SIZE_ERROR, 'no_pad_length');
      return at;
    }
    const end = at + length;
    if (!isPadded && end <= chunk.length) {
      this.#sink.data(this.#id, this.#flags, length, chunk, at, end, true, true);
      return end;
    }
    this.#mode = Mode.Data;
    this.#isFirst = true;
    this.#left = length;
    this.#padding = isPadded ? -1 : 0;
    return at;
  }

  #readData(chunk: Buffer, from: number): number {
    let at = from;
    if (this.#padding < 0) {
      const padding = chunk[at++] as number;
      if (padding >= this.#length) {
        this.#fail(ErrorCode.PROTOCOL_ERROR, 'too_much_padding');
        return at;
      }
      this.#padding = padding;
      this.#left = this.#length - 1 - padding;
      if (this.#left === 0) this.#emitData(chunk, at, at);
    }
    if (this.#left > 0) {
      const take = Math.min(chunk.length - at, this.#left);
      if (take === 0) return at;
      this.#left -= take;
      this.#emitData(chunk, at, at + take);
      at += take;
    }
    if (this.#left > 0 || this.#isStopped) return at;
    const padding = Math.min(chunk.length - at, this.#padding);
    this.#padding -= padding;
    if (this.#padding === 0) this.#expectHeader();
    return at + padding;
  }

  #emitData(chunk: Buffer, lo: number, hi: number): void {
    const isFirst = this.#isFirst;
    this.#isFirst = false;
    const isLast = this.#left === 0;
    this.#sink.data(this.#id, this.#flags, this.#length, chunk, lo, hi, isFirst, isLast);
  }
}
