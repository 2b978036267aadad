/** Parses SETTINGS frames and builds the server's initial settings (RFC 9113 section 6.5.2). */
import type { ControlQueue } from './control-queue.js';
import {
  ErrorCode,
  FRAME_BYTES_MAX,
  readUint32,
  Setting,
  SETTING_BYTES,
  WINDOW_DEFAULT,
  WINDOW_MAX,
} from './frames.js';
import type { GrpcLimits } from '../limits.js';

/** A value is -1 if the frame omits it. If a setting is repeated, the last value is used. */
export interface PeerSettings {
  initialWindow: number;
  /** SETTINGS_MAX_CONCURRENT_STREAMS. */
  streamsMax: number;
  /** SETTINGS_MAX_HEADER_LIST_SIZE. */
  headerListBytes: number;
  /** The smallest SETTINGS_HEADER_TABLE_SIZE in the frame (RFC 7541 section 4.2). */
  tableBytes: number;
}

/** The limit on entries in one SETTINGS frame. */
export const SETTINGS_MAX = 64;

export function noSettings(): PeerSettings {
  return { initialWindow: -1, streamsMax: -1, headerListBytes: -1, tableBytes: -1 };
}

const FRAME_SIZE_MAX = 0xffffff;

/** Parses `bytes[lo, hi)` into `found`. Returns the error of the first invalid entry, or null. */
export function readSettings(
  bytes: Uint8Array,
  lo: number,
  hi: number,
  found: PeerSettings,
): ErrorCode | null {
  found.initialWindow = -1;
  found.streamsMax = -1;
  found.headerListBytes = -1;
  found.tableBytes = -1;
  for (let at = lo; at < hi; at += SETTING_BYTES) {
    const id = ((bytes[at] as number) << 8) | (bytes[at + 1] as number);
    const value = readUint32(bytes, at + 2);
    switch (id) {
      case Setting.HEADER_TABLE_SIZE:
        if (found.tableBytes < 0 || value < found.tableBytes) found.tableBytes = value;
        break;
      case Setting.ENABLE_PUSH:
        if (value > 1) return ErrorCode.PROTOCOL_ERROR;
        break;
      case Setting.MAX_CONCURRENT_STREAMS:
        found.streamsMax = value;
        break;
      case Setting.MAX_HEADER_LIST_SIZE:
        found.headerListBytes = value;
        break;
      case Setting.INITIAL_WINDOW_SIZE:
        if (value > WINDOW_MAX) return ErrorCode.FLOW_CONTROL_ERROR;
        found.initialWindow = value;
        break;
      case Setting.MAX_FRAME_SIZE:
        if (value < FRAME_BYTES_MAX || value > FRAME_SIZE_MAX) return ErrorCode.PROTOCOL_ERROR;
        break;
    }
  }
  return null;
}

/** Queues the server's SETTINGS and the initial WINDOW_UPDATE of the connection. */
export function queueServerSettings(
  control: ControlQueue,
  limits: GrpcLimits,
  windowBytes: number,
): void {
  // A list within the announced size then always fits in a block, even without compression.
  const headerBytesMax = Math.min(limits.headerBytesMax, limits.headerBlockBytesMax);
  control.settings([
    [Setting.MAX_CONCURRENT_STREAMS, limits.concurrentStreamsMax],
    [Setting.INITIAL_WINDOW_SIZE, windowBytes],
    [Setting.MAX_HEADER_LIST_SIZE, headerBytesMax],
  ]);
  const more = limits.connectionWindowBytes - WINDOW_DEFAULT;
  if (more > 0) control.windowUpdate(0, more);
}
