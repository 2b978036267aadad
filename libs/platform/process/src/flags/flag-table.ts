/** Flag tables of the servers. A table is written as rows, which keep their literal types. */
import type { Flag, FlagType } from './flag-values.js';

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
  options?: Partial<Pick<ServerFlag, 'values' | 'support'>>,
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

/** Uses the largest unit that divides the duration. */
function formatDuration(ms: number): string {
  if (ms % 1_000 !== 0) return `${ms}ms`;
  if (ms === 0 || ms % 60_000 !== 0) return `${ms / 1_000}s`;
  return ms % 3_600_000 === 0 ? `${ms / 3_600_000}h` : `${ms / 60_000}m`;
}

/** Formats flags for `--help`, with two lines each. */
export function formatFlagHelp(flags: readonly ServerFlag[]): string[] {
  return flags.flatMap((flag) => [`  --${flag.name} '${flag.fallback}'`, `    ${describe(flag)}`]);
}

function describe({ support, help, values }: ServerFlag): string {
  if (support === 'ignored') return `No effect: ${help}.`;
  if (support === 'default-only') return `${help} Not supported yet.`;
  return values === undefined ? help : `${help} One of: ${values.join(', ')}.`;
}
