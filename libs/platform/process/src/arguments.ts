/**
 * The words of a command line in Go's flag syntax: `-f v`, `--f v`, `-f=v`, `--f=v`, `-b` for a boolean;
 * the last one wins. A table of flags says what they mean.
 */
import { type Flag, checkValue } from './flag-values.js';

/** One thing that a command line says. */
export type Argument =
  | { readonly type: 'word'; readonly text: string }
  /** `value` null: it is a boolean, and stands alone. */
  | { readonly type: 'flag'; readonly name: string; readonly value: string | null }
  /** `text`: as it was written. */
  | { readonly type: 'unknown'; readonly name: string; readonly text: string }
  /** The line ends where its value should be. */
  | { readonly type: 'valueless'; readonly name: string };

/** Whether a flag wants a value, or would take a boolean; null: there is no such flag. */
type Wants = (name: string) => 'value' | 'nothing' | 'boolean' | null;

/** In their order; all that is behind `--` are words. */
export function* argumentsOf(args: readonly string[], wants: Wants): Generator<Argument> {
  for (let i = 0; i < args.length; i++) {
    const arg = args[i] as string;
    if (arg === '--') {
      for (const text of args.slice(i + 1)) yield { type: 'word', text };
      return;
    }
    if (!arg.startsWith('-') || arg === '-') {
      yield { type: 'word', text: arg };
      continue;
    }
    const [, name = '', , inline] = /^--?([^=]*)(=([\s\S]*))?$/.exec(arg) ?? [];
    const wanted = wants(name);
    const isAlone =
      wanted === 'nothing' || (wanted === 'boolean' && !/^(true|false)$/.test(args[i + 1] ?? ''));
    if (wanted === null) yield { type: 'unknown', name, text: arg };
    else if (inline !== undefined) yield { type: 'flag', name, value: inline };
    else if (isAlone) yield { type: 'flag', name, value: null };
    else if (++i < args.length) yield { type: 'flag', name, value: args[i] as string };
    else yield { type: 'valueless', name };
  }
}

/** Exit code 2: a flag nobody knows or understands; 1: values that do not go together. */
export interface FlagFault {
  readonly type: 'fault';
  readonly text: string;
  readonly exitCode: 1 | 2;
  /** Set if the user explicitly selected JSON logs. Otherwise the error is printed as plain text. */
  readonly logFormat?: 'json';
}

export type ArgumentsRead =
  /** What was set, by the name in the table. */
  | { readonly type: 'read'; readonly settings: ReadonlyMap<string, string> }
  | { readonly type: 'show'; readonly what: 'version' | 'help' }
  | FlagFault;

/** A program as its command line sees it. */
export interface ArgumentTable {
  readonly program: string;
  /** Also by older names. */
  find(name: string): Flag | undefined;
  /** The flag that is meant by a name nobody knows, with its dashes; null: none is like it. */
  meant(name: string): string | null;
  /** Also `--b false` for `--b=false`, which Go does not take. */
  readonly takesBooleanWords: boolean;
}

export function flagFault(text: string, exitCode: 1 | 2 = 2): FlagFault {
  return { type: 'fault', text, exitCode };
}

/** The command line of a program that runs: flags alone; the first that is wrong ends it. */
export function readArguments(args: readonly string[], table: ArgumentTable): ArgumentsRead {
  const settings = new Map<string, string>();
  const wants: Wants = (name) => {
    if (['version', 'help', 'h'].includes(name)) return 'nothing';
    const flag = table.find(name);
    if (flag === undefined) return null;
    if (flag.type !== 'bool') return 'value';
    return table.takesBooleanWords ? 'boolean' : 'nothing';
  };
  for (const argument of argumentsOf(args, wants)) {
    if (argument.type === 'word') {
      const text = `'${argument.text}' is not a valid flag. See '${table.program} --help'.`;
      return flagFault(text, 1);
    }
    const { type, name } = argument;
    if (type === 'unknown') {
      const meant = table.meant(name);
      const hint = meant === null ? '' : ` (did you mean ${meant}?)`;
      return flagFault(`flag provided but not defined: -${name}${hint}`);
    }
    if (type === 'valueless') return flagFault(`flag needs an argument: -${name}`);
    if (name === 'version') return { type: 'show', what: name };
    const flag = table.find(name);
    if (flag === undefined) return { type: 'show', what: 'help' };
    const value = argument.value ?? 'true';
    const checked = checkValue(flag, value);
    if (!checked.ok) return flagFault(invalidValue(flag, name, value, checked.reason));
    settings.set(flag.name, checked.value);
  }
  return { type: 'read', settings };
}

/** `given`: the name as it was written. */
export function invalidValue(flag: Flag, given: string, value: string, reason: string): string {
  return flag.type === 'bool'
    ? `invalid boolean value ${JSON.stringify(value)} for -${given}: ${reason}`
    : `invalid value ${JSON.stringify(value)} for flag -${given}: ${reason}`;
}
