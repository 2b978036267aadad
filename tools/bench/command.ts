/** Defines a command by a table of its flags, from which the parser and the help text are derived. */
import { parseArgs } from 'node:util';

export class UsageError extends Error {}

/** The default determines the type of a flag. Null stands for a number without a default. */
type Flag = readonly [fallback: string | number | boolean | null, help: string];
type ValueOf<T> = T extends string
  ? string
  : T extends boolean
    ? boolean
    : number | Extract<T, null>;
export type Options<F extends Record<string, Flag>> = { readonly [N in keyof F]: ValueOf<F[N][0]> };

export interface Command {
  readonly summary: string;
  run(name: string, args: string[]): Promise<void>;
}

/** Other numeric flags are integers. */
const FRACTIONAL_FLAG = /seconds|minutes|scale|percent/;

const kebabCase = (name: string): string => name.replace(/[A-Z]/g, (c) => `-${c.toLowerCase()}`);

export function defineCommand<const F extends Record<string, Flag>>(
  summary: string,
  flags: F,
  action: (options: Options<F>) => Promise<void>,
): Command {
  const all = Object.entries(flags).map(([key, [fallback, help]]) => {
    return { key, name: kebabCase(key), fallback, help };
  });
  const parse = (args: string[]): Record<string, unknown> => {
    const types = all.map(({ name, fallback }) => {
      return [name, { type: typeof fallback === 'boolean' ? 'boolean' : 'string' }] as const;
    });
    try {
      return parseArgs({ args, options: Object.fromEntries(types) }).values;
    } catch (error) {
      throw new UsageError(messageOf(error));
    }
  };
  const run = async (command: string, args: string[]): Promise<void> => {
    if (args.includes('--help') || args.includes('-h')) {
      console.log(`Usage: npm run bench -- ${command} [FLAGS]\n\n${summary}.\n`);
      for (const { name, fallback, help } of all) {
        console.log(`  --${name.padEnd(18)}${help}${fallback ? ` (${fallback})` : ''}`);
      }
      return;
    }
    const given = parse(args);
    const values = all.map(({ key, name, fallback }) => [
      key,
      valueOf(name, given[name], fallback),
    ]);
    await action(Object.fromEntries(values));
  };
  return { summary, run };
}

function valueOf(name: string, given: unknown, fallback: Flag[0]): unknown {
  if (typeof given !== 'string' || typeof fallback === 'string') return given ?? fallback;
  const value = Number.parseFloat(given) === Number(given) ? Number(given) : NaN;
  const isFractional = FRACTIONAL_FLAG.test(name);
  const isValid = isFractional ? Number.isFinite(value) : Number.isInteger(value);
  if (isValid && (fallback ? value > 0 : value >= 0)) return value;
  const kind = `${fallback ? 'positive' : 'non-negative'} ${isFractional ? 'number' : 'integer'}`;
  throw new UsageError(`--${name} must be a ${kind}, got ${given}`);
}

/** Returns the names in a comma-separated list, or `fallback` if it is empty. */
export function selection(
  flag: string,
  list: string,
  known: readonly string[],
  fallback = known,
): readonly string[] {
  const names = list === '' ? fallback : list.split(',');
  if (names.every((name) => known.includes(name))) return names;
  throw new UsageError(`--${flag} must be among ${known.join(', ')}, got ${list}`);
}

/** Prints a line of progress after the elapsed time. */
export function log(line: string): void {
  console.log(`${process.uptime().toFixed(0).padStart(4)} s  ${line}`);
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
