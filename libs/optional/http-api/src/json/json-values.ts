/** Decodes JSON strings, integers and bytes as Go does, with its error texts. */
import { ConclaveError, EMPTY_BYTES, decodeUtf8, writeUtf8 } from '@conclave/base';

/** Invalid JSON from a client. Uses the error texts of Go's encoding/json where it has one. */
export class JsonError extends ConclaveError<'json'> {
  constructor(message: string) {
    super('json', message);
  }
}

/** Rejects a value whose type does not match its field. */
export function mismatch(what: string, goType: string): never {
  throw new JsonError(`json: cannot unmarshal ${what} into Go value of type ${goType}`);
}

/** Returns the JSON type of the value that starts with this byte. */
export function kindOf(first: number): string {
  if (first === OPEN_BRACE) return 'object';
  if (first === OPEN_BRACKET) return 'array';
  if (first === QUOTE) return 'string';
  if (first === 0x74 || first === 0x66) return 'bool';
  return first === 0x6e ? 'null' : 'number';
}

/** The structural characters of JSON. */
export const QUOTE = 0x22;
export const BACKSLASH = 0x5c;
export const OPEN_BRACE = 0x7b;
export const CLOSE_BRACE = 0x7d;
export const OPEN_BRACKET = 0x5b;
export const CLOSE_BRACKET = 0x5d;
export const COMMA = 0x2c;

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
function unescapeBytes(bytes: Uint8Array, lo: number, hi: number): Uint8Array {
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
function hexValue(bytes: Uint8Array, at: number, count: number): number {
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

export type IntegerKind = 'int32' | 'uint32' | 'int64' | 'uint64' | 'uint8';

const SAFE_DIGITS_MAX = 15;
/** The number of digits in 2^64. */
const DIGITS_MAX = 20;
const TEXT_BYTES_MAX = 400;
const PLAIN = /^-?\d+$/;
const NUMBER = /^(-?)(\d+)(?:\.(\d+))?(?:[eE]([+-]?\d+))?$/;

const RANGES: Readonly<Record<IntegerKind, readonly [bigint, bigint]>> = Object.freeze({
  int32: [-(2n ** 31n), 2n ** 31n - 1n],
  uint32: [0n, 2n ** 32n - 1n],
  int64: [-(2n ** 63n), 2n ** 63n - 1n],
  uint64: [0n, 2n ** 64n - 1n],
  uint8: [0n, 255n],
});

/**
 * Parses JSON integers, including `7.0`, `70e-1` and `0.7e1`, which some encoders write. Fractions
 * and out-of-range values are rejected with Go's error texts.
 *
 * `raw` is one complete JSON value, and `goType` appears in errors. A small int64 is returned as a
 * number.
 */
export function readInteger(raw: Uint8Array, kind: IntegerKind, goType: string): bigint | number {
  const first = raw[0] as number;
  if (first !== 0x2d && !isDigit(first)) mismatch(kindOf(first), goType);
  const given = String.fromCharCode(...raw.subarray(0, TEXT_BYTES_MAX));
  const text =
    raw.length > TEXT_BYTES_MAX ? null : PLAIN.test(given) ? given : expandToInteger(given);
  if (text === null) return mismatch(`number ${given}`, goType);
  if (text.length <= SAFE_DIGITS_MAX && kind === 'int64') return Number(text) + 0;
  const value = BigInt(text);
  const [low, high] = RANGES[kind];
  if (value < low || value > high) mismatch(`number ${given}`, goType);
  return value;
}

/** Whether a string's content is a small positive integer, which needs no further scanning. */
export function isPlainInteger(raw: Uint8Array): boolean {
  if (raw.length === 0 || raw.length > SAFE_DIGITS_MAX) return false;
  return raw[0] !== 0x30 && raw.every(isDigit);
}

export function isDigit(byte: number): boolean {
  return byte >= 0x30 && byte <= 0x39;
}

/**
 * Expands the fraction and exponent. Returns null if the result is not an integer or exceeds 20
 * digits.
 */
function expandToInteger(text: string): string | null {
  const [, sign = '', whole = '', fraction = '', exponent = '0'] = NUMBER.exec(text) ?? [];
  const digits = (whole + fraction).replace(/^0+/, '');
  if (digits === '') return '0';
  const significant = digits.replace(/0+$/, '');
  const zeros = digits.length - significant.length - fraction.length + Number(exponent);
  if (zeros < 0 || significant.length + zeros > DIGITS_MAX) return null;
  return sign + significant + '0'.repeat(zeros);
}

const NOT_STANDARD = /[^A-Za-z0-9+/\r\n]/;
const NOT_URL_SAFE = /[^A-Za-z0-9_\r\n-]/;
/** The longest valid start of the padding, after two and after three digits of a group. */
const PADDING_AFTER_TWO = /^=[\r\n]*(=[\r\n]*)?/;
const PADDING_AFTER_THREE = /^(=[\r\n]*)/;

/**
 * Decodes base64 in `bytes` fields. The URL-safe alphabet is used if one of its characters occurs.
 * Padding may be omitted but not truncated, and line breaks are skipped.
 *
 * Decodes the JSON string `bytes[lo, hi)` into a new array. Throws a `JsonError` with the same
 * offset as Go.
 */
export function readBase64(bytes: Uint8Array, lo: number, hi: number): Uint8Array {
  if (lo === hi) return EMPTY_BYTES;
  const { buffer, byteOffset, length } = unescapeBytes(bytes, lo, hi);
  const text = Buffer.from(buffer, byteOffset, length).toString('latin1');
  // `Buffer` skips invalid characters instead of reporting them.
  const at = illegalBase64At(text);
  if (at !== null) throw new JsonError(`illegal base64 data at input byte ${at}`);
  const decoded = Buffer.from(text, 'base64');
  return new Uint8Array(decoded.buffer, decoded.byteOffset, decoded.length);
}

function illegalBase64At(text: string): number | null {
  const end = text.search(text.includes('-') || text.includes('_') ? NOT_URL_SAFE : NOT_STANDARD);
  const body = end < 0 ? text : text.slice(0, end);
  const digits = body.replaceAll('\n', '').replaceAll('\r', '').length % 4;
  if (end < 0) return digits === 1 ? text.length - 1 : null;
  if (digits < 2) return end;
  const padding = digits === 2 ? PADDING_AFTER_TWO : PADDING_AFTER_THREE;
  const [valid = '', last] = padding.exec(text.slice(end)) ?? [];
  return last !== undefined && end + valid.length === text.length ? null : end + valid.length;
}
