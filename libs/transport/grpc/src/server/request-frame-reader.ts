/**
 * Validates the format, order and rate of a client's frames, and reports them as events. Header
 * blocks are assembled here, because no other frame may interrupt one.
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
import type { Flood, FloodCounters } from './floods.js';
import type { FrameSink } from '../http2/frame-parser.js';
import type { GrpcLimits } from '../limits.js';
import type { RequestHeaderOutcome, RequestHeaderReader } from './request-header-reader.js';
import { noSettings, type PeerSettings, readSettings, SETTINGS_MAX } from '../http2/settings.js';

/** The frames that concern the whole connection. */
export interface ServerConnectionEvents {
  /** Closes the connection with a connection error. */
  fail(code: ErrorCode, reason: string): void;
  /** Closes the connection with ENHANCE_YOUR_CALM. */
  rejectAbuse(reason: string): void;
  /** `settings` is valid only during the call. */
  onSettings(settings: PeerSettings): void;
  /** The payload is `bytes[at, at + 8)`. */
  onPing(bytes: Buffer, at: number): void;
  onPingAck(firstByte: number): void;
}

/** The frames that concern streams and flow control. */
export interface RequestStreamEvents {
  onWindowUpdate(id: number, increment: number): void;
  onReset(id: number): void;
  /** A complete header block. */
  onHeaders(id: number, isEnd: boolean, outcome: RequestHeaderOutcome): void;
  /** The start of a DATA frame. `length` counts against the flow-control windows. */
  onDataFrame(id: number, length: number): void;
  /** `bytes[lo, hi)` is a chunk of a DATA frame. */
  onDataChunk(id: number, bytes: Buffer, lo: number, hi: number, isEnd: boolean): void;
}

export class RequestFrameReader implements FrameSink {
  /** The client's first SETTINGS frame has arrived. */
  hasSettings = false;
  /** The number of frames received. */
  completed = 0;
  readonly #limits: GrpcLimits;
  readonly #events: ServerConnectionEvents;
  readonly #streams: RequestStreamEvents;
  readonly #headerReader: RequestHeaderReader;
  readonly #floods: FloodCounters;
  readonly #nowMs: () => number;
  readonly #settings: PeerSettings = noSettings();
  /** The stream and flags of a header block that awaits CONTINUATION, or 0. */
  #blockId = 0;
  #blockFlags = 0;

  constructor(
    limits: GrpcLimits,
    headerReader: RequestHeaderReader,
    floods: FloodCounters,
    nowMs: () => number,
    events: ServerConnectionEvents,
    streams: RequestStreamEvents,
  ) {
    this.#limits = limits;
    this.#headerReader = headerReader;
    this.#floods = floods;
    this.#nowMs = nowMs;
    this.#events = events;
    this.#streams = streams;
  }

  get isInsideBlock(): boolean {
    return this.#blockId !== 0;
  }

  onError(code: ErrorCode, reason: string): void {
    this.#events.fail(code, reason);
  }

