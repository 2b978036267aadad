/** Flag types and their value syntax, which follows Go's flag package and etcd. */
import { editDistance } from '@conclave/base';
import { memberUrlError } from '@conclave/sockets';

export type FlagType = 'string' | 'bool' | 'int' | 'uint' | 'duration' | 'urls' | 'list' | 'enum';

export interface Flag<Name extends string = string, Type extends FlagType = FlagType> {
  readonly name: Name;
  readonly type: Type;
  /** The default value, as it would be written on the command line. */
  readonly fallback: string;
  /** The program computes the default, and `fallback` only describes it for the help text. */
  readonly computesDefault?: boolean;
  readonly help: string;
  /** The allowed values of an `enum`. */
  readonly values?: readonly string[];
  /**
   * Set if ignoring the flag weakens security, so that a server refuses to start instead. A function names
   * the cases in which other values give the same protection.
   */
  readonly security?: boolean | IsProtected;
}

/** `asked` is the ignored value, and `text` returns the value in effect for any flag. */
export type IsProtected = (asked: string, text: (flag: string) => string) => boolean;

export type CheckedValue =
  | { readonly ok: true; readonly value: string }
  | { readonly ok: false; readonly reason: string };

/** Bounds the cost of the edit distance. A longer name is not a typo. */
const TYPO_CHARS_MAX = 64;

const TRUE = new Set(['1', 't', 'T', 'true', 'TRUE', 'True']);
const FALSE = new Set(['0', 'f', 'F', 'false', 'FALSE', 'False']);

const UNIT_MS: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  μs: 1e-3,
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};

/** Parses a boolean in Go syntax. Returns null if it is invalid. */
export function parseBool(text: string): boolean | null {
  if (TRUE.has(text)) return true;
  if (FALSE.has(text)) return false;
  return null;
}

/**
 * Parses a Go duration (`1m30s`, `1.5h`, `-5ms`, `0`) to milliseconds, and also accepts days (`7d`).
 * Returns null if it is invalid.
 */
export function parseDurationMs(text: string): number | null {
  const negative = text.startsWith('-');
  let rest = negative || text.startsWith('+') ? text.slice(1) : text;
  if (rest === '0') return 0;
  if (rest === '') return null;
  let total = 0;
  while (rest !== '') {
    const part = /^(\d+\.?\d*|\.\d+)(ns|us|µs|μs|ms|s|m|h|d)/.exec(rest);
    if (!part) return null;
    total += Number(part[1]) * (UNIT_MS[part[2] as string] as number);
    rest = rest.slice(part[0].length);
  }
  return negative ? -total : total;
}

/** Like `parseDurationMs`, but also returns null for a negative duration. */
export function parseWaitMs(text: string): number | null {
  const ms = parseDurationMs(text);
  return ms === null || ms < 0 ? null : ms;
}

/** The time zone is required, because the client and the members may use different ones. */
const RFC_3339 = /^(\d{4}-\d\d-\d\d)[T ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:\d\d)$/i;

/** Parses an RFC 3339 time to Unix milliseconds. Returns null if it is invalid. */
export function parseTimestamp(text: string): number | null {
  const date = RFC_3339.exec(text)?.[1];
  const timeMs = Date.parse(text.toUpperCase().replace(' ', 'T'));
  if (date === undefined || Number.isNaN(timeMs)) return null;
  // Date.parse accepts February 30 as a day in March.
  return new Date(date).toISOString().startsWith(date) ? timeMs : null;
}

const DURATION_ADVICE = 'expected a duration with a unit, such as 500ms, 30s, 5m, 1h or 7d';

/** Validates a value for the flag's type. Booleans and integers are normalized. */
export function checkValue(flag: Flag, text: string): CheckedValue {
  switch (flag.type) {
    case 'bool': {
      const value = parseBool(text);
      return value === null ? parseError('expected true or false') : good(String(value));
    }
    case 'int':
    case 'uint':
      if (!/^[+-]?(0x[\da-f]+|\d+)$/i.test(text)) return parseError(integerAdvice(flag.name, text));
      return flag.type === 'uint' && text.startsWith('-')
        ? parseError('the value must not be negative')
        : good(String(Number(text)));
    case 'duration':
      return parseDurationMs(text) === null ? parseError(DURATION_ADVICE) : good(text);
    case 'urls': {
      if (text === '') return good('');
      for (const url of text.split(',')) {
        const error = memberUrlError(url);
        if (error) return bad(error);
      }
      return good(text);
    }
    case 'enum':
      return flag.values?.includes(text)
        ? good(text)
        : bad(`invalid value, expected one of ${flag.values?.join(', ')}`);
    case 'string':
    case 'list':
      return good(text);
  }
}

/** Integer flags that hold a time. The names mean the same in every program. */
const TIME_UNITS: ReadonlyMap<string, readonly [name: string, ms: number]> = new Map([
  ['heartbeat-interval', ['milliseconds', 1]],
  ['election-timeout', ['milliseconds', 1]],
  ['auth-token-ttl', ['seconds', 1_000]],
]);

/** Describes the expected integer and, if `text` has a recognizable unit, gives the number to use. */
function integerAdvice(name: string, text: string): string {
  const time = TIME_UNITS.get(name);
  if (time !== undefined) {
    const value = (parseWaitMs(text.replace(' ', '')) ?? Number.NaN) / time[1];
    const fix = Number.isSafeInteger(value) ? `; for ${text}, use ${value}` : '';
    return `expected a whole number of ${time[0]} without a unit${fix}`;
  }
  if (!name.endsWith('-bytes')) return 'expected a whole number without a unit or separators';
  const expected = 'expected a whole number of bytes without a unit';
  const [, amount, prefix = ''] = /^(\d+(?:\.\d+)?) ?([KMGT])i?B?$/i.exec(text) ?? [];
  if (amount === undefined) return expected;
  // Binary multiples, as in etcd's documentation, where "8GB" is 8589934592.
  const bytes = Math.round(Number(amount) * 1024 ** ('KMGT'.indexOf(prefix.toUpperCase()) + 1));
  return `${expected}; for ${amount} ${prefix.toUpperCase()}iB, use ${bytes}`;
}

/** "parse error" is the text of Go's flag package. */
function parseError(advice: string): CheckedValue {
  return bad(`parse error: ${advice}`);
}

/** Returns the closest of `names` if its edit distance is at most a third of its length. */
export function nearest(given: string, names: Iterable<string>): string | null {
  let best: string | null = null;
  let least = Number.POSITIVE_INFINITY;
  for (const name of names) {
    const distance = editDistance(given.slice(0, TYPO_CHARS_MAX), name);
    if (distance < least) [least, best] = [distance, name];
  }
  return best !== null && least <= Math.max(1, Math.floor(best.length / 3)) ? best : null;
}

function good(value: string): CheckedValue {
  return { ok: true, value };
}

function bad(reason: string): CheckedValue {
  return { ok: false, reason };
}
