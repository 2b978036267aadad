/**
 * Byte arrays and byte strings. Pure packages do not use Buffer.
 *
 * A *byte string* has one UTF-16 unit (0 to 255) per byte. V8 stores it with one byte per
 * character, `<` compares it bytewise, and it can be a Map key. The core packages represent keys as
 * byte strings.
 */
import { allocateBytes } from './large-allocations.js';

/** Bytes as a string with one character (0 to 255) per byte. */
export type ByteString = string;

export const EMPTY_BYTES: Uint8Array = new Uint8Array(0);

/** Compares bytewise, with the result convention of `Array.prototype.sort`. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const n = a.length < b.length ? a.length : b.length;
  for (let i = 0; i < n; i++) {
    const d = (a[i] as number) - (b[i] as number);
    if (d !== 0) return d;
  }
  return a.length - b.length;
}

export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

export function concatBytes(chunks: readonly Uint8Array[]): Uint8Array {
  let length = 0;
  for (const c of chunks) length += c.length;
  const out = allocateBytes(length);
  let at = 0;
  for (const c of chunks) {
    out.set(c, at);
    at += c.length;
  }
  return out;
}

/** A smaller buffer is not worth a copy. */
const RETAINED_BYTES_MAX = 32 * 1024;

/** Returns `view`, or a copy if it would retain a much larger buffer, such as the read of a socket. */
export function detachBytes(view: Uint8Array): Uint8Array {
  const isWasteful = view.buffer.byteLength > Math.max(RETAINED_BYTES_MAX, 2 * view.length);
  return isWasteful ? new Uint8Array(view) : view;
}

const CHUNK = 4096;
/** Up to this length, one call with a reused array of character codes is the fastest. */
const SHORT = 64;
/**
 * Up to this length, concatenation is the fastest. V8 represents longer concatenations as ropes,
 * which triples the cost of a Map lookup.
 */
const CONCAT_MAX = 12;
/** Scratch arrays, indexed by length. */
const CODES = Array.from({ length: SHORT + 1 }, (_, length) => new Array<number>(length).fill(0));

/** Copies `bytes[lo, hi)` into a byte string. */
export function toByteString(bytes: Uint8Array, lo = 0, hi = bytes.length): ByteString {
  if (hi - lo <= SHORT) return shortString(bytes, lo, hi);
  if (hi - lo <= CHUNK) {
    return String.fromCharCode.apply(null, bytes.subarray(lo, hi) as unknown as number[]);
  }
  let out = '';
  for (let at = lo; at < hi; at += CHUNK) {
    const end = at + CHUNK < hi ? at + CHUNK : hi;
    out += String.fromCharCode.apply(null, bytes.subarray(at, end) as unknown as number[]);
  }
  return out;
}

function shortString(bytes: Uint8Array, lo: number, hi: number): ByteString {
  if (hi - lo > CONCAT_MAX) {
    const codes = CODES[hi - lo] as number[];
    for (let i = 0; i < codes.length; i++) codes[i] = bytes[lo + i] as number;
    return String.fromCharCode(...codes);
  }
  let out = '';
  let i = lo;
  if (i + 8 <= hi) {
    out = String.fromCharCode(
      bytes[i] as number,
      bytes[i + 1] as number,
      bytes[i + 2] as number,
      bytes[i + 3] as number,
      bytes[i + 4] as number,
      bytes[i + 5] as number,
      bytes[i + 6] as number,
      bytes[i + 7] as number,
    );
    i += 8;
  }
  if (i + 4 <= hi) {
    out += String.fromCharCode(
      bytes[i] as number,
      bytes[i + 1] as number,
      bytes[i + 2] as number,
      bytes[i + 3] as number,
    );
    i += 4;
  }
  for (; i < hi; i++) out += String.fromCharCode(bytes[i] as number);
  return out;
}

export function fromByteString(text: ByteString): Uint8Array {
  const out = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) out[i] = text.charCodeAt(i);
  return out;
}

const HEX = '0123456789abcdef';

/** Returns lowercase hexadecimal with two digits per byte. */
export function toHex(bytes: Uint8Array): string {
  let out = '';
  for (const b of bytes) out += (HEX[b >> 4] as string) + (HEX[b & 15] as string);
  return out;
}
