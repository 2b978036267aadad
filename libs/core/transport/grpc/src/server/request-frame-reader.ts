/** Adds the server's rules to `FrameReader`, including the rate limits for a client's frames. */
import { Flag, Frame, STREAM_ID_MAX, WINDOW_MAX, readUint32 } from '../http2/frames.js';
import {
  type ConnectionEvents,
  FrameReader,
  type StreamEvents,
  fragmentEnd,
  fragmentStart,
} from '../http2/frame-reader.js';
import { type DecodedRequest, RequestHeaderReader } from './request-header-reader.js';
import { type Flood, FloodCounters } from './floods.js';
import type { GrpcLimits } from '../limits.js';

export interface ServerConnectionEvents extends ConnectionEvents {
  readonly limits: GrpcLimits;
  readonly floods: FloodCounters;
  onPingAck(firstByte: number): void;
}

const nowMs = (): number => performance.now();

export class RequestFrameReader extends FrameReader<DecodedRequest> {
  constructor(
    protected readonly events: ServerConnectionEvents,
    protected readonly streams: StreamEvents<DecodedRequest>,
    protected readonly headers: RequestHeaderReader,
  ) {
    super();
  }

  protected read(
    type: number,
    flags: number,
    id: number,
    bytes: Buffer,
    lo: number,
    hi: number,
  ): void {
    switch (type) {
      case Frame.HEADERS:
        return this.#readHeaders(flags, id, bytes, lo, hi);
      case Frame.WINDOW_UPDATE:
        return this.#readWindowUpdate(id, readUint32(bytes, lo) & WINDOW_MAX);
      case Frame.PING:
        if ((flags & Flag.ACK) === 0) this.events.onPing(bytes, lo);
        else if (this.#checkRate('too_many_unknown_frames'))
          this.events.onPingAck(bytes[lo] as number);
        return;
      case Frame.SETTINGS:
        if (this.#checkRate('too_many_settings')) this.readSettings(flags, bytes, lo, hi);
        return;
      case Frame.RST_STREAM:
        if (id === 0) this.invalid('reset_without_stream');
        else this.streams.onReset(id, readUint32(bytes, lo));
        return;
      case Frame.PRIORITY:
        if (id === 0) this.invalid('priority_without_stream');
        else if (hi - lo !== 5) this.badSize('bad_priority');
        else if (this.#checkRate('too_many_priorities')) this.#checkDependency(id, bytes, lo);
        return;
      case Frame.PUSH_PROMISE:
        return void this.invalid('push_from_client');
      default:
        // GOAWAY has no effect either.
        this.#checkRate('too_many_unknown_frames');
    }
  }

  protected checkData(id: number, isEmpty: boolean): boolean {
    if (id === 0) return this.invalid('data_without_stream');
    return !isEmpty || this.#checkRate('too_many_empty_frames');
  }

  #readWindowUpdate(id: number, increment: number): void {
    if (!this.#checkRate('too_many_window_updates')) return;
    if (id === 0 && increment === 0) this.invalid('window_update_of_0');
    else this.streams.onWindowUpdate(id, increment);
  }

  #readHeaders(flags: number, id: number, bytes: Buffer, lo: number, hi: number): void {
    const start = fragmentStart(flags, lo);
    const end = fragmentEnd(flags, bytes, lo, hi);
    if ((id & 1) === 0) this.invalid('even_stream_id');
    else if (start > hi) this.badSize('headers_too_short');
    else if ((flags & Flag.PRIORITY) !== 0 && !this.#checkDependency(id, bytes, start - 5)) return;
    else if (start > end) this.invalid('too_much_padding');
    else if (end - start > this.events.limits.headerBlockBytesMax)
      this.abusive('header_block_too_large');
    else this.readFragment(flags, id, bytes, start, end);
  }

  #checkDependency(id: number, bytes: Buffer, at: number): boolean {
    return (
      (readUint32(bytes, at) & STREAM_ID_MAX) !== id || this.invalid('stream_depends_on_itself')
    );
  }

  #checkRate(kind: Flood): boolean {
    return this.events.floods.allows(kind, nowMs) || this.abusive(kind);
  }
}
