/**
 * Converts a scanned JSON value to a protobuf message. It accepts what any version of etcd accepts
 * (jsonpb up to 3.5, protojson since), and uses the error texts of jsonpb.
 *
 * - A key is the .proto name or the lowerCamelCase name, which takes precedence. The last
 *   duplicate wins. Unknown keys and `null` values are ignored.
 * - A 64-bit integer is a number or a string. `7.0` is 7.
 * - An enum is a number or a name. An unknown name is ignored.
 * - Bytes are base64 in either alphabet, with or without padding, or an array of numbers.
 *
 * Invariant: `#at` is at the start of a value or just after one, and `#next` is the index of the
 * next container in the scanner's table.
 */
import { NUMBER_MAX, assert } from '@conclave/base';
import {
  BACKSLASH,
  CLOSE_BRACE,
  CLOSE_BRACKET,
  COMMA,
  type IntegerKind,
  JsonError,
  OPEN_BRACE,
  OPEN_BRACKET,
  QUOTE,
  isDigit,
  isPlainInteger,
  kindOf,
  mismatch,
  readBase64,
  readInteger,
  unescapeText,
} from './json-values.js';
import type { EnumPlan, FieldPlan, MessagePlan } from './message-plan.js';
import { isSpace, JsonScanner, quoteByte } from './scanner.js';

/** The nesting limit for messages. A nested transaction uses two levels. */
const JSON_DEPTH_MAX = 1_024;
/** Object members and array elements per message. Limits the work to about a second. */
const JSON_VALUES_MAX = 1 << 19;
/** Elements in an array that represents bytes. No valid request is larger. */
const BYTES_MAX = 1 << 22;
/** A slot holds a field's value offset, its container index, and whether the JSON name set it. */
const SLOT_SIZE = 3;

/** An unknown enum name, which is treated as an absent value. */
const UNKNOWN = Symbol('unknown');

const N = 0x6e;
const T = 0x74;
const F = 0x66;

/** Validates the JSON text inside a string, and returns it without surrounding whitespace. */
function scanInner(bytes: Uint8Array): Uint8Array {
  const scanner = new JsonScanner();
  let result = scanner.scan(bytes, 0, bytes.length, 0);
  if (result === 'more') result = scanner.end(bytes.length);
  if (result === 'more' || scanner.error === 'unexpected EOF') {
    throw new JsonError('unexpected end of JSON input');
  }
  if (result === 'bad') throw new JsonError(scanner.error);
  for (let at = scanner.hi; at < bytes.length; at++) {
    const byte = bytes[at] as number;
    if (isSpace(byte)) continue;
    throw new JsonError(`invalid character ${quoteByte(byte)} after top-level value`);
  }
  return bytes.subarray(scanner.lo, scanner.hi);
}

/** Reads one value that a `JsonScanner` has found in `bytes`. */
export class MessageReader {
  readonly #bytes: Uint8Array;
  readonly #ends: Int32Array;
  #at: number;
  #next = 0;
  #depth = 0;
  #values = 0;
  /** A stack with the field slots of all open objects, which avoids an allocation per object. */
  #slots = new Int32Array(256);
  #slotsEnd = 0;

  /** `ends` is the scanner's table, borrowed until `read` returns. */
  constructor(bytes: Uint8Array, lo: number, ends: Int32Array) {
    this.#bytes = bytes;
    this.#at = lo;
    this.#ends = ends;
  }

  /** Throws only `JsonError`. `bytes` fields are copied. */
  read(plan: MessagePlan): object {
    return this.#message(plan) ?? plan.create();
  }

