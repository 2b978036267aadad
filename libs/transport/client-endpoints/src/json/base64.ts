/**
 * Decodes base64 in `bytes` fields. The URL-safe alphabet is used if one of its characters occurs.
 * Padding may be omitted but not truncated, and line breaks are skipped.
 */
import { EMPTY_BYTES } from '@conclave/base';
import { JsonError } from './json-error.js';
import { unescapeBytes } from './text.js';

const PAD = 0x3d;
const MINUS = 0x2d;
const UNDERSCORE = 0x5f;
const NO_DIGIT = 0xff;

const STANDARD = digitsOf('+/');
const URL_SAFE = digitsOf('-_');

function digitsOf(last: string): Uint8Array {
  const digits = new Uint8Array(256).fill(NO_DIGIT);
  const alphabet = `ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789${last}`;
  for (let i = 0; i < alphabet.length; i++) digits[alphabet.charCodeAt(i)] = i;
  return digits;
}

/**
 * Decodes the JSON string `bytes[lo, hi)` into a new array. Throws a `JsonError` with the same
 * offset as Go.
 */
export function readBase64(bytes: Uint8Array, lo: number, hi: number): Uint8Array {
  if (lo === hi) return EMPTY_BYTES;
  return new Base64Decoder(unescapeBytes(bytes, lo, hi)).decode();
}

function illegal(at: number): never {
  throw new JsonError(`illegal base64 data at input byte ${at}`);
}

function isLineEnd(byte: number): boolean {
  return byte === 0x0a || byte === 0x0d;
}

class Base64Decoder {
  readonly #text: Uint8Array;
  #digits = STANDARD;
  readonly #out: Uint8Array;
  #size = 0;

  constructor(text: Uint8Array) {
    this.#text = text;
    this.#out = new Uint8Array(Math.ceil(text.length / 4) * 3);
  }

  decode(): Uint8Array {
    this.#decodeTail(this.#decodeGroups());
    return this.#out.subarray(0, this.#size);
  }

  /** The fast path: decodes complete groups of four digits, and returns the offset after them. */
  #decodeGroups(): number {
    const text = this.#text;
    const digits = this.#digits;
    const out = this.#out;
    let size = 0;
    let at = 0;
    for (; at + 4 <= text.length; at += 4) {
      const a = digits[text[at] as number] as number;
      const b = digits[text[at + 1] as number] as number;
      const c = digits[text[at + 2] as number] as number;
      const d = digits[text[at + 3] as number] as number;
      if ((a | b | c | d) >= 64) break;
      out[size++] = (a << 2) | (b >> 4);
      out[size++] = (b << 4) | (c >> 2);
      out[size++] = (c << 6) | d;
    }
    this.#size = size;
    return at;
  }

  /** Decodes from the first padding, line break or incomplete group. */
  #decodeTail(from: number): void {
    const text = this.#text;
    const group = [0, 0, 0, 0];
    let digits = 0;
    for (let at = from; at < text.length; at++) {
      const byte = text[at] as number;
      if (isLineEnd(byte)) continue;
      if (byte === PAD) {
        this.#checkPadding(at, digits);
        break;
      }
      const digit = this.#digits[byte] as number;
      if (digit === NO_DIGIT) {
        const isOther = this.#digits === STANDARD && (byte === MINUS || byte === UNDERSCORE);
        if (!isOther) illegal(at);
        this.#digits = URL_SAFE;
        return this.#decodeTail(this.#decodeGroups());
      }
      group[digits++] = digit;
      if (digits < 4) continue;
      this.#write(group, digits);
      digits = 0;
    }
    if (digits === 1) illegal(text.length - digits);
    if (digits > 0) this.#write(group, digits);
  }

  /**
   * `text[at]` is the first `=` in a group of `digits` digits. Only the rest of the padding may
   * follow.
   */
  #checkPadding(at: number, digits: number): void {
    const text = this.#text;
    if (digits < 2) illegal(at);
    let next = this.#skipLineEnds(at + 1);
    if (digits === 2) {
      if (text[next] !== PAD) illegal(next);
      next = this.#skipLineEnds(next + 1);
    }
    if (next < text.length) illegal(next);
  }

  #skipLineEnds(from: number): number {
    let at = from;
    while (at < this.#text.length && isLineEnd(this.#text[at] as number)) at++;
    return at;
  }

  #write(group: readonly number[], digits: number): void {
    const [a = 0, b = 0, c = 0, d = 0] = group;
    const out = this.#out;
    out[this.#size++] = (a << 2) | (b >> 4);
    if (digits > 2) out[this.#size++] = (b << 4) | (c >> 2);
    if (digits > 3) out[this.#size++] = (c << 6) | d;
  }
}
