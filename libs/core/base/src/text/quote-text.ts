/** JSON encoding that escapes the same characters as Go's encoder. */
import { decodeUtf8, encodeUtf8 } from '../utf8.js';

const HEX_DIGITS = encodeUtf8('0123456789abcdef');
const UNSAFE = /[<>&\u2028\u2029]/;
/** The most that an escape adds, by the first byte of the character. */
const GROWTH = Object.assign(new Uint8Array(256), { 0x26: 5, 0x3c: 5, 0x3e: 5, 0xe2: 3 });

/** Quotes a string, escaping characters that are unsafe in HTML and scripts. */
export function quoteText(text: string): string {
  return jsonText(text);
}

/** Encodes any value. The unsafe characters can occur only inside strings. */
export function jsonText(value: unknown): string {
  const text = JSON.stringify(value);
  return UNSAFE.test(text) ? decodeUtf8(escapeUnsafe(encodeUtf8(text))) : text;
}

/** Returns the UTF-8 encoding of `quoteText(text)`. */
export function quotedBytes(text: string): Uint8Array {
  const bytes = encodeUtf8(JSON.stringify(text));
  return UNSAFE.test(text) ? escapeUnsafe(bytes) : bytes;
}

/** Returns an upper bound for the length of `quotedBytes(text)`, without allocating. */
export function quotedLengthMax(text: string): number {
  let length = 2;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    // Line separators and unpaired surrogates are escaped.
    if (code >= 0x80) length += code >> 1 === 0x1014 || code >> 11 === 0x1b ? 6 : 3;
    else if (code < 0x20) length += 6;
    else length += code === 0x22 || code === 0x5c ? 2 : 1 + (GROWTH[code] as number);
  }
  return length;
}

/** Works on bytes, because `String.replace` allocates for every match. */
function escapeUnsafe(bytes: Uint8Array): Uint8Array {
  let length = bytes.length;
  for (let at = 0; at < bytes.length; at++) length += GROWTH[bytes[at] as number] as number;
  const out = new Uint8Array(length);
  let end = 0;
  for (let at = 0; at < bytes.length; at++) {
    const code = GROWTH[bytes[at] as number] === 0 ? 0 : unsafeAt(bytes, at);
    if (code === 0) {
      out[end++] = bytes[at] as number;
      continue;
    }
    out[end++] = 0x5c;
    out[end++] = 0x75;
    for (let bit = 12; bit >= 0; bit -= 4) out[end++] = HEX_DIGITS[(code >> bit) & 15] as number;
    if (code > 0x7f) at += 2;
  }
  return out.subarray(0, end);
}

/** Returns the unsafe character that starts at `at`, or 0. */
function unsafeAt(bytes: Uint8Array, at: number): number {
  const byte = bytes[at] as number;
  if (byte === 0x3c || byte === 0x3e || byte === 0x26) return byte;
  if (byte !== 0xe2 || bytes[at + 1] !== 0x80) return 0;
  const last = bytes[at + 2] as number;
  return last >> 1 === 0x54 ? 0x2000 + (last & 0x3f) : 0;
}
