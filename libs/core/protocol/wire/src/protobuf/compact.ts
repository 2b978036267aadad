/**
 * Table-driven codecs for rarely sent messages and for browser bundles. They are compatible with the
 * straight-line codecs, slower, and an eighth of the size.
 *
 * A schema is a list of fields of the form `name@oneof:kind*?number`. `@oneof`, `*` (repeated) and
 * `?` (nullable) are optional. The kinds are:
 *
 *   b bytes   s string   o bool   i int32 or enum   u uint32   m message (next in `refs`)
 *   n, N int64 and uint64 as numbers   l, L int64 and uint64 as bigints
 */
import { EMPTY_BYTES } from '@conclave/base';
import { ByteWriter } from '../format/byte-writer.js';
import type { Codec } from './codec.js';
import { Reader } from './reader.js';
import { writeBigint, writeInt32, writeNumber, writeUint32 } from './writer.js';

type Values = Record<string, unknown>;

interface Field {
  readonly name: string;
  readonly oneof: string | undefined;
  readonly kind: string;
  readonly isRepeated: boolean;
  readonly isOptional: boolean;
  readonly number: number;
  readonly ref: Codec<object> | null;
}

const FIELD = /(\w+)(?:@(\w+))?:(\w)(\*?)(\??)(\d+)/g;
const DEFAULTS: Values = { b: EMPTY_BYTES, s: '', o: false, m: null, l: 0n, L: 0n };

/** Returns the codecs of a message's `m` fields, in order. */
type Refs = () => readonly Codec<object>[];

/** Returns a codec without a type name, which keeps browser bundles small. */
export function compact(text: string, refs: Refs = () => []): Codec<object> {
  return new Compact(text, refs);
}

export function tableCodec<T>(typeName: string, text: string, refs?: Refs): Codec<T> {
  return Object.assign(compact(text, refs), { typeName }) as Codec<T>;
}

class Compact implements Codec<Values> {
  readonly typeName: string = 'message';
  readonly #text: string;
  readonly #refs: Refs;
  #fields: readonly Field[] | null = null;
  readonly #byTag = new Map<number, Field>();
  readonly #names = new Map<number, string>();

  constructor(text: string, refs: Refs) {
    this.#text = text;
    this.#refs = refs;
  }