  /** Null for a JSON `null`. */
  #message(plan: MessagePlan): Record<string, unknown> | null {
    const first = this.#peek();
    if (first === N) {
      this.#skip();
      return null;
    }
    if (first !== OPEN_BRACE) mismatch(this.#kind(), 'map[string]json.RawMessage');
    if (++this.#depth > JSON_DEPTH_MAX) throw new JsonError('messages nested too deeply');
    const container = this.#next++;
    const base = this.#locateFields(plan);
    const message = plan.create();
    for (let i = 0; i < plan.fields.length; i++) {
      const at = this.#slots[base + SLOT_SIZE * i] as number;
      if (at < 0) continue;
      this.#at = at;
      this.#next = this.#slots[base + SLOT_SIZE * i + 1] as number;
      this.#field(plan.fields[i] as FieldPlan, message);
    }
    this.#slotsEnd = base;
    this.#skipContainer(container);
    this.#depth--;
    return message;
  }

  /**
   * Pushes a slot for each field, with its value offset or -1. Returns the index of the first slot.
   */
  #locateFields(plan: MessagePlan): number {
    const base = this.#slotsEnd;
    const end = base + SLOT_SIZE * plan.fields.length;
    if (end > this.#slots.length) {
      const more = new Int32Array(2 * end);
      more.set(this.#slots);
      this.#slots = more;
    }
    this.#slotsEnd = end;
    const slots = this.#slots.fill(-1, base, end);
    this.#at++;
    while (this.#skipSpace() !== CLOSE_BRACE) {
      this.#countValue();
      const named = plan.byName.get(this.#string());
      this.#skipSpace();
      this.#at++;
      this.#skipSpace();
      if (named !== undefined) {
        const slot = base + SLOT_SIZE * named.field;
        if (named.isJsonName || slots[slot + 2] === -1) {
          slots[slot] = this.#at;
          slots[slot + 1] = this.#next;
          if (named.isJsonName) slots[slot + 2] = 1;
        }
      }
      this.#skip();
      if (this.#skipSpace() === COMMA) this.#at++;
    }
    return base;
  }

  #countValue(): void {
    if (++this.#values <= JSON_VALUES_MAX) return;
    throw new JsonError(`more than ${JSON_VALUES_MAX} values in one message`);
  }

  /** Moves past the end of this container. */
  #skipContainer(container: number): void {
    this.#at = this.#ends[2 * container] as number;
    this.#next = this.#ends[2 * container + 1] as number;
  }

  #field(field: FieldPlan, message: Record<string, unknown>): void {
    const { property, isRepeated, oneof } = field.shape;
    if (isRepeated) {
      this.#elements(field, message[property] as unknown[]);
      return;
    }
    const value = field.message === null ? this.#scalar(field) : this.#message(field.message);
    if (value === null || value === UNKNOWN) return;
    if (oneof === null) message[property] = value;
    else message[oneof] = { $case: property, [property]: value };
  }

  #elements(field: FieldPlan, list: unknown[]): void {
    const first = this.#peek();
    if (first === N) return;
    if (first !== OPEN_BRACKET) mismatch(this.#kind(), '[]json.RawMessage');
    const container = this.#next++;
    this.#at++;
    while (this.#skipSpace() !== CLOSE_BRACKET) {
      this.#countValue();
      const value = field.message === null ? this.#scalar(field) : this.#message(field.message);
      if (value === null && field.message !== null) {
        throw new JsonError(`null is not a valid element of ${field.shape.name}`);
      }
      if (value !== UNKNOWN) list.push(value ?? zeroOf(field));
      if (this.#skipSpace() === COMMA) this.#at++;
    }
    this.#skipContainer(container);
  }

  /** Null for a JSON `null`. */
  #scalar(field: FieldPlan): unknown {
    if (this.#peek() === N) {
      this.#skip();
      return null;
    }
    const { kind, isNumber } = field.shape;
    if (field.enum !== null) return this.#enum(field.enum);
    switch (kind) {
      case 'bytes':
        return this.#bytesValue();
      case 'string':
        if (this.#peek() !== QUOTE) mismatch(this.#kind(), 'string');
        return this.#string();
      case 'bool':
        return this.#bool();
      case 'int32':
      case 'uint32':
        return Number(this.#integer(kind) ?? 0n);
      default: {
        const value = this.#integer(kind as IntegerKind);
        if (value === null) return isNumber ? 0 : 0n;
        return isNumber ? clamped(value) : BigInt(value);
      }
    }
  }

  #bool(): boolean {
    const first = this.#peek();
    if (first !== T && first !== F) mismatch(this.#kind(), 'bool');
    this.#skip();
    return first === T;
  }

  /** `UNKNOWN` for a name that is not known. */
  #enum(plan: EnumPlan): number | typeof UNKNOWN {
    if (this.#peek() === QUOTE) return plan.numbers.get(this.#string()) ?? UNKNOWN;
    return Number(readInteger(this.#raw(), 'int32', plan.goName));
  }

  /** A number, or a string that holds one; null if it holds `null`. */
  #integer(kind: IntegerKind): bigint | number | null {
    let raw = this.#raw();
    if (raw[0] === QUOTE) {
      raw = raw.subarray(1, -1);
      if (!isPlainInteger(raw)) raw = scanInner(raw);
      if (raw[0] === N) return null;
    }
    return readInteger(raw, kind, kind);
  }

  #bytesValue(): Uint8Array {
    const first = this.#peek();
    if (first === OPEN_BRACKET) return this.#byteArray();
    if (first !== QUOTE) mismatch(this.#kind(), '[]uint8');
    const lo = this.#at + 1;
    this.#skip();
    return readBase64(this.#bytes, lo, this.#at - 1);
  }

  #byteArray(): Uint8Array {
    const container = this.#next++;
    const list: number[] = [];
    this.#at++;
    while (this.#skipSpace() !== CLOSE_BRACKET) {
      if (list.length >= BYTES_MAX) throw new JsonError(`more than ${BYTES_MAX} bytes in an array`);
      list.push(this.#byte());
      if (this.#skipSpace() === COMMA) this.#at++;
    }
    this.#skipContainer(container);
    return Uint8Array.from(list);
  }

  #byte(): number {
    const bytes = this.#bytes;
    const lo = this.#at;
    let value = 0;
    let at = lo;
    while (at < lo + 3 && isDigit(bytes[at] as number)) {
      value = 10 * value + (bytes[at++] as number) - 0x30;
    }
    if (at > lo && value < 256 && isEnd(bytes[at])) {
      this.#at = at;
      return value;
    }
    const raw = this.#raw();
    return raw[0] === N ? 0 : Number(readInteger(raw, 'uint8', 'uint8'));
  }

  // Raw values

  #peek(): number {
    return this.#bytes[this.#at] as number;
  }

  /** Skips whitespace and returns the next byte. */
  #skipSpace(): number {
    while (isSpace(this.#bytes[this.#at] as number)) this.#at++;
    return this.#bytes[this.#at] as number;
  }

  #kind(): string {
    return kindOf(this.#peek());
  }

  /** Consumes a value and returns its bytes. */
  #raw(): Uint8Array {
    const lo = this.#at;
    this.#skip();
    return this.#bytes.subarray(lo, this.#at);
  }

  #string(): string {
    const lo = this.#at + 1;
    this.#skip();
    return unescapeText(this.#bytes, lo, this.#at - 1);
  }

  #skip(): void {
    const first = this.#peek();
    if (first === OPEN_BRACE || first === OPEN_BRACKET) this.#skipContainer(this.#next);
    else if (first === QUOTE) this.#skipString();
    else {
      while (!isEnd(this.#bytes[this.#at])) this.#at++;
    }
  }

  #skipString(): void {
    const bytes = this.#bytes;
    let at = this.#at + 1;
    while (bytes[at] !== QUOTE) at += bytes[at] === BACKSLASH ? 2 : 1;
    assert(at < bytes.length, 'a scanned string is terminated');
    this.#at = at + 1;
  }
}

function isEnd(byte: number | undefined): boolean {
  if (byte === undefined || isSpace(byte)) return true;
  return byte === COMMA || byte === CLOSE_BRACE || byte === CLOSE_BRACKET;
}

/** Clamps to the same range as the protobuf codecs. */
function clamped(value: bigint | number): number {
  const number = Number(value);
  return Math.max(-NUMBER_MAX, Math.min(NUMBER_MAX, number));
}

/** The value of a `null` array element. */
function zeroOf({ shape }: FieldPlan): unknown {
  switch (shape.kind) {
    case 'bytes':
      return new Uint8Array(0);
    case 'string':
      return '';
    case 'bool':
      return false;
    default:
      return (shape.kind === 'int64' || shape.kind === 'uint64') && !shape.isNumber ? 0n : 0;
  }
}
