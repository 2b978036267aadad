/**
 * Encodes a profile in the pprof format (github.com/google/pprof, proto/profile.proto), for `go
 * tool pprof`, speedscope and Pyroscope. Only the fields that a V8 profile has are written.
 */
import { gzipSync } from 'node:zlib';

/** One function on a stack. */
export interface Frame {
  readonly name: string;
  readonly file: string;
  /** 1-based. */
  readonly line: number;
}

export interface StackSample {
  /** The innermost frame first. */
  readonly stack: readonly Frame[];
  readonly values: readonly number[];
}

export interface Profile {
  /**
   * The type and unit of each sample value, such as `['cpu', 'nanoseconds']`. Tools show the last
   * one by default.
   */
  readonly types: readonly (readonly [type: string, unit: string])[];
  readonly samples: readonly StackSample[];
  /** The sampling period, in the unit of the last type. */
  readonly period: number;
  readonly wallMs: number;
  readonly durationMs: number;
}

/** The field numbers of the `Profile` message. */
const FIELD = {
  sampleType: 1,
  sample: 2,
  mapping: 3,
  location: 4,
  function: 5,
  strings: 6,
  timeNanos: 9,
  durationNanos: 10,
  periodType: 11,
  period: 12,
} as const;
const NS_PER_MS = 1e6;

/** Returns the profile gzipped, as tools expect it. */
export function encodeProfile(profile: Profile): Buffer {
  const strings = new Numbering<string>();
  strings.of('');
  const out = new Message();
  const typeOf = ([type, unit]: readonly [string, string]): Message => {
    return new Message().number(1, strings.of(type)).number(2, strings.of(unit));
  };
  for (const type of profile.types) out.message(FIELD.sampleType, typeOf(type));
  const frames = new Numbering<string>();
  const locations: Frame[] = [];
  for (const { stack, values } of profile.samples) {
    const ids = stack.map((frame) => {
      const id = frames.of(`${frame.name}\n${frame.file}\n${frame.line}`);
      locations[id] ??= frame;
      return id + 1;
    });
    out.message(FIELD.sample, new Message().packed(1, ids).packed(2, values));
  }
  // A mapping that declares its functions, files and lines stops tools from trying to symbolize it.
  const program = strings.of(process.argv[1] ?? 'node');
  const named = new Message()
    .number(1, 1)
    .number(5, program)
    .number(7, 1)
    .number(8, 1)
    .number(9, 1);
  out.message(FIELD.mapping, named);
  for (const [at, { name, file, line }] of locations.entries()) {
    const id = at + 1;
    const where = new Message().number(1, id).number(2, line);
    out.message(FIELD.location, new Message().number(1, id).number(2, 1).message(4, where));
    const text = strings.of(name);
    const source = new Message().number(1, id).number(2, text).number(3, text);
    out.message(FIELD.function, source.number(4, strings.of(file)).number(5, line));
  }
  const last = profile.types.at(-1) ?? ['', ''];
  out.message(FIELD.periodType, typeOf(last)).number(FIELD.period, profile.period);
  out.number(FIELD.timeNanos, Math.round(profile.wallMs) * NS_PER_MS);
  out.number(FIELD.durationNanos, Math.round(profile.durationMs * NS_PER_MS));
  for (const text of strings.all()) out.bytes(FIELD.strings, Buffer.from(text));
  return gzipSync(out.end());
}

/** Assigns consecutive numbers from 0 to distinct values. */
class Numbering<T> {
  readonly #numbers = new Map<T, number>();

  of(value: T): number {
    const known = this.#numbers.get(value);
    if (known !== undefined) return known;
    this.#numbers.set(value, this.#numbers.size);
    return this.#numbers.size - 1;
  }

  all(): Iterable<T> {
    return this.#numbers.keys();
  }
}

/** Writes a protobuf message. Numbers must be non-negative integers. */
class Message {
  readonly #parts: Buffer[] = [];

  number(field: number, value: number): this {
    this.#parts.push(varint(field * 8), varint(value));
    return this;
  }

  bytes(field: number, value: Buffer): this {
    this.#parts.push(varint(field * 8 + 2), varint(value.length), value);
    return this;
  }

  message(field: number, value: Message): this {
    return this.bytes(field, value.end());
  }

  packed(field: number, values: readonly number[]): this {
    return this.bytes(field, Buffer.concat(values.map(varint)));
  }

  end(): Buffer {
    return Buffer.concat(this.#parts);
  }
}

function varint(value: number): Buffer {
  const bytes: number[] = [];
  let rest = value;
  // Use division, because values can exceed the 32 bits of bitwise operators.
  while (rest >= 128) {
    bytes.push((rest % 128) + 128);
    rest = Math.floor(rest / 128);
  }
  bytes.push(rest);
  return Buffer.from(bytes);
}
