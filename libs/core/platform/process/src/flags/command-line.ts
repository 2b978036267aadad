/**
 * The command-line parser of every Conclave program.
 *
 * It accepts `-f v`, `--f v`, `-f=v`, `--f=v`, and `-b` for a boolean. Everything after `--` is a
 * positional argument. A `FlagSyntax` supplies what differs between Go's flag package, which the
 * servers imitate, and pflag, which conclavectl imitates.
 */
import { FlagReader } from './flag-table.js';
import type { CheckedValue, Flag } from './flag-values.js';

export interface FlagSyntax<F extends Flag> {
  /** Looks up a flag by its name, an alias or a shorthand. */
  find(name: string): F | undefined;
  /** Validates and normalizes a value. `name` is as typed. A reason is the whole error message. */
  check(flag: F, value: string, name: string): CheckedValue;
  /** Returns the error message for an unknown flag. `arg` may contain a password. */
  unknown(name: string, arg: string): string;
  /** Returns the error message for a flag that lacks its value. `name` is as typed. */
  missingValue(flag: F, name: string): string;
  /** Accept `--b false` for `--b=false`. */
  readonly separateBooleans?: boolean;
  /** Accept `-wjson` for `-w json`. */
  readonly attachedValues?: boolean;
  /** Stop at the first positional argument. */
  readonly stopsAtWord?: boolean;
}

export interface ParsedArguments {
  /** All values of each flag, by its canonical name, in order of appearance. */
  readonly values: ReadonlyMap<string, readonly string[]>;
  /** Positional arguments. */
  readonly words: readonly string[];
  /** The first error. If it is set, the other fields cover only the arguments before it. */
  readonly error: string | null;
}

export function parseArguments<F extends Flag>(
  args: readonly string[],
  syntax: FlagSyntax<F>,
): ParsedArguments {
  const values = new Map<string, string[]>();
  const words: string[] = [];
  const finish = (error: string | null): ParsedArguments => ({ values, words, error });
  for (let i = 0; i < args.length; i++) {
    const arg = args[i] as string;
    if (arg === '--') {
      words.push(...args.slice(i + 1));
      break;
    }
    if (!arg.startsWith('-') || arg === '-') {
      words.push(arg);
      if (syntax.stopsAtWord === true) break;
      continue;
    }
    const [, name = '', inline] = /^--?([^=]*)(?:=(.*))?$/s.exec(arg) ?? [];
    let flag = syntax.find(name);
    let value = inline;
    if (flag === undefined) {
      const isShorthand = syntax.attachedValues === true && !arg.startsWith('--');
      flag = isShorthand ? syntax.find(name.slice(0, 1)) : undefined;
      if (flag === undefined || flag.type === 'bool') return finish(syntax.unknown(name, arg));
      value = arg.slice(2);
    }
    if (value === undefined) {
      const isBooleanNext =
        syntax.separateBooleans === true && /^(true|false)$/.test(args[i + 1] ?? '');
      value = flag.type === 'bool' && !isBooleanNext ? 'true' : args[++i];
      if (value === undefined) return finish(syntax.missingValue(flag, name));
    }
    const checked = syntax.check(flag, value, name);
    if (!checked.ok) return finish(checked.reason);
    values.set(flag.name, [...(values.get(flag.name) ?? []), checked.value]);
  }
  return finish(null);
}

/** Returns the last value of each flag, which is the one that takes effect. */
export function lastValues({ values }: ParsedArguments): Map<string, string> {
  return new Map([...values].map(([name, all]) => [name, all.at(-1) as string]));
}

/** The flags and positional arguments of a subcommand. */
export class CommandLine<F extends Flag> extends FlagReader<F> {
  readonly words: readonly string[];
  readonly #values: ParsedArguments['values'];

  constructor(flags: readonly F[], parsed: ParsedArguments) {
    super(flags, lastValues(parsed));
    this.words = parsed.words;
    this.#values = parsed.values;
  }

  /** Returns every value of a flag that may be repeated. */
  all(name: F['name']): readonly string[] {
    return this.#values.get(name) ?? [];
  }
}
