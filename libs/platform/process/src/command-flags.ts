/**
 * Flags and words of a command, as etcdctl takes them: `--f v`, `--f=v`, one dash for two, `-w v`; the last
 * one wins; words may stand between flags.
 */
import { argumentsOf } from './arguments.js';
import { nearest, parseBool } from './flag-values.js';

/** What a command takes. */
export interface FlagSpec {
  readonly values: readonly string[];
  readonly switches: readonly string[];
  /** One letter to the flag it stands for. */
  readonly short?: Readonly<Record<string, string>>;
}

export interface Flags {
  readonly values: ReadonlyMap<string, string>;
  /** The same with all that was given, for flags that may be repeated. */
  readonly every: ReadonlyMap<string, readonly string[]>;
  readonly switches: ReadonlySet<string>;
  /** Said to be false, which some are not by default. */
  readonly switchedOff: ReadonlySet<string>;
  readonly words: readonly string[];
}

/** A text is what is wrong. */
export function readFlags(args: readonly string[], spec: FlagSpec): Flags | string {
  const every = new Map<string, string[]>();
  const switches = new Set<string>();
  const switchedOff = new Set<string>();
  const words: string[] = [];
  const fullName = (name: string): string => spec.short?.[name] ?? name;
  const given = argumentsOf(args, (name) => {
    if (spec.switches.includes(fullName(name))) return 'nothing';
    return spec.values.includes(fullName(name)) ? 'value' : null;
  });
  for (const argument of given) {
    if (argument.type === 'word') {
      words.push(argument.text);
      continue;
    }
    const name = fullName(argument.name);
    if (argument.type === 'unknown') {
      if (!/^[a-z]/.test(name)) return `unexpected ${shown(argument.text)}`;
      const meant = name.length > 1 ? nearest(name, [...spec.values, ...spec.switches]) : null;
      const hint = meant === null ? '' : `, did you mean --${meant}?`;
      return `unknown flag ${shown(argument.text)}${hint}`;
    }
    if (argument.type === 'valueless') return `--${name} needs a value`;
    const { value } = argument;
    if (!spec.switches.includes(name)) every.set(name, [...(every.get(name) ?? []), value ?? '']);
    else if (value === null || parseBool(value) !== null) {
      const isOn = value === null || parseBool(value) === true;
      (isOn ? switches : switchedOff).add(name);
      (isOn ? switchedOff : switches).delete(name);
    } else return `--${name} must be true or false, got ${value}`;
  }
  const values = new Map([...every].map(([name, given]) => [name, given.at(-1) as string]));
  return { values, every, switches, switchedOff, words };
}

/** A flag that nobody knows, without what may be a password: `--pasword=x`, or `-px` as elsewhere. */
function shown(text: string): string {
  return text.startsWith('--') ? text.replace(/=.*$/s, '') : text.slice(0, 2);
}
