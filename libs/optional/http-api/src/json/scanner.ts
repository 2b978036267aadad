/**
 * An incremental JSON scanner. It finds the end of a value, and rejects invalid input with the
 * error texts of Go's encoding/json, which etcd's clients see.
 *
 * It accepts chunks of any size, retains no input and does not recurse. It records where each
 * container (object or array) ends, so that the reader can skip one in constant time. Rescanning at
 * each level would let a few megabytes of brackets cost minutes.
 *
 * Invariant: after the result `value`, the bytes [lo, hi) are exactly one well-formed JSON value.
 */
import { assert } from '@conclave/base';
import {
  BACKSLASH,
  CLOSE_BRACE,
  CLOSE_BRACKET,
  COMMA,
  OPEN_BRACE,
  OPEN_BRACKET,
  QUOTE,
  isDigit,
  isShortEscape,
} from './json-values.js';

/** The same limit as in Go's encoding/json. */
const DEPTH_MAX = 10_000;
/** Per value. A container costs more than its two bytes, and scanning blocks other requests. */
const CONTAINERS_MAX = 1 << 18;

export type ScanResult =
  /** The input is consumed, and the value is incomplete. */
  | 'more'
  /** `lo`, `hi` and `ends` describe a value. */
  | 'value'
  /** `error` describes the syntax error. */
  | 'bad';

const enum ScanState {
  Begin,
  /** After `[`: a value or `]`. */
  FirstElement,
  /** After `{`: a key or `}`. */
  FirstKey,
  /** After `,` in an object. */
  Key,
  AfterKey,
  AfterValue,
  String,
  Escape,
  Hex,
  Literal,
  Minus,
  Zero,
  Digits,
  Dot,
  Fraction,
  E,
  ESign,
  Exponent,
}

const COLON = 0x3a;

const LITERALS = ['true', 'false', 'null'] as const;

export function isSpace(byte: number): boolean {
  return byte === 0x20 || byte === 0x0a || byte === 0x0d || byte === 0x09;
}

function isHex(byte: number): boolean {
  const lower = byte | 0x20;
  return isDigit(byte) || (lower >= 0x61 && lower <= 0x66);
}

/** Quotes a byte as Go's error messages do. */
export function quoteByte(byte: number): string {
  if (byte === 0x27) return "'\\''";
  if (byte === QUOTE) return `'"'`;
  if (byte === BACKSLASH) return "'\\\\'";
  if (byte >= 0x07 && byte <= 0x0d) return `'\\${'abtnvfr'.charAt(byte - 0x07)}'`;
  if (byte < 0x20 || byte === 0x7f) return `'\\x${byte.toString(16).padStart(2, '0')}'`;
  const isInvisible = (byte >= 0x80 && byte <= 0xa0) || byte === 0xad;
  return isInvisible ? `'\\u00${byte.toString(16)}'` : `'${String.fromCharCode(byte)}'`;
}

export class JsonScanner {
  /**
   * The offsets of the value, or -1. `lo` is set at its first byte, and `hi` once it is complete.
   */
  lo = -1;
  hi = -1;
  error = '';
  /** Two entries per container: its end offset, and the index of the first container after it. */
  ends = new Int32Array(32);
  #containers = 0;
  #state: ScanState = ScanState.Begin;
  /** The stack of open containers: `n` for an object, `-n - 1` for an array. */
  #open = new Int32Array(16);
  #depth = 0;
  #isKey = false;
  #literal = '';
  #left = 0;

  /** Prepares for the next value. */
  reset(): void {
    this.lo = -1;
    this.hi = -1;
    this.#containers = 0;
    this.#state = ScanState.Begin;
    this.#depth = 0;
  }

  /** Scans `bytes[from, to)`. `offset` is the position of `bytes[from]` in the whole input. */
  scan(bytes: Uint8Array, from: number, to: number, offset: number): ScanResult {
    assert(this.hi < 0 && this.error === '', 'a scanner is reset before its next value');
    let at = from;
    while (at < to) {
      if (this.#state === ScanState.String) {
        at = this.#skipText(bytes, at, to);
        if (at === to) break;
      }
      const byte = bytes[at] as number;
      if (!this.#isInside() && isSpace(byte)) {
        at++;
        continue;
      }
      const isUsed = this.#step(byte, offset + at - from);
      if (this.error !== '') return 'bad';
      if (isUsed) at++;
      if (this.hi >= 0) return 'value';
    }
    return 'more';
  }