  /** Parses the schema on first use, because messages may refer to each other. */
  #all(): readonly Field[] {
    if (this.#fields !== null) return this.#fields;
    const refs = this.#refs().values();
    this.#fields = [...this.#text.matchAll(FIELD)].map((found) => {
      const [, name = '', oneof, kind = '', repeated, optional, number] = found;
      const field: Field = {
        name,
        oneof,
        kind,
        number: Number(number),
        isRepeated: repeated !== '',
        isOptional: optional !== '',
        ref: kind === 'm' ? (refs.next().value as Codec<object>) : null,
      };
      this.#byTag.set(field.number * 8 + (hasLength(kind) ? 2 : 0), field);
      // etcd's decoding errors use the Go names of fields.
      this.#names.set(field.number, name.charAt(0).toUpperCase() + name.slice(1));
      return field;
    });
    return this.#fields;
  }

  create(given?: Partial<Values>): Values {
    const message: Values = {};
    for (const { name, oneof, kind, isRepeated, isOptional } of this.#all()) {
      if (oneof !== undefined) message[oneof] = null;
      else if (isRepeated) message[name] = [];
      else message[name] = isOptional ? null : kind in DEFAULTS ? DEFAULTS[kind] : 0;
    }
    return Object.assign(message, given);
  }

  sizeOf(message: Values): number {
    return this.encode(message).length;
  }

  write(message: Values, out: Uint8Array, at: number): number {
    const bytes = this.encode(message);
    out.set(bytes, at);
    return at + bytes.length;
  }

  encode(message: Values): Uint8Array {
    const w = new ByteWriter(64);
    for (const field of this.#all()) {
      const { name, oneof, kind, isRepeated, isOptional } = field;
      const holder = oneof === undefined ? message : (message[oneof] as Values | null);
      if (oneof !== undefined && holder?.['$case'] !== name) continue;
      const value = holder?.[name];
      if (!isRepeated) {
        if (oneof === undefined && isAbsent(value, isOptional)) continue;
        put(field, value, w);
      } else if (hasLength(kind)) for (const one of value as unknown[]) put(field, one, w);
      else putPacked(field, value as unknown[], w);
    }
    return w.finish();
  }

  decode(bytes: Uint8Array, lo = 0, hi = bytes.length): Values {
    const message = this.create();
    this.merge(new Reader(bytes, lo, hi), message);
    return message;
  }

  merge(r: Reader, message: Values): void {
    while (r.pos < r.end) {
      const tag = r.tag();
      const field = this.#byTag.get(tag);
      if (field !== undefined) this.#take(r, field, message);
      else this.#other(r, tag, message);
    }
  }

  #take(r: Reader, { name, oneof, kind, isRepeated, ref }: Field, message: Values): void {
    let value: unknown;
    if (ref === null) value = read(kind, r);
    else {
      const known = isRepeated || oneof !== undefined ? null : message[name];
      const inner = (known ?? ref.create()) as Values;
      const outer = r.enter();
      ref.merge(r, inner);
      r.leave(outer);
      value = inner;
    }
    if (oneof !== undefined) message[oneof] = { $case: name, [name]: value };
    else if (isRepeated) (message[name] as unknown[]).push(value);
    else message[name] = value;
  }

  /** Handles packed numbers and unknown fields. */
  #other(r: Reader, tag: number, message: Values): void {
    const packed = this.#byTag.get(tag - 2);
    if (packed?.isRepeated !== true || hasLength(packed.kind)) {
      return r.other(tag, this.typeName.replace(/.*\./, ''), this.#names);
    }
    const outer = r.enter();
    while (r.pos < r.end) this.#take(r, packed, message);
    r.leave(outer);
  }
}

function hasLength(kind: string): boolean {
  return kind === 'b' || kind === 's' || kind === 'm';
}

function isAbsent(value: unknown, isOptional: boolean): boolean {
  if (value === null || isOptional) return value === null;
  return value instanceof Uint8Array ? value.length === 0 : !value;
}

function put({ number, kind, ref }: Field, value: unknown, w: ByteWriter): void {
  w.number(number * 8 + (hasLength(kind) ? 2 : 0));
  if (ref !== null) w.bytes(ref.encode(value as Values));
  else if (kind === 'b') w.bytes(value as Uint8Array);
  else if (kind === 's') w.string(value as string);
  else putVarint(kind, value, w);
}

function putPacked({ number, kind }: Field, values: readonly unknown[], w: ByteWriter): void {
  if (values.length === 0) return;
  const inner = new ByteWriter(16);
  for (const value of values) putVarint(kind, value, inner);
  w.number(number * 8 + 2);
  w.bytes(inner.finish());
}

const VARINT_BYTES_MAX = 10;

function putVarint(kind: string, value: unknown, w: ByteWriter): void {
  const out = w.reserve(VARINT_BYTES_MAX);
  const at = w.length;
  if (typeof value === 'bigint') w.advance(writeBigint(value, out, at));
  else if (kind === 'i') w.advance(writeInt32(value as number, out, at));
  else if (kind === 'n' || kind === 'N') w.advance(writeNumber(value as number, out, at));
  else w.advance(writeUint32(Number(value), out, at));
}

function read(kind: string, r: Reader): unknown {
  switch (kind) {
    case 'b':
      return r.view();
    case 's':
      return r.string();
    case 'o':
      return r.bool();
    case 'i':
      return r.int32();
    case 'u':
      return r.uint32();
    case 'n':
      return r.int64Number();
    case 'N':
      return r.uint64Number();
    case 'l':
      return r.int64();
    default:
      return r.uint64();
  }
}
