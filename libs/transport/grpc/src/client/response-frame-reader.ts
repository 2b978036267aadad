/**
 * Validates the format and order of a server's frames, and reports them as events. Header blocks
 * are assembled here, because no other frame may interrupt one.
 */
import {
  frameOrderError,
  ErrorCode,
  Flag,
  Frame,
  readUint32,
  SETTING_BYTES,
  STREAM_ID_MAX,
} from '../http2/frames.js';
import type { FrameSink } from '../http2/frame-parser.js';
import { noSettings, type PeerSettings, readSettings, SETTINGS_MAX } from '../http2/settings.js';
import { ResponseHeaderReader, type ResponseHeaderOutcome } from './response-header-reader.js';

/** The frames that concern the whole connection. */
export interface ClientConnectionEvents {
  /** Closes the connection with a connection error. */
  fail(code: ErrorCode, reason: string): void;
  /** `settings` is valid only during the call. */
  onSettings(settings: PeerSettings): void;
  /** The payload is `bytes[at, at + 8)`. */
  onPing(bytes: Buffer, at: number): void;
  onGoAway(lastId: number, code: number, reason: string): void;
}

/** The frames that concern streams and flow control. */
export interface ResponseStreamEvents {
  onWindowUpdate(id: number, increment: number): void;
  onReset(id: number, code: number): void;
  /** A complete header block that could be decoded. */
  onHeaders(id: number, isEnd: boolean, outcome: ResponseHeaderOutcome): void;
  /** The start of a DATA frame. `length` counts against the flow-control windows. */
  onDataFrame(id: number, length: number): void;
  /** `bytes[lo, hi)` is a chunk of a DATA frame. */
  onDataChunk(id: number, bytes: Buffer, lo: number, hi: number, isEnd: boolean): void;
}

export class ResponseFrameReader implements FrameSink {
  readonly #events: ClientConnectionEvents;
  readonly #streams: ResponseStreamEvents;
  readonly #headerReader = new ResponseHeaderReader();
  readonly #settings: PeerSettings = noSettings();
  #hasSettings = false;
  /** The stream and flags of a header block that awaits CONTINUATION, or 0. */
  #blockId = 0;
  #blockFlags = 0;

  constructor(events: ClientConnectionEvents, streams: ResponseStreamEvents) {
    this.#streams = streams;
    this.#events = events;
  }

  onError(code: ErrorCode, reason: string): void {
    this.#events.fail(code, reason);
  }