  /** Signals the end of the input, which completes a trailing number. */
  end(offset: number): ScanResult {
    if (this.lo < 0) return 'more';
    if (this.#depth === 0 && this.#isNumber()) this.hi = offset;
    else this.error = 'unexpected EOF';
    return this.hi >= 0 ? 'value' : 'bad';
  }

  /** Whether the scanner is inside a string, number or literal, where whitespace is significant. */
  #isInside(): boolean {
    return this.#state >= ScanState.String;
  }

  #isNumber(): boolean {
    const state = this.#state;
    const isComplete =
      state === ScanState.Zero || state === ScanState.Digits || state === ScanState.Fraction;
    return isComplete || state === ScanState.Exponent;
  }

  /** Returns the offset of the next quote, backslash or control character. */
  #skipText(bytes: Uint8Array, from: number, to: number): number {
    let at = from;
    while (at < to) {
      const byte = bytes[at] as number;
      if (byte === QUOTE || byte === BACKSLASH || byte < 0x20) break;
      at++;
    }
    return at;
  }

  /** Returns whether the byte was consumed. The byte that terminates a number is not. */
  #step(byte: number, offset: number): boolean {
    switch (this.#state) {
      case ScanState.Begin:
        this.#begin(byte, offset);
        return true;
      case ScanState.FirstElement:
        if (byte === CLOSE_BRACKET) this.#close(byte, offset);
        else this.#begin(byte, offset);
        return true;
      case ScanState.FirstKey:
        if (byte === CLOSE_BRACE) this.#close(byte, offset);
        else this.#beginKey(byte);
        return true;
      case ScanState.Key:
        this.#beginKey(byte);
        return true;
      case ScanState.AfterKey:
        if (byte === COLON) this.#state = ScanState.Begin;
        else this.#fail(byte, 'after object key');
        return true;
      case ScanState.AfterValue:
        this.#afterValue(byte, offset);
        return true;
      case ScanState.String:
        this.#inString(byte, offset);
        return true;
      case ScanState.Escape:
        this.#inEscape(byte);
        return true;
      case ScanState.Hex:
        if (!isHex(byte)) this.#fail(byte, 'in \\u hexadecimal character escape');
        else if (--this.#left === 0) this.#state = ScanState.String;
        return true;
      case ScanState.Literal:
        this.#inLiteral(byte, offset);
        return true;
      default:
        return this.#inNumber(byte, offset);
    }
  }

  #begin(byte: number, offset: number): void {
    if (this.lo < 0) this.lo = offset;
    if (byte === OPEN_BRACE || byte === OPEN_BRACKET) this.#openContainer(byte);
    else if (byte === QUOTE) {
      this.#isKey = false;
      this.#state = ScanState.String;
    } else if (byte === 0x2d) this.#state = ScanState.Minus;
    else if (byte === 0x30) this.#state = ScanState.Zero;
    else if (isDigit(byte)) this.#state = ScanState.Digits;
    else {
      const literal = LITERALS.find((word) => word.charCodeAt(0) === byte);
      if (literal === undefined) this.#fail(byte, 'looking for beginning of value');
      else {
        this.#literal = literal;
        this.#left = literal.length - 1;
        this.#state = ScanState.Literal;
      }
    }
  }

  #beginKey(byte: number): void {
    if (byte !== QUOTE) this.#fail(byte, 'looking for beginning of object key string');
    else {
      this.#isKey = true;
      this.#state = ScanState.String;
    }
  }

  #openContainer(byte: number): void {
    if (this.#depth >= DEPTH_MAX) {
      this.#fail(byte, 'exceeded max depth');
      return;
    }
    if (this.#containers >= CONTAINERS_MAX) {
      this.error = `more than ${CONTAINERS_MAX} objects and arrays in one message`;
      return;
    }
    const n = this.#containers++;
    this.#open = ensureCapacity(this.#open, this.#depth + 1);
    this.ends = ensureCapacity(this.ends, 2 * n + 2);
    const isObject = byte === OPEN_BRACE;
    this.#open[this.#depth++] = isObject ? n : -n - 1;
    this.#state = isObject ? ScanState.FirstKey : ScanState.FirstElement;
  }

  #isInObject(): boolean {
    return (this.#open[this.#depth - 1] as number) >= 0;
  }

  #close(byte: number, offset: number): void {
    const open = this.#open[--this.#depth] as number;
    const n = open >= 0 ? open : -open - 1;
    assert(open >= 0 === (byte === CLOSE_BRACE), 'a closing bracket matches its opening bracket');
    this.ends[2 * n] = offset + 1;
    this.ends[2 * n + 1] = this.#containers;
    this.#ended(offset + 1);
  }

  /** Completes a value whose end offset is `hi`. */
  #ended(hi: number): void {
    this.#state = ScanState.AfterValue;
    if (this.#depth === 0) this.hi = hi;
  }

  #afterValue(byte: number, offset: number): void {
    if (this.#isInObject()) {
      if (byte === COMMA) this.#state = ScanState.Key;
      else if (byte === CLOSE_BRACE) this.#close(byte, offset);
      else this.#fail(byte, 'after object key:value pair');
    } else if (byte === COMMA) this.#state = ScanState.Begin;
    else if (byte === CLOSE_BRACKET) this.#close(byte, offset);
    else this.#fail(byte, 'after array element');
  }

  #inString(byte: number, offset: number): void {
    if (byte === QUOTE) {
      if (this.#isKey) this.#state = ScanState.AfterKey;
      else this.#ended(offset + 1);
    } else if (byte === BACKSLASH) this.#state = ScanState.Escape;
    else this.#fail(byte, 'in string literal');
  }

  #inEscape(byte: number): void {
    if (byte === 0x75) {
      this.#left = 4;
      this.#state = ScanState.Hex;
    } else if (isShortEscape(byte)) this.#state = ScanState.String;
    else this.#fail(byte, 'in string escape code');
  }

  #inLiteral(byte: number, offset: number): void {
    const wanted = this.#literal[this.#literal.length - this.#left] as string;
    if (byte !== wanted.charCodeAt(0)) {
      this.#fail(byte, `in literal ${this.#literal} (expecting '${wanted}')`);
    } else if (--this.#left === 0) this.#ended(offset + 1);
  }

  #inNumber(byte: number, offset: number): boolean {
    const digit = isDigit(byte);
    switch (this.#state) {
      case ScanState.Minus:
        if (!digit) this.#fail(byte, 'in numeric literal');
        else this.#state = byte === 0x30 ? ScanState.Zero : ScanState.Digits;
        return true;
      case ScanState.Dot:
        if (!digit) this.#fail(byte, 'after decimal point in numeric literal');
        else this.#state = ScanState.Fraction;
        return true;
      case ScanState.E:
        if (byte === 0x2b || byte === 0x2d) {
          this.#state = ScanState.ESign;
          return true;
        }
        return this.#exponent(byte, digit);
      case ScanState.ESign:
        return this.#exponent(byte, digit);
      default:
        return this.#continueNumber(byte, digit, offset);
    }
  }

  #exponent(byte: number, digit: boolean): boolean {
    if (!digit) this.#fail(byte, 'in exponent of numeric literal');
    else this.#state = ScanState.Exponent;
    return true;
  }

  /** Handles the states in which a number may end. */
  #continueNumber(byte: number, digit: boolean, offset: number): boolean {
    const state = this.#state;
    if (digit && state !== ScanState.Zero) return true;
    const isE = (byte | 0x20) === 0x65;
    if (byte === 0x2e && (state === ScanState.Zero || state === ScanState.Digits))
      this.#state = ScanState.Dot;
    else if (isE && state !== ScanState.Exponent) this.#state = ScanState.E;
    else {
      this.#ended(offset);
      return false;
    }
    return true;
  }

  #fail(byte: number, context: string): void {
    this.error = `invalid character ${quoteByte(byte)} ${context}`;
  }
}

function ensureCapacity(array: Int32Array<ArrayBuffer>, length: number): Int32Array<ArrayBuffer> {
  if (length <= array.length) return array;
  const more = new Int32Array(2 * array.length);
  more.set(array);
  return more;
}
