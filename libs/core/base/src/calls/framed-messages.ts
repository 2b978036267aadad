/**
 * Batches of messages in one buffer, each with gRPC's five-byte prefix (a zero flag and a
 * big-endian length). Batching avoids an object per message for high-volume responses.
 */
import type { ServerCall } from './call.js';

export const MESSAGE_PREFIX_BYTES = 5;

/** Writes the prefix of a message and returns the end offset. */
export function putMessagePrefix(length: number, out: Uint8Array, at: number): number {
  out[at] = 0;
  out[at + 1] = length >>> 24;
  out[at + 2] = length >>> 16;
  out[at + 3] = length >>> 8;
  out[at + 4] = length;
  return at + MESSAGE_PREFIX_BYTES;
}

/**
 * Sends a batch, or its messages one by one if the call does not support batches. Returns the same
 * as `send`.
 */
export function sendFramed(call: ServerCall, framed: Uint8Array, count: number): boolean {
  if (call.sendFramed !== undefined) return call.sendFramed(framed, count);
  const view = new DataView(framed.buffer, framed.byteOffset, framed.length);
  let hasCredit = true;
  for (let at = 0; at < framed.length;) {
    const from = at + MESSAGE_PREFIX_BYTES;
    at = from + view.getUint32(at + 1);
    hasCredit = call.send(framed.subarray(from, at));
  }
  return hasCredit;
}
