/** Defines a command by a table of its flags, from which the parser and the help text are derived. */
import { parseArgs } from 'node:util';

export class UsageError extends Error {}

/**
 * The default determines the type of a flag. Null stands for a number without a default, and an empty
 * array for a string flag that can be repeated.
 */
type Flag = readonly [fallback: string | number | boolean | null | readonly [], help: string];
type Flags = Readonly<Record<string, Flag>>;
type ValueOf<T> = T extends string
  ? string
  : T extends boolean
    ? boolean
    : T extends readonly []
      ? string[]
      : number | Extract<T, null>;
export type Options<F extends Flags> = { readonly [N in keyof F]: ValueOf<F[N][0]> };

export interface Command {
  readonly summary: string;
  /** `invocation` is how the user starts the command, for its help text. */
  run(invocation: string, args: string[]): Promise<void>;
}

/** Other numeric flags are integers. */
const FRACTIONAL_FLAG = /seconds|minutes|scale|percent/;

const kebabCase = (name: string): string => name.replace(/[A-Z]/g, (c) => `-${c.toLowerCase()}`);

export function defineCommand<const F extends Flags>(
  summary: string,
  flags: F,
  action: (options: Options<F>) => Promise<void>,
): Command {
  const run = async (invocation: string, args: string[]): Promise<void> => {
    if (!args.includes('--help') && !args.includes('-h')) return action(parseFlags(flags, args));
    console.log(`Usage: ${invocation} [FLAGS]\n\n${summary}.\n`);
    for (const [key, [fallback, help]] of Object.entries(flags)) {
      const shown = String(fallback || '');
      console.log(`  --${kebabCase(key).padEnd(20)}${help}${shown && ` (${shown})`}`);
    }
  };
  return { summary, run };
}

export function parseFlags<F extends Flags>(flags: F, args: string[]): Options<F> {
  const all = Object.entries(flags).map(
    ([key, [fallback]]) => [key, kebabCase(key), fallback] as const,
  );
  const types = all.map(([, name, fallback]) => {
    const type = typeof fallback === 'boolean' ? 'boolean' : 'string';
    return [name, { type, multiple: Array.isArray(fallback) }] as const;
  });
  try {
    const { values } = parseArgs({ args, options: Object.fromEntries(types) });
    return Object.fromEntries(
      all.map(([key, name, fallback]) => [key, valueOf(name, values[name], fallback)]),
    ) as Options<F>;
  } catch (error) {
    throw new UsageError(messageOf(error));
  }
}

function valueOf(name: string, given: unknown, fallback: Flag[0]): unknown {
  if (typeof given !== 'string' || typeof fallback === 'string') return given ?? fallback;
  const value = given.trim() === '' ? NaN : Number(given);
  const isFractional = FRACTIONAL_FLAG.test(name);
  const isValid = isFractional ? Number.isFinite(value) : Number.isInteger(value);
  if (isValid && (fallback ? value > 0 : value >= 0)) return value;
  const kind = `${fallback ? 'positive' : 'non-negative'} ${isFractional ? 'number' : 'integer'}`;
  throw new Error(`--${name} must be a ${kind}, got ${given}`);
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

/** Exits when `work` settles: with `usageCode` after a usage error, and with code 1 after another error. */
export function exitAfter(work: Promise<void>, usageCode = 2): void {
  work.then(
    () => process.exit(),
    (error: unknown) => {
      console.error(messageOf(error));
      process.exit(error instanceof UsageError ? usageCode : 1);
    },
  );
}

/** Runs the command that the first argument of the process names, and then exits. */
export function runSubcommand(prefix: string, commands: Readonly<Record<string, Command>>): void {
  const rows = Object.entries(commands).map(
    ([name, { summary }]) => `  ${name.padEnd(12)}${summary}`,
  );
  const usage = `Usage: ${prefix} COMMAND [FLAGS]\n\n${rows.join('\n')}\n\nCOMMAND --help lists its flags.`;
  const main = async ([name = '--help', ...args]: string[]): Promise<void> => {
    if (name === '--help' || name === '-h') console.log(usage);
    else if (Object.hasOwn(commands, name)) await commands[name]!.run(`${prefix} ${name}`, args);
    else throw new UsageError(`unknown command ${name}\n${usage}`);
  };
  // Exit handlers kill the servers and remove their data.
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(130));
  process.stdout.on('error', () => process.exit());
  exitAfter(main(process.argv.slice(2)));
}

/** Prints a line of progress after the elapsed time. */
export function log(line: string): void {
  console.log(`${process.uptime().toFixed(0).padStart(4)} s  ${line}`);
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
