/**
 * Queues control frames (SETTINGS, PING, RST_STREAM, WINDOW_UPDATE, GOAWAY) until the end of the
 * event-loop iteration. They are written before any HEADERS or DATA.
 *
 * `frames` counts them, to detect a peer that provokes responses and never reads them.
 */
import {
  Flag,
  Frame,
  FRAME_HEADER_BYTES,
  RST_BYTES,
  writeFrameHeader,
  writeReset,
  writeUint32,
} from './frames.js';
import type { OutBuffer } from './out-buffer.js';

/** The payloads of the server's pings. The first byte identifies the acknowledgment. */
export const KEEPALIVE_PING = new Uint8Array([1, 0, 0, 0, 0, 0, 0, 0]);
export const DRAIN_PING = new Uint8Array([2, 0, 0, 0, 0, 0, 0, 0]);

const INITIAL_BYTES = 64;
/** A larger buffer is released by `clear`. */
const RETAINED_BYTES_MAX = 1024;

export class ControlQueue {
  bytes = new Uint8Array(INITIAL_BYTES);
  length = 0;
  frames = 0;

  /** Moves the queued frames to `out`. */
  writeTo(out: OutBuffer): void {
    if (this.length === 0) return;
    out.append(this.bytes, this.length);
    this.clear();
  }

  clear(): void {
    this.length = 0;
    this.frames = 0;
    if (this.bytes.length > RETAINED_BYTES_MAX) this.bytes = new Uint8Array(INITIAL_BYTES);
  }

  #reserve(bytes: number): void {
    this.frames++;
    const needed = this.length + bytes;
    if (needed <= this.bytes.length) return;
    const grown = new Uint8Array(needed * 2);
    grown.set(this.bytes.subarray(0, this.length));
    this.bytes = grown;
  }

  settings(entries: readonly (readonly [number, number])[]): void {
    const length = entries.length * 6;
    this.#reserve(FRAME_HEADER_BYTES + length);
    let at = writeFrameHeader(this.bytes, this.length, length, Frame.SETTINGS, 0, 0);
    for (const [id, value] of entries) {
      this.bytes[at] = id >>> 8;
      this.bytes[at + 1] = id & 255;
      at = writeUint32(this.bytes, at + 2, value);
    }
    this.length = at;
  }

  settingsAck(): void {
    this.#reserve(FRAME_HEADER_BYTES);
    this.length = writeFrameHeader(this.bytes, this.length, 0, Frame.SETTINGS, Flag.ACK, 0);
  }

  /** `payload[at, at + 8)` is the payload. */
  ping(flags: number, payload: Uint8Array, at: number): void {
    this.#reserve(FRAME_HEADER_BYTES + 8);
    const end = writeFrameHeader(this.bytes, this.length, 8, Frame.PING, flags, 0);
    for (let i = 0; i < 8; i++) this.bytes[end + i] = payload[at + i] as number;
    this.length = end + 8;
  }

  reset(id: number, code: number): void {
    this.#reserve(RST_BYTES);
    this.length = writeReset(this.bytes, this.length, id, code);
  }

  windowUpdate(id: number, increment: number): void {
    this.#reserve(FRAME_HEADER_BYTES + 4);
    const end = writeFrameHeader(this.bytes, this.length, 4, Frame.WINDOW_UPDATE, 0, id);
    this.length = writeUint32(this.bytes, end, increment);
  }

  /** `reason` must be ASCII. */
  goAway(lastId: number, code: number, reason: string): void {
    const length = 8 + reason.length;
    this.#reserve(FRAME_HEADER_BYTES + length);
    let at = writeFrameHeader(this.bytes, this.length, length, Frame.GOAWAY, 0, 0);
    at = writeUint32(this.bytes, writeUint32(this.bytes, at, lastId), code);
    for (let i = 0; i < reason.length; i++) this.bytes[at++] = reason.charCodeAt(i);
    this.length = at;
  }
}
