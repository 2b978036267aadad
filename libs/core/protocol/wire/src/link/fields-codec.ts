/** The frame types, limits and fields that the codecs of link frames share. */
import { utf8Length } from '@conclave/base';
import type { ByteReader } from '../format/byte-reader.js';
import type { ByteWriter } from '../format/byte-writer.js';

export const NAME_BYTES_MAX = 1_024;
export const TEXT_BYTES_MAX = 32 * 1024;
export const CALL_ID_MAX = 0xffff_ffff;

/** The first byte of a frame. */
export const FrameType = {
  HELLO: 1,
  HELLO_RESPONSE: 2,
  REFUSAL: 3,
  OPEN: 4,
  DATA: 5,
  DATA_LAST: 6,
  HALF_CLOSE: 7,
  CANCEL: 8,
  END: 9,
  CREDIT: 10,
  PING: 11,
  PONG: 12,
  MEMBERS: 13,
  SNAPSHOT_BEGIN: 14,
  SNAPSHOT_CHUNK: 15,
  SNAPSHOT_END: 16,
  SNAPSHOT_ACK: 17,
  MEMBERS_DATED: 18,
  HEADERS: 19,
  UNARY: 20,
  RESPONSE: 21,
  CLIENT_HELLO: 22,
  WELCOME: 23,
  WRITE: 24,
  /** A prefix of a `members` frame. */
  COMMIT_DELAY: 25,
  LENGTH: 26,
  /** A prefix of a `hello` or `refusal` frame. */
  TIMELINE_STAMP: 27,
  /** A prefix of a `members` frame, before `COMMIT_DELAY`. */
  TIMELINE_SUMMARY: 28,
  /** A prefix of a `members` frame, before `TIMELINE_SUMMARY`. */
  RECOVERY_STAMP: 29,
  /** A prefix of a `members` frame, before `RECOVERY_STAMP`. */
  AUTH_STATE: 30,
  /** A prefix of a `members` frame, before `AUTH_STATE`. */
  PRIORITIES: 31,
  /** A prefix of a `members` frame, before `PRIORITIES`. */
  REVOCATIONS: 32,
} as const;

/** Truncates `text` to a length that the decoder accepts. */
export function truncate(text: string, bytesMax: number): string {
  if (utf8Length(text) <= bytesMax) return text;
  return text.slice(0, Math.floor(bytesMax / 3));
}

/** A member may have more or longer URLs than a frame allows. Encodes the first that fit. */
export function putUrls(all: readonly string[], max: number, w: ByteWriter): void {
  const urls = all.filter((url) => utf8Length(url) <= NAME_BYTES_MAX).slice(0, max);
  w.number(urls.length);
  for (const url of urls) w.string(url);
}

export function readUrls(max: number, r: ByteReader): string[] {
  return Array.from({ length: r.count(max, 1) }, () => r.string(NAME_BYTES_MAX));
}
