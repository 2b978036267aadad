/** The command line of a server, with the error messages of Go's flag package. */
import { lastValues, parseArguments } from './command-line.js';
import { type Flag, checkValue } from './flag-values.js';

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

const ACTIONS: readonly Flag[] = ['version', 'help', 'h'].map((name) => {
  return { name, type: 'bool', fallback: 'false', help: '' };
});

/** Parses flags up to the first error, positional argument, `--help` or `--version`. */
export function readArguments(args: readonly string[], table: ArgumentTable): ArgumentsRead {
  const parsed = parseArguments(args, {
    find: (name) => ACTIONS.find((flag) => flag.name === name) ?? table.find(name),
    check: (flag, value, name) => {
      if (ACTIONS.includes(flag)) return { ok: true, value };
      const checked = checkValue(flag, value);
      return checked.ok
        ? checked
        : { ok: false, reason: invalidValue(flag, name, value, checked.reason) };
    },
    unknown: (name) => {
      const meant = table.meant(name);
      const hint = meant === null ? '' : ` (did you mean ${meant}?)`;
      return `flag provided but not defined: -${name}${hint}`;
    },
    missingValue: (_flag, name) => `flag needs an argument: -${name}`,
    separateBooleans: table.takesBooleanWords,
    stopsAtWord: true,
  });
  const settings = lastValues(parsed);
  const action = [...settings.keys()].find((name) => ACTIONS.some((flag) => flag.name === name));
  if (action !== undefined) return { type: 'show', what: action === 'version' ? action : 'help' };
  if (parsed.error !== null) return flagFault(parsed.error);
  const [word] = parsed.words;
  if (word === undefined) return { type: 'read', settings };
  return flagFault(`'${word}' is not a valid flag. See '${table.program} --help'.`, 1);
}

/** `given`: the name as it was written. */
export function invalidValue(flag: Flag, given: string, value: string, reason: string): string {
  return flag.type === 'bool'
    ? `invalid boolean value ${JSON.stringify(value)} for -${given}: ${reason}`
    : `invalid value ${JSON.stringify(value)} for flag -${given}: ${reason}`;
}