  frame(type: number, flags: number, id: number, bytes: Buffer, lo: number, hi: number): void {
    if (!this.#checkOrder(type, flags, id)) return;
    const length = hi - lo;
    this.completed++;
    switch (type) {
      case Frame.HEADERS:
        this.#readHeaders(flags, id, bytes, lo, hi);
        return;
      case Frame.CONTINUATION:
        this.#readContinuation(flags, bytes, lo, hi);
        return;
      case Frame.WINDOW_UPDATE:
        if (length !== 4) this.onError(ErrorCode.FRAME_SIZE_ERROR, 'bad_window_update');
        else this.#readWindowUpdate(id, readUint32(bytes, lo) & 0x7fffffff);
        return;
      case Frame.PING:
        if (id !== 0) this.onError(ErrorCode.PROTOCOL_ERROR, 'ping_on_stream');
        else if (length !== 8) this.onError(ErrorCode.FRAME_SIZE_ERROR, 'bad_ping');
        else this.#readPing(flags, bytes, lo);
        return;
      case Frame.SETTINGS:
        this.#readSettings(flags, id, bytes, lo, hi);
        return;
      case Frame.RST_STREAM:
        if (length !== 4) this.onError(ErrorCode.FRAME_SIZE_ERROR, 'bad_reset');
        else if (id === 0) this.onError(ErrorCode.PROTOCOL_ERROR, 'reset_without_stream');
        else this.#streams.onReset(id);
        return;
      case Frame.PRIORITY:
        if (id === 0) this.onError(ErrorCode.PROTOCOL_ERROR, 'priority_without_stream');
        else if (length !== 5) this.onError(ErrorCode.FRAME_SIZE_ERROR, 'bad_priority');
        else if (this.#checkRate('too_many_priorities')) this.#checkDependency(id, bytes, lo);
        return;
      case Frame.PUSH_PROMISE:
        this.onError(ErrorCode.PROTOCOL_ERROR, 'push_from_client');
        return;
      case Frame.GOAWAY:
        if (id !== 0) this.onError(ErrorCode.PROTOCOL_ERROR, 'goaway_on_stream');
        else if (length < 8) this.onError(ErrorCode.FRAME_SIZE_ERROR, 'bad_goaway');
        else this.#checkRate('too_many_unknown_frames');
        return;
      default:
        this.#checkRate('too_many_unknown_frames');
    }
  }

  /** Returns false, and fails the connection, if the frame is out of order. */
  #checkOrder(type: number, flags: number, id: number): boolean {
    const error = frameOrderError(type, flags, id, this.#blockId, this.hasSettings);
    if (error !== null) this.onError(ErrorCode.PROTOCOL_ERROR, error);
    return error === null;
  }

  #readSettings(flags: number, id: number, bytes: Buffer, lo: number, hi: number): void {
    if (id !== 0) {
      this.onError(ErrorCode.PROTOCOL_ERROR, 'settings_on_stream');
      return;
    }
    const isAck = (flags & Flag.ACK) !== 0;
    if (isAck ? hi > lo : (hi - lo) % SETTING_BYTES !== 0) {
      this.onError(ErrorCode.FRAME_SIZE_ERROR, 'bad_settings');
      return;
    }
    this.hasSettings = true;
    if (!this.#checkRate('too_many_settings') || isAck) return;
    if (hi - lo > SETTINGS_MAX * SETTING_BYTES) {
      this.#events.rejectAbuse('too_many_settings');
      return;
    }
    const error = readSettings(bytes, lo, hi, this.#settings);
    if (error !== null) this.onError(error, 'bad_setting');
    else this.#events.onSettings(this.#settings);
  }

  #readPing(flags: number, bytes: Buffer, lo: number): void {
    if ((flags & Flag.ACK) === 0) this.#events.onPing(bytes, lo);
    else if (this.#checkRate('too_many_unknown_frames')) {
      this.#events.onPingAck(bytes[lo] as number);
    }
  }

  #readWindowUpdate(id: number, increment: number): void {
    if (!this.#checkRate('too_many_window_updates')) return;
    if (id === 0 && increment === 0) {
      this.onError(ErrorCode.PROTOCOL_ERROR, 'window_update_of_0');
    } else this.#streams.onWindowUpdate(id, increment);
  }

  #checkDependency(id: number, bytes: Buffer, at: number): boolean {
    if ((readUint32(bytes, at) & STREAM_ID_MAX) !== id) return true;
    this.onError(ErrorCode.PROTOCOL_ERROR, 'stream_depends_on_itself');
    return false;
  }

  #checkRate(kind: Flood): boolean {
    if (this.#floods.allows(kind, this.#nowMs)) return true;
    this.#events.rejectAbuse(kind);
    return false;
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
    const isEnd = isLast && (flags & Flag.END_STREAM) !== 0;
    if (isFirst) {
      if (!this.#checkOrder(Frame.DATA, flags, id)) return;
      this.completed++;
      if (id === 0) {
        this.onError(ErrorCode.PROTOCOL_ERROR, 'data_without_stream');
        return;
      }
      const isEmpty = isLast && lo === hi && !isEnd;
      if (isEmpty && !this.#checkRate('too_many_empty_frames')) return;
      this.#streams.onDataFrame(id, length);
    }
    this.#streams.onDataChunk(id, bytes, lo, hi, isEnd);
  }

  #readHeaders(flags: number, id: number, bytes: Buffer, from: number, to: number): void {
    if ((id & 1) === 0) {
      this.onError(ErrorCode.PROTOCOL_ERROR, 'even_stream_id');
      return;
    }
    let lo = from;
    let hi = to;
    if ((flags & Flag.PADDED) !== 0) {
      hi -= lo < hi ? (bytes[lo] as number) : 0;
      lo++;
    }
    if ((flags & Flag.PRIORITY) !== 0) {
      if (lo + 5 > to) lo = to + 1;
      else if (!this.#checkDependency(id, bytes, lo)) return;
      else lo += 5;
    }
    if (lo > to) {
      this.onError(ErrorCode.FRAME_SIZE_ERROR, 'headers_too_short');
      return;
    }
    if (lo > hi) {
      this.onError(ErrorCode.PROTOCOL_ERROR, 'too_much_padding');
      return;
    }
    if ((flags & Flag.END_HEADERS) === 0) {
      this.#blockId = id;
      this.#blockFlags = flags;
      if (!this.#headerReader.collect(bytes, lo, hi))
        this.#events.rejectAbuse('header_block_too_large');
    } else if (hi - lo > this.#limits.headerBlockBytesMax) {
      this.#events.rejectAbuse('header_block_too_large');
    } else this.#dispatchBlock(flags, id, this.#headerReader.read(bytes, lo, hi));
  }

  #readContinuation(flags: number, bytes: Buffer, lo: number, hi: number): void {
    if (!this.#headerReader.collect(bytes, lo, hi)) {
      this.#events.rejectAbuse('header_block_too_large');
      return;
    }
    if ((flags & Flag.END_HEADERS) === 0) return;
    const id = this.#blockId;
    this.#blockId = 0;
    this.#dispatchBlock(this.#blockFlags, id, this.#headerReader.readCollected());
  }

  #dispatchBlock(flags: number, id: number, outcome: RequestHeaderOutcome): void {
    if (outcome.type === 'broken') this.onError(ErrorCode.COMPRESSION_ERROR, 'bad_header_block');
    else this.#streams.onHeaders(id, (flags & Flag.END_STREAM) !== 0, outcome);
  }
}
