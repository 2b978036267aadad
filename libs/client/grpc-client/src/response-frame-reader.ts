/** Adds the client's rules to `FrameReader`. */
import {
  type ConnectionEvents,
  Flag,
  Frame,
  FrameReader,
  STREAM_ID_MAX,
  type StreamEvents,
  WINDOW_MAX,
  fragmentEnd,
  fragmentStart,
  readUint32,
} from '@conclave/grpc';
import { type ResponseFields, ResponseHeaderReader } from './response-header-reader.js';

export interface ClientConnectionEvents extends ConnectionEvents {
  onGoAway(lastId: number, code: number, reason: string): void;
}

export class ResponseFrameReader extends FrameReader<ResponseFields> {
  protected readonly headers = new ResponseHeaderReader();

  constructor(
    protected readonly events: ClientConnectionEvents,
    protected readonly streams: StreamEvents<ResponseFields>,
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
      case Frame.HEADERS: {
        const start = fragmentStart(flags, lo);
        const end = fragmentEnd(flags, bytes, lo, hi);
        if (start > end) this.invalid('headers_too_short');
        else this.readFragment(flags, id, bytes, start, end);
        return;
      }
      case Frame.WINDOW_UPDATE:
        return this.streams.onWindowUpdate(id, readUint32(bytes, lo) & WINDOW_MAX);
      case Frame.PING:
        if ((flags & Flag.ACK) === 0) this.events.onPing(bytes, lo);
        return;
      case Frame.SETTINGS:
        return this.readSettings(flags, bytes, lo, hi);
      case Frame.RST_STREAM:
        return this.streams.onReset(id, readUint32(bytes, lo));
      case Frame.PUSH_PROMISE:
        return void this.invalid('unwanted_push');
      case Frame.GOAWAY: {
        const lastId = readUint32(bytes, lo) & STREAM_ID_MAX;
        const reason = bytes.toString('latin1', lo + 8, hi);
        return this.events.onGoAway(lastId, readUint32(bytes, lo + 4), reason);
      }
      default:
      // PRIORITY and unknown frames are ignored (RFC 9113 section 5.5).
    }
  }

  protected checkData(): boolean {
    return true;
  }
}
