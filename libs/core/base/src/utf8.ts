/** UTF-8 as in Go. Invalid input becomes U+FFFD and never causes an error. */
import { toByteString } from './bytes.js';

// These classes exist in every JavaScript runtime, but the ECMAScript types omit them.
declare class TextEncoder {
  encodeInto(text: string, out: Uint8Array): { written: number };
}
declare class TextDecoder {
  constructor(label: string, options: { fatal: boolean; ignoreBOM: boolean });
  decode(bytes: Uint8Array): string;
}

const ENCODER = new TextEncoder();
const DECODER = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
/** From this length, the runtime's functions are faster than a loop despite the cost of the call. */
const NATIVE_LENGTH_MIN = 256;

const SLICE_LENGTH = 8_192;
/** Receives text whose encoded size is not known yet. It fits a slice whose escapes double its length. */
const SCRATCH = new Uint8Array(6 * SLICE_LENGTH);

/** Splits a text into short slices, but never inside a surrogate pair. */
export function* textSlices(text: string): Generator<string, void, void> {
  for (let at = 0, end = 0; at < text.length; at = end) {
    end = at + SLICE_LENGTH;
    if ((text.codePointAt(end - 1) ?? 0) > 0xffff) end--;
    yield text.slice(at, end);
  }
}

/** Returns the encoded size of `text`. */
export function utf8Length(text: string): number {
  let n = 0;
  if (text.length >= NATIVE_LENGTH_MIN) {
    for (const slice of textSlices(text)) n += ENCODER.encodeInto(slice, SCRATCH).written;
    return n;
  }
  for (let i = 0; i < text.length; i++) {
    const c = text.charCodeAt(i);
    if (c < 0x80) n += 1;
    else if (c < 0x800) n += 2;
    else if (c >= 0xd800 && c < 0xdc00 && isLow(text.charCodeAt(i + 1))) {
      n += 4;
      i++;
    } else n += 3;
  }
  return n;
}

function isLow(unit: number): boolean {
  return unit >= 0xdc00 && unit < 0xe000;
}

/** Writes `text` into `out` at `at` and returns the end offset. A lone surrogate becomes U+FFFD. */
export function writeUtf8(text: string, out: Uint8Array, at: number): number {
  if (text.length >= NATIVE_LENGTH_MIN)
    return at + ENCODER.encodeInto(text, out.subarray(at)).written;
  for (let i = 0; i < text.length; i++) {
    let c = text.charCodeAt(i);
    if (c < 0x80) {
      out[at++] = c;
      continue;
    }
    if (c < 0x800) {
      out[at++] = 0xc0 | (c >> 6);
      out[at++] = 0x80 | (c & 63);
      continue;
    }
    if (c >= 0xd800 && c < 0xe000) {
      const low = text.charCodeAt(i + 1);
      if (c < 0xdc00 && isLow(low)) {
        c = 0x10000 + ((c - 0xd800) << 10) + (low - 0xdc00);
        i++;
        out[at++] = 0xf0 | (c >> 18);
        out[at++] = 0x80 | ((c >> 12) & 63);
        out[at++] = 0x80 | ((c >> 6) & 63);
        out[at++] = 0x80 | (c & 63);
        continue;
      }
      c = 0xfffd;
    }
    out[at++] = 0xe0 | (c >> 12);
    out[at++] = 0x80 | ((c >> 6) & 63);
    out[at++] = 0x80 | (c & 63);
  }
  return at;
}

export function encodeUtf8(text: string): Uint8Array {
  if (text.length >= NATIVE_LENGTH_MIN && 3 * text.length <= SCRATCH.length)
    return SCRATCH.slice(0, writeUtf8(text, SCRATCH, 0));
  const out = new Uint8Array(utf8Length(text));
  writeUtf8(text, out, 0);
  return out;
}

const CHUNK = 4096;

/** Decodes `bytes[lo, hi)`, replacing each invalid byte with U+FFFD. */
export function decodeUtf8(bytes: Uint8Array, lo = 0, hi = bytes.length): string {
  if (hi - lo >= NATIVE_LENGTH_MIN) {
    try {
      return DECODER.decode(bytes.subarray(lo, hi));
    } catch {
      // The runtime would replace a truncated sequence as a whole, and Go replaces each byte.
    }
  }
  let i = lo;
  while (i < hi && (bytes[i] as number) < 0x80) i++;
  if (i === hi) return toByteString(bytes, lo, hi);
  const units = new Uint16Array(hi - lo);
  let n = 0;
  for (i = lo; i < hi;) {
    const b = bytes[i] as number;
    if (b < 0x80) {
      units[n++] = b;
      i++;
      continue;
    }
    const size = b >= 0xf0 && b < 0xf5 ? 4 : b >= 0xe0 ? 3 : b >= 0xc2 ? 2 : 0;
    const code = size === 0 || b >= 0xf5 ? -1 : decodeSequence(bytes, i, hi, size);
    i += code < 0 ? 1 : size;
    if (code >= 0x10000) {
      units[n++] = 0xd800 + ((code - 0x10000) >> 10);
      units[n++] = 0xdc00 + ((code - 0x10000) & 0x3ff);
    } else units[n++] = code < 0 ? 0xfffd : code;
  }
  let out = '';
  for (let at = 0; at < n; at += CHUNK) {
    const chunk = units.subarray(at, Math.min(n, at + CHUNK));
    out += String.fromCharCode.apply(null, chunk as unknown as number[]);
  }
  return out;
}

const LOWEST = [0, 0, 0x80, 0x800, 0x10000] as const;

function decodeSequence(bytes: Uint8Array, at: number, hi: number, size: number): number {
  if (at + size > hi) return -1;
  let code = (bytes[at] as number) & (0xff >> (size + 1));
  for (let k = 1; k < size; k++) {
    const b = bytes[at + k] as number;
    if ((b & 0xc0) !== 0x80) return -1;
    code = (code << 6) | (b & 63);
  }
  if (code < (LOWEST[size] as number) || code > 0x10ffff) return -1;
  if (code >= 0xd800 && code < 0xe000) return -1;
  return code;
}
