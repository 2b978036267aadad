/**
 * SETTINGS frames (RFC 9113 section 6.5.2): what a peer's says, as far as we mind it, and what a server of
 * ours says first.
 */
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

/** -1: not said. Of a setting given twice the last counts. */
export interface PeerSettings {
  initialWindow: number;
  /** Streams that we may have open at a time. */
  streamsMax: number;
  /** Bytes of a header list that it takes, as HTTP/2 counts them. */
  headerListBytes: number;
  /** The smallest of them: the encoder must go through it. */
  tableBytes: number;
}

/** Nobody has so many. */
export const SETTINGS_MAX = 64;

/** Nothing was said yet. */
export function noSettings(): PeerSettings {
  return { initialWindow: -1, streamsMax: -1, headerListBytes: -1, tableBytes: -1 };
}

const FRAME_SIZE_MAX = 0xffffff;

/** Reads the entries in `bytes[lo, hi)` into `found`; answers the error of the first bad one, or null. */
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

/** Our settings, and the connection's window. */
export function queueServerSettings(control: ControlQueue, limits: GrpcLimits): void {
  // A list within the announced size always fits a block, whatever the client compresses.
  const headerBytesMax = Math.min(limits.headerBytesMax, limits.headerBlockBytesMax);
  control.settings([
    [Setting.MAX_CONCURRENT_STREAMS, limits.concurrentStreamsMax],
    [Setting.INITIAL_WINDOW_SIZE, limits.callCreditBytes],
    [Setting.MAX_HEADER_LIST_SIZE, headerBytesMax],
  ]);
  const more = limits.connectionWindowBytes - WINDOW_DEFAULT;
  if (more > 0) control.windowUpdate(0, more);
}
