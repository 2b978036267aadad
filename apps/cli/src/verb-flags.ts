/**
 * Flags and words of a verb that etcdctl has, with its words for what is wrong. What flag has which
 * kind of value is told by the table of flags: `N` is a whole number, `DURATION` a duration.
 */
import { argumentsOf, nearest, parseBool, parseDurationMs } from '@conclave/process';
import { ExitFault } from './command-fault.js';
import { type CliFlag, specOf } from './flag-table.js';
import { parseGoInt } from './go-int.js';

/** Of the command line itself; other faults are of what it asks for, and end with other codes. */
const EXIT_FLAGS = 1;

export interface VerbFlags {
  readonly values: ReadonlyMap<string, string>;
  readonly switches: ReadonlySet<string>;
  readonly switchedOff: ReadonlySet<string>;
  readonly words: readonly string[];
}

function flagsFault(text: string): ExitFault {
  return new ExitFault(text, EXIT_FLAGS);
}

/** Throws an `ExitFault`. */
export function readVerbFlags(args: readonly string[], table: readonly CliFlag[]): VerbFlags {
  const { short = {} } = specOf(table);
  const values = new Map<string, string>();
  const switches = new Set<string>();
  const switchedOff = new Set<string>();
  const words: string[] = [];
  const flagOf = (name: string): CliFlag | undefined => {
    const full = short[name] ?? name;
    return table.find((flag) => flag.name === full);
  };
  const set = (flag: CliFlag, value: string): void => {
    const fault = valueFault(flag, value);
    if (fault !== null) throw flagsFault(fault);
    if (flag.value !== '') values.set(flag.name, value);
    else {
      const isOn = parseBool(value) === true;
      (isOn ? switches : switchedOff).add(flag.name);
      (isOn ? switchedOff : switches).delete(flag.name);
    }
  };
  const given = argumentsOf(args, (name) => {
    const flag = flagOf(name);
    return flag === undefined ? null : flag.value === '' ? 'nothing' : 'value';
  });
  for (const argument of given) {
    if (argument.type === 'word') {
      words.push(argument.text);
      continue;
    }
    const { type, name } = argument;
    if (type === 'valueless') throw flagsFault(`flag needs an argument: ${dashed(name)}`);
    if (type === 'flag') set(flagOf(name) as CliFlag, argument.value ?? 'true');
    else {
      // `-wjson`: a letter and its value.
      const flag = /^-[^-]/.test(argument.text) ? flagOf(name.slice(0, 1)) : undefined;
      if (flag === undefined || flag.value === '') {
        const names = table.map((one) => one.name);
        const isLong = argument.text.startsWith('--');
        const meant = isLong ? nearest(name, names) : null;
        // On a line of its own: scripts compare the first.
        const hint = meant === null ? '' : `\nHint: did you mean --${meant}?`;
        throw flagsFault(unknownText(argument.text) + hint);
      }
      set(flag, argument.text.slice(2));
    }
  }
  return { values, switches, switchedOff, words };
}

function dashed(name: string): string {
  return name.length === 1 ? `'${name}' in -${name}` : `--${name}`;
}

/** Without what may be a password: `--pasword=x`, or `-px` as elsewhere. */
function unknownText(text: string): string {
  if (text.startsWith('--')) return `unknown flag: ${text.replace(/=.*$/s, '')}`;
  return `unknown shorthand flag: '${text.slice(1, 2)}' in ${text.slice(0, 2)}`;
}

function valueFault(flag: CliFlag, value: string): string | null {
  const of = flag.short === undefined ? `--${flag.name}` : `-${flag.short}, --${flag.name}`;
  const fault = (why: string): string =>
    `invalid argument ${JSON.stringify(value)} for "${of}" flag: ${why}`;
  if (flag.value === '') {
    if (parseBool(value) !== null) return null;
    return fault(`strconv.ParseBool: parsing ${JSON.stringify(value)}: invalid syntax`);
  }
  if (flag.value === 'N') {
    const number = parseGoInt(value, 0);
    return typeof number === 'string' ? fault(number) : null;
  }
  if (flag.value !== 'DURATION' || parseDurationMs(value) !== null) return null;
  return fault(`time: invalid duration ${JSON.stringify(value)}`);
}

/**
 * A revision, a limit and the like: what is beyond 2^53 is no number of a store, and stays beyond
 * all.
 */
export function numberOf(flags: VerbFlags, name: string): number {
  const value = parseGoInt(flags.values.get(name) ?? '0', 0);
  if (typeof value === 'string') return 0;
  const most = BigInt(Number.MAX_SAFE_INTEGER);
  return Number(value > most ? most : value < -most ? -most : value);
}
