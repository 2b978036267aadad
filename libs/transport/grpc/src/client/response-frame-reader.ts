/**
 * The frames of a server, one by one: are they well-formed, may they come now? What they mean is told to the
 * connection (`ServerFrameEvents`).
 *
 * Header blocks are put together and read here, since nothing may come between their parts.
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
import { AnswerHeads, type AnswerOutcome } from './response-header-reader.js';

/** What a server meant. */
export interface ServerFrameEvents {
  /** The connection ends with this error. */
  fail(code: ErrorCode, reason: string): void;
  /** The settings are borrowed. */
  settingsCame(settings: PeerSettings): void;
  /** The payload is `bytes[at, at + 8)`. */
  pingCame(bytes: Buffer, at: number): void;
  goAwayCame(lastId: number, code: number, reason: string): void;
}

/** The frames that concern streams and flow control. */
export interface ServerStreamEvents {
  windowUpdateCame(id: number, increment: number): void;
  resetCame(id: number, code: number): void;
  /** A whole header block that was not broken. */
  headCame(id: number, isEnd: boolean, outcome: AnswerOutcome): void;
  /** The first piece of a DATA frame; `length` counts for flow control. */
  dataCame(id: number, length: number): void;
  /** A piece of a DATA frame: `bytes[lo, hi)`. */
  bytesCame(id: number, bytes: Buffer, lo: number, hi: number, isEnd: boolean): void;
}

export class ServerFrames implements FrameSink {
  readonly #events: ServerFrameEvents;
  readonly #streams: ServerStreamEvents;
  readonly #heads = new AnswerHeads();
  readonly #settings: PeerSettings = noSettings();
  #hasSettings = false;
  /** A header block goes on in CONTINUATION: its stream and flags; 0 if none does. */
  #blockId = 0;
  #blockFlags = 0;

  constructor(events: ServerFrameEvents, streams: ServerStreamEvents) {
    this.#streams = streams;
    this.#events = events;
  }

  fault(code: ErrorCode, reason: string): void {
    this.#events.fail(code, reason);
  }

  frame(type: number, flags: number, id: number, bytes: Buffer, lo: number, hi: number): void {
    if (!this.#mayComeNow(type, flags, id)) return;
    const length = hi - lo;
    switch (type) {
      case Frame.HEADERS:
        this.#gotHeaders(flags, id, bytes, lo, hi);
        return;
      case Frame.CONTINUATION:
        this.#gotContinuation(flags, bytes, lo, hi);
        return;
      case Frame.WINDOW_UPDATE:
        if (length !== 4) this.fault(ErrorCode.FRAME_SIZE_ERROR, 'bad_window_update');
        else this.#streams.windowUpdateCame(id, readUint32(bytes, lo) & 0x7fffffff);
        return;
      case Frame.PING:
        if (id !== 0) this.fault(ErrorCode.PROTOCOL_ERROR, 'ping_on_stream');
        else if (length !== 8) this.fault(ErrorCode.FRAME_SIZE_ERROR, 'bad_ping');
        else if ((flags & Flag.ACK) === 0) this.#events.pingCame(bytes, lo);
        return;
      case Frame.SETTINGS:
        this.#gotSettings(flags, id, bytes, lo, hi);
        return;
      case Frame.RST_STREAM:
        if (length !== 4) this.fault(ErrorCode.FRAME_SIZE_ERROR, 'bad_reset');
        else this.#streams.resetCame(id, readUint32(bytes, lo));
        return;
      case Frame.PUSH_PROMISE:
        this.fault(ErrorCode.PROTOCOL_ERROR, 'unwanted_push');
        return;
      case Frame.GOAWAY:
        if (id !== 0) this.fault(ErrorCode.PROTOCOL_ERROR, 'goaway_on_stream');
        else if (length < 8) this.fault(ErrorCode.FRAME_SIZE_ERROR, 'bad_goaway');
        else this.#gotGoAway(bytes, lo, hi);
        return;
      default:
      // PRIORITY says nothing to a client, and what is unknown is left alone (RFC 9113 section 5.5).
    }
  }

  /** The rules of order: SETTINGS first, and nothing between the parts of a header block. */
  #mayComeNow(type: number, flags: number, id: number): boolean {
    const error = frameOrderError(type, flags, id, this.#blockId, this.#hasSettings);
    if (error !== null) this.fault(ErrorCode.PROTOCOL_ERROR, error);
    return error === null;
  }

  #gotSettings(flags: number, id: number, bytes: Buffer, lo: number, hi: number): void {
    const isAck = (flags & Flag.ACK) !== 0;
    if (id !== 0) this.fault(ErrorCode.PROTOCOL_ERROR, 'settings_on_stream');
    else if (isAck ? hi > lo : (hi - lo) % SETTING_BYTES !== 0) {
      this.fault(ErrorCode.FRAME_SIZE_ERROR, 'bad_settings');
    } else if (hi - lo > SETTINGS_MAX * SETTING_BYTES) {
      this.fault(ErrorCode.ENHANCE_YOUR_CALM, 'too_many_settings');
    } else if (!isAck) {
      this.#hasSettings = true;
      const error = readSettings(bytes, lo, hi, this.#settings);
      if (error !== null) this.fault(error, 'bad_setting');
      else this.#events.settingsCame(this.#settings);
    }
  }

  #gotGoAway(bytes: Buffer, lo: number, hi: number): void {
    const lastId = readUint32(bytes, lo) & STREAM_ID_MAX;
    const reason = bytes.toString('latin1', lo + 8, hi);
    this.#events.goAwayCame(lastId, readUint32(bytes, lo + 4), reason);
  }

