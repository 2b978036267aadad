import type { Flag, FlagType } from '@conclave/process';

/**
 * - `built`: the flag is implemented.
 * - `default-only`: the flag selects a feature that is not implemented. Any value other than the default is an error.
 * - `ignored`: the flag tunes a part of etcd that Conclave does not have. Its help text is the reason, which is
 *   logged as a warning if the flag is set.
 */
export type Support = 'built' | 'default-only' | 'ignored';

export type Row = readonly [
  name: string,
  type: FlagType,
  fallback: string,
  support: Support,
  help: string,
  values?: readonly string[] | undefined,
];

/** Converts a flag that members share with the other programs. */
export function rowOf({ name, type, fallback, help, values }: Flag): Row {
  return [name, type, fallback, 'built', help, values];
}
