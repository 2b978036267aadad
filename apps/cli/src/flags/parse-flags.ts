/**
 * The two flag syntaxes of `conclavectl`. Subcommands that etcdctl also has report errors exactly as
 * pflag does, because scripts match on them. The other subcommands have shorter messages, and
 * validate their own values.
 */
import {
  CommandLine,
  type FlagName,
  type FlagSyntax,
  nearest,
  parseArguments,
  parseBool,
  parseDurationMs,
} from '@conclave/process';
import { EXIT_BAD_FEATURE, EXIT_ERROR, ExitError } from '../subcommand/errors.js';
import type { CliFlag, KnownFlag } from './flag-table.js';
import { parseGoInt } from './go-int.js';

export type Flags = CommandLine<KnownFlag>;

/** Parses the arguments of a subcommand that etcdctl also has. Throws an `ExitError`. */
export function readEtcdctlFlags(args: readonly string[], table: readonly CliFlag[]): Flags {
  const flags = parse(args, table, {
    attachedValues: true,
    check: (flag, value) => {
      const reason = pflagValueError(flag, value);
      if (reason === null) return accept(flag, value);
      const names = flag.short === undefined ? `--${flag.name}` : `-${flag.short}, --${flag.name}`;
      const text = `invalid argument ${JSON.stringify(value)} for "${names}" flag: ${reason}`;
      return { ok: false, reason: text };
    },
    unknown: (name, arg) => {
      if (!arg.startsWith('--')) return `unknown shorthand flag: '${arg[1]}' in ${redact(arg)}`;
      const meant = nearest(
        name,
        table.map((flag) => flag.name),
      );
      // The hint has its own line because scripts compare the first line.
      const hint = meant === null ? '' : `\nHint: did you mean --${meant}?`;
      return `unknown flag: ${redact(arg)}${hint}`;
    },
    missingValue: (_flag, name) =>
      `flag needs an argument: ${name.length === 1 ? `'${name}' in -${name}` : `--${name}`}`,
  });
  if (typeof flags === 'string') throw new ExitError(flags, EXIT_ERROR);
  return flags;
}

/** Parses the arguments of any other subcommand. Returns an error message if they are invalid. */
export function readFlags(args: readonly string[], table: readonly CliFlag[]): Flags | string {
  return parse(args, table, {
    check: (flag, value) =>
      flag.type === 'bool' && parseBool(value) === null
        ? { ok: false, reason: `--${flag.name} must be true or false, got ${value}` }
        : accept(flag, value),
    unknown: (name, arg) => {
      if (!/^[a-z]/.test(name)) return `unexpected ${redact(arg)}`;
      // If two names are equally close, prefer the flag that takes a value.
      const names = [...table.filter(({ type }) => type !== 'bool'), ...table].map((f) => f.name);
      const meant = name.length > 1 ? nearest(name, names) : null;
      return `unknown flag ${redact(arg)}${meant === null ? '' : `, did you mean --${meant}?`}`;
    },
    missingValue: (flag) => `--${flag.name} needs a value`,
  });
}

function parse(
  args: readonly string[],
  table: readonly CliFlag[],
  syntax: Omit<FlagSyntax<CliFlag>, 'find'>,
): Flags | string {
  const find = (name: string) => table.find((flag) => flag.name === name || flag.short === name);
  const parsed = parseArguments(args, { ...syntax, find });
  return parsed.error ?? new CommandLine(table as readonly KnownFlag[], parsed);
}

function accept(flag: CliFlag, value: string): { ok: true; value: string } {
  return { ok: true, value: flag.type === 'bool' ? String(parseBool(value)) : value };
}

/** Removes the value, which may be a password, from `--pasword=x` or `-px`. */
function redact(arg: string): string {
  return arg.startsWith('--') ? arg.replace(/=.*$/s, '') : arg.slice(0, 2);
}

function pflagValueError({ type }: CliFlag, value: string): string | null {
  if (type === 'bool' && parseBool(value) === null) {
    return `strconv.ParseBool: parsing ${JSON.stringify(value)}: invalid syntax`;
  }
  if (type === 'duration' && parseDurationMs(value) === null) {
    return `time: invalid duration ${JSON.stringify(value)}`;
  }
  const number = type === 'int' ? parseGoInt(value, 0) : null;
  return typeof number === 'string' ? number : null;
}

/**
 * Returns an integer flag in Go's syntax, clamped to the safe integer range. No revision or limit
 * reaches 2^53, so a clamped value still compares correctly.
 */
export function numberOf(flags: Flags, name: FlagName<KnownFlag, 'int'>): number {
  const value = parseGoInt(flags.text(name), 0);
  if (typeof value === 'string') return 0;
  const max = BigInt(Number.MAX_SAFE_INTEGER);
  return Number(value > max ? max : value < -max ? -max : value);
}

/** Reads `--consistency`. */
export function isSerializable(flags: Flags): boolean {
  const consistency = flags.text('consistency');
  if (consistency === 'l' || consistency === 's') return consistency === 's';
  throw new ExitError(`unknown consistency flag ${JSON.stringify(consistency)}`, EXIT_BAD_FEATURE);
}