  // ------------------------------------------------------------------ DATA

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
      if (!this.#mayComeNow(Frame.DATA, flags, id)) return;
      this.#streams.dataCame(id, length);
    }
    this.#streams.bytesCame(id, bytes, lo, hi, isLast && (flags & Flag.END_STREAM) !== 0);
  }

  // ------------------------------------------------------------------ HEADERS

  #gotHeaders(flags: number, id: number, bytes: Buffer, from: number, to: number): void {
    let lo = from;
    let hi = to;
    if ((flags & Flag.PADDED) !== 0) {
      hi -= lo < hi ? (bytes[lo] as number) : 0;
      lo++;
    }
    if ((flags & Flag.PRIORITY) !== 0) lo += 5;
    if (lo > hi) {
      this.fault(ErrorCode.PROTOCOL_ERROR, 'headers_too_short');
      return;
    }
    if ((flags & Flag.END_HEADERS) !== 0) {
      this.#gotBlock(flags, id, this.#heads.read(bytes, lo, hi));
      return;
    }
    this.#blockId = id;
    this.#blockFlags = flags;
    if (!this.#heads.collect(bytes, lo, hi)) this.#tooLarge();
  }

  #gotContinuation(flags: number, bytes: Buffer, lo: number, hi: number): void {
    if (!this.#heads.collect(bytes, lo, hi)) this.#tooLarge();
    else if ((flags & Flag.END_HEADERS) !== 0) {
      const id = this.#blockId;
      this.#blockId = 0;
      this.#gotBlock(this.#blockFlags, id, this.#heads.readCollected());
    }
  }

  /** The block cannot be read, so the tables are out of step from here on. */
  #tooLarge(): void {
    this.fault(ErrorCode.ENHANCE_YOUR_CALM, 'header_block_too_large');
  }

  #gotBlock(flags: number, id: number, outcome: AnswerOutcome): void {
    if (outcome.type === 'broken') this.fault(ErrorCode.COMPRESSION_ERROR, 'bad_header_block');
    else this.#streams.headCame(id, (flags & Flag.END_STREAM) !== 0, outcome);
  }
}
