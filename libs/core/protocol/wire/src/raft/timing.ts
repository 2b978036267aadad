import type { ByteReader } from '../format/byte-reader.js';
import type { ByteWriter } from '../format/byte-writer.js';

/** Lets two members measure their round trip and compare their delays (ADR 19). In whole milliseconds. */
export interface TimingStamp {
  /** The sender's monotonic time. */
  readonly sentMs: number;
  /** A `sentMs` of the receiver, plus the time for which the sender has held it. 0 if there is none. */
  readonly echoMs: number;
  /** The usual round trip that the sender has measured on this link, at least 1. 0 if there is none. */
  readonly usualMs: number;
  /** How long the sender's own work may delay a message. */
  readonly workMs: number;
  /** The sender's commit delay without its disk: in a typical second, and in a bad one. */
  readonly delayMs: number;
  readonly peakDelayMs: number;
  /** The sender's usual round trip to a quorum. */
  readonly distanceMs: number;
}

export const TIMING_BYTES_MAX = 7 * 8;

export function putTiming(stamp: TimingStamp, w: ByteWriter): void {
  w.number(stamp.sentMs);
  w.number(stamp.echoMs);
  w.number(stamp.usualMs);
  w.number(stamp.workMs);
  w.number(stamp.delayMs);
  w.number(stamp.peakDelayMs);
  w.number(stamp.distanceMs);
}

export function readTiming(r: ByteReader): TimingStamp {
  return {
    sentMs: r.number(),
    echoMs: r.number(),
    usualMs: r.number(),
    workMs: r.number(),
    delayMs: r.number(),
    peakDelayMs: r.number(),
    distanceMs: r.number(),
  };
}
