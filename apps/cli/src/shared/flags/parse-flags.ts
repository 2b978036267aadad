/**
 * The two flag syntaxes of `conclavectl`. Subcommands that etcdctl also has report errors exactly as
 * pflag does, because scripts match on them. The other subcommands have shorter messages, and
 * validate their own values.
 */
import { readFileSync } from 'node:fs';
import { encodeUtf8 } from '@conclave/base';
import {
  CommandLine,
  type FlagName,
  type FlagSyntax,
  nearest,
  parseArguments,
  parseBool,
  parseDurationMs,
} from '@conclave/process';
import { ArgumentError, EXIT_BAD_FEATURE, EXIT_ERROR, ExitError } from '../subcommand/errors.js';
import type { CliFlag, KnownFlag } from './flag-table.js';

export type Flags = CommandLine<KnownFlag>;

/** Parses the arguments of a subcommand that etcdctl also has. Throws an `ExitError`. */
export function readEtcdctlFlags(args: readonly string[], table: readonly CliFlag[]): Flags {
  const flags = parse(args, table, {
    attachedValues: true,
    check: (flag, given) => {
      const value = flag.value === 'TTL' ? inSeconds(given) : given;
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

/** Converts a TTL such as `10m` to seconds. Returns any other text unchanged, including `1.5s`. */
export function inSeconds(ttl: string): string {
  const ms = Math.round(parseDurationMs(ttl) ?? 0);
  return ms > 0 && ms % 1_000 === 0 ? String(ms / 1_000) : ttl;
}

/** Reads `--consistency`. */
export function isSerializable(flags: Flags): boolean {
  const consistency = flags.text('consistency');
  if (consistency === 'l' || consistency === 's') return consistency === 's';
  throw new ExitError(`unknown consistency flag ${JSON.stringify(consistency)}`, EXIT_BAD_FEATURE);
}

// Parses integers like Go's `strconv.ParseInt`, with the same error messages.

const MIN = -(2n ** 63n);
const MAX = 2n ** 63n - 1n;
/** In base 0, the prefix selects the base, and `_` may separate digits. */
const PATTERNS: Readonly<Record<number, RegExp>> = {
  0: /^(0[xX](_?[\da-fA-F])+|0[oO]?(_?[0-7])+|0[bB](_?[01])+|[1-9](_?\d)*|0)$/,
  10: /^\d+$/,
  16: /^[\da-fA-F]+$/,
};

/** Returns a 64-bit integer, or Go's error message. */
export function parseGoInt(text: string, base: 0 | 10 | 16): bigint | string {
  const [, sign = '', digits = ''] = /^([+-]?)([\s\S]*)$/.exec(text) ?? [];
  const errorText = (reason: string): string => {
    return `strconv.ParseInt: parsing ${JSON.stringify(text)}: ${reason}`;
  };
  if (PATTERNS[base]?.test(digits) !== true) return errorText('invalid syntax');
  const plain = digits.replaceAll('_', '');
  const isOctal = base === 0 && /^0\d/.test(plain);
  const size = BigInt(isOctal ? `0o${plain.slice(1)}` : base === 16 ? `0x${plain}` : plain);
  const value = sign === '-' ? -size : size;
  return value < MIN || value > MAX ? errorText('value out of range') : value;
}

// Recovers the raw bytes of command-line arguments. Node decodes arguments as UTF-8 and replaces
// invalid bytes, which would turn a binary key into a different key. Linux still has the original
// bytes in /proc.

const LOST = '\ufffd';

/** Throws an `ArgumentError` if the original bytes of an argument cannot be determined. */
export function argumentBytes(words: readonly string[], file = '/proc/self/cmdline'): Uint8Array[] {
  if (!words.some((word) => word.includes(LOST))) return words.map(encodeUtf8);
  const given = linesOf(file);
  return words.map((word) => {
    if (!word.includes(LOST)) return encodeUtf8(word);
    const [bytes, ...more] = given.filter((one) => one.toString() === word);
    if (bytes !== undefined && more.every((one) => one.equals(bytes))) return bytes;
    throw new ArgumentError(
      `${JSON.stringify(word)} is not valid UTF-8; use the txn command, which accepts escapes such as "\\xff"`,
    );
  });
}

function linesOf(file: string): readonly Buffer[] {
  let text: string;
  try {
    text = readFileSync(file, 'latin1');
  } catch {
    return [];
  }
  return text.split('\0').map((word) => Buffer.from(word, 'latin1'));
}