  frame(type: number, flags: number, id: number, bytes: Buffer, lo: number, hi: number): void {
    if (!this.#checkOrder(type, flags, id)) return;
    const length = hi - lo;
    switch (type) {
      case Frame.HEADERS:
        this.#readHeaders(flags, id, bytes, lo, hi);
        return;
      case Frame.CONTINUATION:
        this.#readContinuation(flags, bytes, lo, hi);
        return;
      case Frame.WINDOW_UPDATE:
        if (length !== 4) this.onError(ErrorCode.FRAME_SIZE_ERROR, 'bad_window_update');
        else this.#streams.onWindowUpdate(id, readUint32(bytes, lo) & 0x7fffffff);
        return;
      case Frame.PING:
        if (id !== 0) this.onError(ErrorCode.PROTOCOL_ERROR, 'ping_on_stream');
        else if (length !== 8) this.onError(ErrorCode.FRAME_SIZE_ERROR, 'bad_ping');
        else if ((flags & Flag.ACK) === 0) this.#events.onPing(bytes, lo);
        return;
      case Frame.SETTINGS:
        this.#readSettings(flags, id, bytes, lo, hi);
        return;
      case Frame.RST_STREAM:
        if (length !== 4) this.onError(ErrorCode.FRAME_SIZE_ERROR, 'bad_reset');
        else this.#streams.onReset(id, readUint32(bytes, lo));
        return;
      case Frame.PUSH_PROMISE:
        this.onError(ErrorCode.PROTOCOL_ERROR, 'unwanted_push');
        return;
      case Frame.GOAWAY:
        if (id !== 0) this.onError(ErrorCode.PROTOCOL_ERROR, 'goaway_on_stream');
        else if (length < 8) this.onError(ErrorCode.FRAME_SIZE_ERROR, 'bad_goaway');
        else this.#readGoAway(bytes, lo, hi);
        return;
      default:
      // PRIORITY and unknown frames are ignored (RFC 9113 section 5.5).
    }
  }

  /** Returns false, and fails the connection, if the frame is out of order. */
  #checkOrder(type: number, flags: number, id: number): boolean {
    const error = frameOrderError(type, flags, id, this.#blockId, this.#hasSettings);
    if (error !== null) this.onError(ErrorCode.PROTOCOL_ERROR, error);
    return error === null;
  }

  #readSettings(flags: number, id: number, bytes: Buffer, lo: number, hi: number): void {
    const isAck = (flags & Flag.ACK) !== 0;
    if (id !== 0) this.onError(ErrorCode.PROTOCOL_ERROR, 'settings_on_stream');
    else if (isAck ? hi > lo : (hi - lo) % SETTING_BYTES !== 0) {
      this.onError(ErrorCode.FRAME_SIZE_ERROR, 'bad_settings');
    } else if (hi - lo > SETTINGS_MAX * SETTING_BYTES) {
      this.onError(ErrorCode.ENHANCE_YOUR_CALM, 'too_many_settings');
    } else if (!isAck) {
      this.#hasSettings = true;
      const error = readSettings(bytes, lo, hi, this.#settings);
      if (error !== null) this.onError(error, 'bad_setting');
      else this.#events.onSettings(this.#settings);
    }
  }

  #readGoAway(bytes: Buffer, lo: number, hi: number): void {
    const lastId = readUint32(bytes, lo) & STREAM_ID_MAX;
    const reason = bytes.toString('latin1', lo + 8, hi);
    this.#events.onGoAway(lastId, readUint32(bytes, lo + 4), reason);
  }

  data(
    id: number,
    flags: number,
    length: number,
    bytes: Buffer,
    lo: number,
    hi: number,
    isFirst: boolean,
    isLast: boolean,
  ): void {
    if (isFirst) {
      if (!this.#checkOrder(Frame.DATA, flags, id)) return;
      this.#streams.onDataFrame(id, length);
    }
    this.#streams.onDataChunk(id, bytes, lo, hi, isLast && (flags & Flag.END_STREAM) !== 0);
  }

  #readHeaders(flags: number, id: number, bytes: Buffer, from: number, to: number): void {
    let lo = from;
    let hi = to;
    if ((flags & Flag.PADDED) !== 0) {
      hi -= lo < hi ? (bytes[lo] as number) : 0;
      lo++;
    }
    if ((flags & Flag.PRIORITY) !== 0) lo += 5;
    if (lo > hi) {
      this.onError(ErrorCode.PROTOCOL_ERROR, 'headers_too_short');
      return;
    }
    if ((flags & Flag.END_HEADERS) !== 0) {
      this.#dispatchBlock(flags, id, this.#headerReader.read(bytes, lo, hi));
      return;
    }
    this.#blockId = id;
    this.#blockFlags = flags;
    if (!this.#headerReader.collect(bytes, lo, hi)) this.#tooLarge();
  }

  #readContinuation(flags: number, bytes: Buffer, lo: number, hi: number): void {
    if (!this.#headerReader.collect(bytes, lo, hi)) this.#tooLarge();
    else if ((flags & Flag.END_HEADERS) !== 0) {
      const id = this.#blockId;
      this.#blockId = 0;
      this.#dispatchBlock(this.#blockFlags, id, this.#headerReader.readCollected());
    }
  }

  /** A connection error, because skipping a block would desynchronize the dynamic table. */
  #tooLarge(): void {
    this.onError(ErrorCode.ENHANCE_YOUR_CALM, 'header_block_too_large');
  }

  #dispatchBlock(flags: number, id: number, outcome: ResponseHeaderOutcome): void {
    if (outcome.type === 'broken') this.onError(ErrorCode.COMPRESSION_ERROR, 'bad_header_block');
    else this.#streams.onHeaders(id, (flags & Flag.END_STREAM) !== 0, outcome);
  }
}
