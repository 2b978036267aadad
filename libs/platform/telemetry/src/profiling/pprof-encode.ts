/**
 * A profile in the format of pprof (github.com/google/pprof, proto/profile.proto), which `go tool pprof`,
 * speedscope, Pyroscope and others open. Only what a profile of V8 has is written.
 */
import { gzipSync } from 'node:zlib';

/** One function on a stack. */
export interface Frame {
  readonly name: string;
  readonly file: string;
  /** From 1. */
  readonly line: number;
}

export interface StackSample {
  /** The innermost frame first. */
  readonly stack: readonly Frame[];
  readonly values: readonly number[];
}

export interface Profile {
  /** What each value of a sample counts, as `['cpu', 'nanoseconds']`; the last one is shown first. */
  readonly types: readonly (readonly [type: string, unit: string])[];
  readonly samples: readonly StackSample[];
  /** Between two samples, in the unit of the last type. */
  readonly period: number;
  readonly wallMs: number;
  readonly durationMs: number;
}

/** Field numbers of `Profile`, as the format gives them. */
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

/** The bytes of a file; compressed, as tools expect it. */
export function encodeProfile(profile: Profile): Buffer {
  const strings = new Numbering<string>();
  strings.of('');
  const out = new Message();
  const typeOf = ([type, unit]: readonly [string, string]): Message => {
    return new Message().number(1, strings.of(type)).number(2, strings.of(unit));
  };
  for (const type of profile.types) out.message(FIELD.sampleType, typeOf(type));
  const frames = new Numbering<string>();
  const places: Frame[] = [];
  for (const { stack, values } of profile.samples) {
    const ids = stack.map((frame) => {
      const id = frames.of(`${frame.name}\n${frame.file}\n${frame.line}`);
      places[id] ??= frame;
      return id + 1;
    });
    out.message(FIELD.sample, new Message().packed(1, ids).packed(2, values));
  }
  // One mapping that has names, files and lines says that no symbols are to be looked for.
  const program = strings.of(process.argv[1] ?? 'node');
  const named = new Message()
    .number(1, 1)
    .number(5, program)
    .number(7, 1)
    .number(8, 1)
    .number(9, 1);
  out.message(FIELD.mapping, named);
  for (const [at, { name, file, line }] of places.entries()) {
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

/** Numbers from 0, one for each value in the order they first come. */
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

/** A protobuf message being written; numbers are non-negative integers. */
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
  // Beyond 32 bits, so by division.
  while (rest >= 128) {
    bytes.push((rest % 128) + 128);
    rest = Math.floor(rest / 128);
  }
  bytes.push(rest);
  return Buffer.from(bytes);
}
