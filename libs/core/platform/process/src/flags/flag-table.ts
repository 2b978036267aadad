/** Flag tables of the servers. A table is written as rows, which keep their literal types. */
import {
  type Flag,
  type FlagType,
  type IsProtected,
  parseBool,
  parseDurationMs,
} from './flag-values.js';

/**
 * - `built`: the flag is implemented.
 * - `default-only`: the flag selects a feature that is not implemented. Any value other than the
 *   default is an error.
 * - `ignored`: the flag tunes a part of etcd that Conclave does not have. Its help text is the
 *   reason, which is logged as a warning if the flag is set.
 */
export type FlagSupport = 'built' | 'default-only' | 'ignored';

export interface ServerFlag extends Flag {
  readonly support: FlagSupport;
}

export type FlagRow = readonly [
  name: string,
  type: FlagType,
  /** A number is a constant from the library that implements the flag. Durations are in ms. */
  fallback: string | number | boolean,
  help: string,
  options?: Partial<Pick<ServerFlag, 'values' | 'support' | 'security'>>,
];

/** The union of the flags in a list of rows. */
export type FlagsOf<Rows extends readonly FlagRow[]> = RowFlag<Rows[number]>;

type RowFlag<Row extends FlagRow> = Row extends unknown ? ServerFlag & Flag<Row[0], Row[1]> : never;

export function defineFlags<const Rows extends readonly FlagRow[]>(
  rows: Rows,
): readonly FlagsOf<Rows>[] {
  return rows.map(([name, type, value, help, options]) => {
    const isMs = type === 'duration' && typeof value === 'number';
    const fallback = isMs ? formatDuration(value) : String(value);
    const flag: ServerFlag = { name, type, fallback, help, support: 'built', ...options };
    return flag as FlagsOf<Rows>;
  });
}

/** Each of these flags is a security setting, unless its row has `NOT_PROTECTIVE`. */
export function defineSecurityFlags<const Rows extends readonly FlagRow[]>(
  rows: Rows,
): readonly FlagsOf<Rows>[] {
  return defineFlags(rows).map((flag) => ({ security: true, ...flag }));
}

/** For a flag that permits something, or that is neutral. Ignoring it weakens nothing. */
export const NOT_PROTECTIVE = { security: false } as const;

/** For a flag whose protection any value of one of `flags` also gives. */
export function coveredBy(...flags: readonly string[]): { security: IsProtected } {
  return { security: (_asked, text) => flags.some((flag) => !/^(false)?$/.test(text(flag))) };
}

/** Uses the largest unit that divides the duration. */
function formatDuration(ms: number): string {
  if (ms % 1_000 !== 0) return `${ms}ms`;
  if (ms === 0 || ms % 60_000 !== 0) return `${ms / 1_000}s`;
  return ms % 3_600_000 === 0 ? `${ms / 3_600_000}h` : `${ms / 60_000}m`;
}

/** The values that the user set, by flag name. */
export type Settings = ReadonlyMap<string, string>;

/** The names of the flags in the union `F` that have one of the types `T`. */
export type FlagName<F extends Flag, T extends FlagType> = F extends unknown
  ? F['type'] & T extends never
    ? never
    : F['name']
  : never;

/**
 * Typed access to the flags `F`. A flag that is not set has the default from its table. A misspelled
 * name, or an accessor that does not match the flag's type, fails to compile.
 *
 * Code that is shared between programs may read a flag that this program does not define. Such a
 * flag is empty, false or zero.
 */
export class FlagReader<F extends Flag = Flag> {
  readonly #flags: readonly Flag[];
  readonly #settings: Settings;

  constructor(flags: readonly F[], settings: Settings) {
    this.#flags = flags;
    this.#settings = settings;
  }

  isSet(name: F['name']): boolean {
    return this.#settings.has(name);
  }

  /** Returns the value that the user set, ignoring the default. */
  given(name: F['name']): string | undefined {
    return this.#settings.get(name);
  }

  /** Returns the unparsed value of a flag of any type. */
  text(name: F['name']): string {
    const given = this.#settings.get(name);
    if (given !== undefined) return given;
    const flag = this.#flags.find((candidate) => candidate.name === name);
    if (flag === undefined || flag.computesDefault === true) return '';
    return flag.type === 'bool' && flag.fallback === '' ? 'false' : flag.fallback;
  }

  number(name: FlagName<F, 'int' | 'uint'>): number {
    return Number(this.text(name));
  }

  bool(name: FlagName<F, 'bool'>): boolean {
    return parseBool(this.text(name)) === true;
  }

  durationMs(name: FlagName<F, 'duration'>): number {
    return parseDurationMs(this.text(name)) ?? 0;
  }

  /** Splits at commas, trims each item and drops empty items. */
  list(name: FlagName<F, 'list' | 'urls'>): string[] {
    const items = this.text(name).split(',');
    return items.map((item) => item.trim()).filter((item) => item !== '');
  }

  /** Like `list`, but adds `http://` if there is no scheme and removes a trailing slash. */
  urls(name: FlagName<F, 'list' | 'urls'>): string[] {
    return this.list(name).map((url) => {
      return (url.includes('://') ? url : `http://${url}`).replace(/\/$/, '');
    });
  }
}

/** Accepts the reader of any program that defines the flags `F`. */
export type FlagSubset<F extends Flag> = Pick<FlagReader<F>, keyof FlagReader>;
