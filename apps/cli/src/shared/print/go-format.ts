/** Formats strings, durations and enum values as Go does. */
import { encodeUtf8, toByteString } from '@conclave/base';
import { ENUM_SHAPES } from '@conclave/wire';

const PLAIN = /^[ !#-[\]-~]*$/;
/** Matches one UTF-8 character in a byte string, or else a single invalid byte. */
const CHARACTER =
  /[\0-\x7f]|[\xc2-\xdf][\x80-\xbf]|\xe0[\xa0-\xbf][\x80-\xbf]|[\xe1-\xec\xee\xef][\x80-\xbf]{2}|\xed[\x80-\x9f][\x80-\xbf]|\xf0[\x90-\xbf][\x80-\xbf]{2}|[\xf1-\xf3][\x80-\xbf]{3}|\xf4[\x80-\x8f][\x80-\xbf]{2}|[\x80-\xff]/g;
const PRINTED = /^[ \p{L}\p{M}\p{N}\p{P}\p{S}]$/u;
const NAMED: Readonly<Record<string, string>> = {
  '"': '\\"',
  '\\': '\\\\',
  '\x07': '\\a',
  '\b': '\\b',
  '\f': '\\f',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\v': '\\v',
};

/** Like `%q`. Unprintable characters are escaped, and invalid UTF-8 is escaped byte by byte. */
export function goQuote(text: string | Uint8Array): string {
  const bytes = toByteString(typeof text === 'string' ? encodeUtf8(text) : text);
  return PLAIN.test(bytes) ? `"${bytes}"` : `"${bytes.replace(CHARACTER, shown)}"`;
}

function shown(character: string): string {
  const named = NAMED[character];
  if (named !== undefined) return named;
  const text = character.length === 1 ? character : Buffer.from(character, 'latin1').toString();
  const code = text.codePointAt(0) ?? 0;
  if (character.length === 1) return code >= 0x20 && code < 0x7f ? text : `\\x${hex(code, 2)}`;
  if (PRINTED.test(text)) return text;
  return code < 0x1_0000 ? `\\u${hex(code, 4)}` : `\\U${hex(code, 8)}`;
}

function hex(code: number, digits: number): string {
  return code.toString(16).padStart(digits, '0');
}

/** Formats a duration as Go does: `2.359064ms`, `1.5s`, `1m2s`. */
export function goDuration(ms: number): string {
  const ns = Math.round(ms * 1e6);
  const inUnits = (unit: number, digits: number): string =>
    String(Number((ns / unit).toFixed(digits)));
  if (ns < 1e3) return `${ns}ns`;
  if (ns < 1e6) return `${inUnits(1e3, 3)}µs`;
  if (ns < 1e9) return `${inUnits(1e6, 6)}ms`;
  const minutes = Math.floor(ns / 60e9);
  const seconds = String(Number(((ns - minutes * 60e9) / 1e9).toFixed(9)));
  const hours = Math.floor(minutes / 60);
  if (minutes === 0) return `${seconds}s`;
  return `${hours === 0 ? '' : `${hours}h`}${minutes % 60}m${seconds}s`;
}

/** Returns the name of an enum value as Go prints it, or the number if it has no name. */
export function enumName(typeName: string, value: number): string {
  const values = ENUM_SHAPES.find((shape) => shape.typeName === typeName)?.values ?? {};
  return Object.keys(values).find((name) => values[name] === value) ?? String(value);
}
