/** Decodes JSON strings as Go does. */
import { decodeUtf8, encodeUtf8 } from '@conclave/base';
import { BACKSLASH } from './characters.js';

const SURROGATE = /[\ud800-\udfff]/;

const ESCAPES: ReadonlyMap<number, string> = new Map([
  [0x22, '"'],
  [0x5c, '\\'],
  [0x2f, '/'],
  [0x62, '\b'],
  [0x66, '\f'],
  [0x6e, '\n'],
  [0x72, '\r'],
  [0x74, '\t'],
]);

/** Decodes `bytes[lo, hi)`, the content of a well-formed string without its quotes. */
export function unescapeText(bytes: Uint8Array, lo: number, hi: number): string {
  let at = nextEscape(bytes, lo, hi);
  if (at === hi) return decodeUtf8(bytes, lo, hi);
  let text = '';
  let plain = lo;
  while (at < hi) {
    text += decodeUtf8(bytes, plain, at);
    const kind = bytes[at + 1] as number;
    if (kind === 0x75) {
      text += String.fromCharCode(hexAt(bytes, at + 2));
      plain = at + 6;
    } else {
      text += ESCAPES.get(kind) ?? '';
      plain = at + 2;
    }
    at = nextEscape(bytes, plain, hi);
  }
  text += decodeUtf8(bytes, plain, hi);
  // As in Go, a lone surrogate becomes U+FFFD.
  return SURROGATE.test(text) ? decodeUtf8(encodeUtf8(text)) : text;
}

/** Returns the offset of the next backslash, or `hi`. `indexOf` would search beyond `hi`. */
export function nextEscape(bytes: Uint8Array, lo: number, hi: number): number {
  let at = lo;
  while (at < hi && bytes[at] !== BACKSLASH) at++;
  return at;
}

function hexAt(bytes: Uint8Array, at: number): number {
  const digits = String.fromCharCode(...bytes.subarray(at, at + 4));
  return Number.parseInt(digits, 16);
}

export function toBase64(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('base64');
}
