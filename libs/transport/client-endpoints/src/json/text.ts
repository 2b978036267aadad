/** Decodes JSON strings as Go does. */
import { decodeUtf8, writeUtf8 } from '@conclave/base';
import { BACKSLASH } from './characters.js';

const LETTER_U = 0x75;
/** The byte that each single-character escape stands for. */
const ESCAPES = new Uint8Array(128);
for (const name of '"\\/bfnrt') {
  ESCAPES[name.charCodeAt(0)] = (JSON.parse(`"\\${name}"`) as string).charCodeAt(0);
}

/** Reports whether a backslash and `byte` form a complete escape. */
export function isShortEscape(byte: number): boolean {
  return (ESCAPES[byte] ?? 0) !== 0;
}

/** Decodes `bytes[lo, hi)`, the content of a well-formed string without its quotes. */
export function unescapeText(bytes: Uint8Array, lo: number, hi: number): string {
  return decodeUtf8(unescapeBytes(bytes, lo, hi));
}

/** Like `unescapeText`, but returns UTF-8. Without escapes, the result is a view of the input. */
export function unescapeBytes(bytes: Uint8Array, lo: number, hi: number): Uint8Array {
  const text = bytes.subarray(lo, hi);
  if (!text.includes(BACKSLASH)) return text;
  const out = new Uint8Array(text.length);
  let length = 0;
  for (let at = 0; at < text.length; at++) {
    const byte = text[at] as number;
    if (byte !== BACKSLASH) out[length++] = byte;
    else if (text[++at] !== LETTER_U) out[length++] = ESCAPES[text[at] as number] as number;
    else {
      const unit = hexValue(text, at + 1, 4);
      at += 4;
      const isEscape = text[at + 1] === BACKSLASH && text[at + 2] === LETTER_U;
      const next = unit >> 10 === 0x36 && isEscape ? hexValue(text, at + 3, 4) : 0;
      const isPair = next >> 10 === 0x37;
      if (isPair) at += 6;
      // As in Go, a lone surrogate becomes U+FFFD.
      const character = isPair ? String.fromCharCode(unit, next) : String.fromCharCode(unit);
      length = writeUtf8(character, out, length);
    }
  }
  return out.subarray(0, length);
}

/** Returns the value of `count` valid hexadecimal digits. */
export function hexValue(bytes: Uint8Array, at: number, count: number): number {
  let value = 0;
  for (let i = at; i < at + count; i++) {
    const digit = bytes[i] as number;
    value = 16 * value + (digit & 15) + (digit > 0x39 ? 9 : 0);
  }
  return value;
}

export function toBase64(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('base64');
}
