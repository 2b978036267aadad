/**
 * Validates the format and order of a peer's frames, and reports them as events. Header blocks are
 * assembled here, because no other frame may interrupt one. The client and the server each add the
 * rules of their role.
 */
import { ErrorCode, Flag, Frame, SETTING_BYTES } from './frames.js';
import { type PeerSettings, SETTINGS_MAX, noSettings, readSettings } from './settings.js';
import type { FrameSink } from './frame-parser.js';
import { type HeaderOutcome, HeaderReader } from './header-blocks.js';

/** The frames that concern the whole connection. */
export interface ConnectionEvents {
  /** Closes the connection with a connection error. */
  fail(code: ErrorCode, reason: string): void;
  /** `settings` is valid only during the call. */
  onSettings(settings: PeerSettings): void;
  /** The payload is `bytes[at, at + 8)`. */
  onPing(bytes: Buffer, at: number): void;
}

/** The frames that concern streams and flow control. */
export interface StreamEvents<Headers> {
  onWindowUpdate(id: number, increment: number): void;
  onReset(id: number, code: number): void;
  /** A complete header block that could be decoded. */
  onHeaders(id: number, isEnd: boolean, outcome: HeaderOutcome<Headers>): void;
  /** The start of a DATA frame. `length` counts against the flow-control windows. */
  onDataFrame(id: number, length: number): void;
  /** `bytes[lo, hi)` is a chunk of a DATA frame. */
  onDataChunk(id: number, bytes: Buffer, lo: number, hi: number, isEnd: boolean): void;
}

export abstract class FrameReader<Headers extends { readonly type: string }> implements FrameSink {
  /** The peer's first SETTINGS frame has arrived. */
  hasSettings = false;
  /** The number of frames received. */
  completed = 0;
  protected abstract readonly events: ConnectionEvents;
  protected abstract readonly streams: StreamEvents<Headers>;
  protected abstract readonly headers: HeaderReader<Headers>;
  readonly #settings = noSettings();
  /** The stream and flags of a header block that awaits CONTINUATION, or 0. */
  #blockId = 0;
  #blockFlags = 0;

  /** Handles a frame other than DATA and CONTINUATION that has passed the common checks. */
  protected abstract read(...frame: Parameters<FrameSink['frame']>): void;

  /** Returns false, and fails the connection, if a DATA frame breaks a rule of this role. */
  protected abstract checkData(id: number, isEmpty: boolean): boolean;

  get isInsideBlock(): boolean {
    return this.#blockId !== 0;
  }

  onError(code: ErrorCode, reason: string): false {
    this.events.fail(code, reason);
    return false;
  }

  frame(type: number, flags: number, id: number, bytes: Buffer, lo: number, hi: number): void {
    if (!this.#checkOrder(type, flags, id)) return;
    if (type === Frame.CONTINUATION) this.#collect(flags, bytes, lo, hi);
    else if (this.#checkFormat(type, flags, id, hi - lo)) this.read(type, flags, id, bytes, lo, hi);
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
      if (!this.checkData(id, isLast && lo === hi && !isEnd)) return;
      this.streams.onDataFrame(id, length);
    }
    this.streams.onDataChunk(id, bytes, lo, hi, isEnd);
  }

  /** Counts a frame. SETTINGS must come first, and no frame may interrupt a header block. */
  #checkOrder(type: number, flags: number, id: number): boolean {
    if (this.#blockId !== 0) {
      if (type !== Frame.CONTINUATION || id !== this.#blockId)
        return this.invalid('no_continuation');
    } else if (type === Frame.CONTINUATION) return this.invalid('unexpected_continuation');
    else if (!this.hasSettings && (type !== Frame.SETTINGS || (flags & Flag.ACK) !== 0)) {
      return this.invalid('no_settings_first');
    }
    this.completed++;
    return true;
  }

  /** Checks the stream ID and the size that RFC 9113 section 6 prescribes for the type. */
  #checkFormat(type: number, flags: number, id: number, length: number): boolean {
    switch (type) {
      case Frame.WINDOW_UPDATE:
        return length === 4 || this.badSize('bad_window_update');
      case Frame.RST_STREAM:
        return length === 4 || this.badSize('bad_reset');
      case Frame.PING:
        if (id !== 0) return this.invalid('ping_on_stream');
        return length === 8 || this.badSize('bad_ping');
      case Frame.GOAWAY:
        if (id !== 0) return this.invalid('goaway_on_stream');
        return length >= 8 || this.badSize('bad_goaway');
      case Frame.SETTINGS: {
        if (id !== 0) return this.invalid('settings_on_stream');
        const excess = (flags & Flag.ACK) !== 0 ? length : length % SETTING_BYTES;
        return excess === 0 || this.badSize('bad_settings');
      }
      default:
        return true;
    }
  }

  protected invalid(reason: string): false {
    return this.onError(ErrorCode.PROTOCOL_ERROR, reason);
  }

  protected badSize(reason: string): false {
    return this.onError(ErrorCode.FRAME_SIZE_ERROR, reason);
  }

  protected abusive(reason: string): false {
    return this.onError(ErrorCode.ENHANCE_YOUR_CALM, reason);
  }

  protected readSettings(flags: number, bytes: Buffer, lo: number, hi: number): void {
    if ((flags & Flag.ACK) !== 0) return;
    if (hi - lo > SETTINGS_MAX * SETTING_BYTES) return void this.abusive('too_many_settings');
    this.hasSettings = true;
    const error = readSettings(bytes, lo, hi, this.#settings);
    if (error !== null) this.onError(error, 'bad_setting');
    else this.events.onSettings(this.#settings);
  }

  /** Handles `bytes[lo, hi)`, the fragment in a HEADERS frame. */
  protected readFragment(flags: number, id: number, bytes: Buffer, lo: number, hi: number): void {
    if ((flags & Flag.END_HEADERS) !== 0) return this.#dispatch(flags, id, bytes, lo, hi);
    this.#blockId = id;
    this.#blockFlags = flags;
    this.#collect(flags, bytes, lo, hi);
  }

  #collect(flags: number, bytes: Buffer, lo: number, hi: number): void {
    const { fragments } = this.headers;
    // A connection error, because skipping a block would desynchronize the dynamic table.
    if (!fragments.collect(bytes, lo, hi)) this.abusive('header_block_too_large');
    else if ((flags & Flag.END_HEADERS) !== 0) {
      const id = this.#blockId;
      const block = fragments.take();
      this.#blockId = 0;
      this.#dispatch(this.#blockFlags, id, block, 0, block.length);
    }
  }

  #dispatch(flags: number, id: number, bytes: Buffer, lo: number, hi: number): void {
    const outcome = this.headers.read(bytes, lo, hi);
    if (outcome.type === 'broken') this.onError(ErrorCode.COMPRESSION_ERROR, 'bad_header_block');
    else this.streams.onHeaders(id, (flags & Flag.END_STREAM) !== 0, outcome);
  }
}

/** The offset of the fragment in a HEADERS payload at `lo`, after the pad length and priority. */
export function fragmentStart(flags: number, lo: number): number {
  return lo + ((flags & Flag.PADDED) !== 0 ? 1 : 0) + ((flags & Flag.PRIORITY) !== 0 ? 5 : 0);
}

/** The end of the fragment in the HEADERS payload `bytes[lo, hi)`, before the padding. */
export function fragmentEnd(flags: number, bytes: Buffer, lo: number, hi: number): number {
  return (flags & Flag.PADDED) !== 0 && lo < hi ? hi - (bytes[lo] as number) : hi;
}
