/**
 * Parses JSON integers, including `7.0`, `70e-1` and `0.7e1`, which some encoders write. Fractions
 * and out-of-range values are rejected with Go's error texts.
 */
import { kindOf, mismatch } from './json-error.js';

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
