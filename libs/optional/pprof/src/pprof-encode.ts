/**
 * Encodes a profile in the pprof format (github.com/google/pprof, proto/profile.proto), for `go
 * tool pprof`, speedscope and Pyroscope. Only the fields that a V8 profile has are written.
 */
import { gzipSync } from 'node:zlib';
import { Profile as ProfileMessage, StringTable } from 'pprof-format';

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

const NS_PER_MS = 1_000_000;

/** Returns the profile gzipped, as tools expect it. */
export function encodeProfile(profile: Profile): Buffer {
  const strings = new StringTable();
  const sampleType = profile.types.map(([type, unit]) => ({
    type: strings.dedup(type),
    unit: strings.dedup(unit),
  }));
  // Each distinct frame is one function and one location, with the same ID.
  const frames = new Map<string, Frame & { readonly id: number }>();
  const idOf = (frame: Frame): number => {
    const key = `${frame.name}\n${frame.file}\n${frame.line}`;
    const known = frames.get(key) ?? { ...frame, id: frames.size + 1 };
    frames.set(key, known);
    return known.id;
  };
  const sample = profile.samples.map(({ stack, values }) => ({
    locationId: stack.map(idOf),
    value: [...values],
  }));
  const message = new ProfileMessage({
    stringTable: strings,
    sampleType,
    sample,
    // A mapping that declares its functions, files and lines stops tools from trying to symbolize it.
    mapping: [
      {
        id: 1,
        filename: strings.dedup(process.argv[1] ?? 'node'),
        hasFunctions: true,
        hasFilenames: true,
        hasLineNumbers: true,
      },
    ],
    location: [...frames.values()].map(({ id, line }) => ({
      id,
      mappingId: 1,
      line: [{ functionId: id, line }],
    })),
    function: [...frames.values()].map(({ id, name, file, line }) => ({
      id,
      name: strings.dedup(name),
      systemName: strings.dedup(name),
      filename: strings.dedup(file),
      startLine: line,
    })),
    periodType: sampleType.at(-1) ?? {},
    period: profile.period,
    timeNanos: BigInt(Math.round(profile.wallMs)) * BigInt(NS_PER_MS),
    durationNanos: Math.round(profile.durationMs * NS_PER_MS),
  });
  return gzipSync(message.encode());
}
