/**
 * Finds the security settings among the input that a server does not apply: unknown variables and keys,
 * another program's variables, and everything beside a configuration file.
 *
 * Invariant: the flag table alone determines what is a security setting, and a setting is reported only if
 * the settings in effect do not give the same protection.
 */
import { resolve } from 'node:path';
import { editDistance } from '@conclave/base';
import { FlagReader, type Settings } from './flag-table.js';
import type { Flag } from './flag-values.js';

export interface IgnoredSetting {
  /** In any spelling, without the prefix of a variable. */
  readonly name: string;
  readonly value: string;
  /** Returns the error, with its remedy, for the flag that was meant. It must not contain the value. */
  refusal(flag: string): string;
}

export interface DroppedSetting {
  readonly flag: string;
  readonly refusal: string;
}

/** Kubernetes sets these for every Service in the namespace. */
const SERVICE_VARIABLE = /_(SERVICE_HOST|PORT)(_|$)/;
/** The gateway and the discovery service have prefixes that extend the member's. */
const LONGER_PREFIX = /^CONCLAVE_(GATEWAY|DISCOVERY)_/;
/** Bounds the cost of comparing names. */
const NAME_CHARS_MAX = 64;

export function droppedSecuritySettings(
  flags: readonly Flag[],
  settings: Settings,
  ignored: readonly IgnoredSetting[],
): DroppedSetting[] {
  const read = new FlagReader(flags, settings);
  return ignored.flatMap(({ name, value, refusal }) => {
    const meant = flagsMeantBy(name, flags);
    const isMet = (flag: Flag): boolean => {
      const { security = false } = flag;
      const given = read.text(flag.name);
      if (security === false || !asksFor(flag, value)) return true;
      // A name that only resembles a flag may belong to a client or a script.
      if (flag.name !== name && asksFor(flag, given)) return true;
      if (security !== true && security(value, (other) => read.text(other))) return true;
      return flag.type === 'bool' ? given === 'true' : isSameValue(flag, value, given);
    };
    const [first] = meant;
    if (first === undefined || meant.some(isMet)) return [];
    return [{ flag: first.name, refusal: refusal(first.name) }];
  });
}

/**
 * Returns the variables that have one of the prefixes, in any letter case, under the names that they would
 * have as flags.
 */
export function prefixedVariables(
  env: Readonly<Record<string, string | undefined>>,
  prefixes: readonly string[],
  flags: readonly Flag[],
): { variable: string; name: string; value: string }[] {
  return Object.entries(env).flatMap(([variable, value = '']) => {
    const prefix = prefixes.find((one) => variable.toUpperCase().startsWith(one));
    if (prefix === undefined || SERVICE_VARIABLE.test(variable)) return [];
    const name = variable.slice(prefix.length).toLowerCase().replaceAll('_', '-');
    const isForeign = LONGER_PREFIX.test(variable) && !LONGER_PREFIX.test(prefix);
    if (isForeign && !flags.some((flag) => flag.name === name)) return [];
    return [{ variable, name, value }];
  });
}

export function variableName(prefix: string, flag: string): string {
  return prefix + flag.toUpperCase().replaceAll('-', '_');
}

function asksFor({ type, fallback }: Flag, value: string): boolean {
  if (type === 'bool') return /^\s*(true|t|1|yes|y|on)\b/i.test(value);
  return value !== fallback && !/^\s*(false|no|off)?\s*$/i.test(value);
}

function isSameValue({ name, type }: Flag, a: string, b: string): boolean {
  if (name.endsWith('-file')) return b !== '' && resolve(a) === resolve(b);
  const items = (text: string) => text.split(/\s*,\s*/).sort();
  return type === 'list' ? items(a).join() === items(b).join() : a === b;
}

/**
 * Returns the flags that match best: with other separators, with one typing error, or with the same words but
 * for one. `nearest` is too generous here, because it would take `ETCD_CERT_DIR` for `cert-file`.
 */
function flagsMeantBy(name: string, flags: readonly Flag[]): readonly Flag[] {
  if (name.length > NAME_CHARS_MAX) return [];
  const words = name.toLowerCase().match(/[a-z\d]+/g) ?? [];
  const letters = words.join('');
  const lettersOf = (flag: Flag): string => flag.name.replaceAll('-', '');
  for (const matches of [
    (flag: Flag) => lettersOf(flag) === letters,
    (flag: Flag) => isTypo(letters, lettersOf(flag)),
    (flag: Flag) => differsByOneWord(words, flag.name.split('-')),
  ]) {
    const found = flags.filter(matches);
    if (found.length > 0) return found;
  }
  return [];
}

/** One wrong letter, or the right letters in another order. */
export function isTypo(a: string, b: string): boolean {
  if (Math.abs(a.length - b.length) > 1) return false;
  return editDistance(a, b) <= 1 || [...a].sort().join() === [...b].sort().join();
}

/** A word also matches its abbreviation, as `certificate` matches `cert`. */
function differsByOneWord(a: readonly string[], b: readonly string[]): boolean {
  const [fewer, more] = a.length <= b.length ? [a, b] : [b, a];
  const isSame = (x: string, y: string): boolean =>
    x === y || (Math.min(x.length, y.length) >= 4 && (x.startsWith(y) || y.startsWith(x)));
  if (fewer.length < 2 || more.length - fewer.length > 1) return false;
  return fewer.every((word) => more.some((other) => isSame(word, other)));
}
