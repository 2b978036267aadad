/**
 * Splits lines of standard input into words as etcdctl does, with quotes and Go's escape sequences.
 * All strings here are byte strings.
 */
import { encodeUtf8, toByteString } from '@conclave/base';
import { EXIT_INVALID_INPUT, ExitError } from '../../shared/subcommand/errors.js';

/** etcdctl's regular expression, with Go's definition of whitespace. */
const WORDS = /"(?:[^"\\]|\\.)*"|'[^']*'|[^'"\t\n\f\r ][^\t\n\f\r ]*[^'"\t\n\f\r ]?/g;

const NAMED: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
  '\\': '\\',
  '"': '"',
};

/** An error in the input of `txn` or `watch -i`. */
export function inputError(text: string): ExitError {
  return new ExitError(text, EXIT_INVALID_INPUT);
}

/** `splitWords` drops such a quote, as etcdctl does. */
export function hasUnmatchedQuote(line: string): boolean {
  return /["']/.test(line.replace(WORDS, ''));
}

export function splitWords(line: string): readonly string[] {
  return (line.match(WORDS) ?? []).map((word) => {
    if (word.startsWith("'")) return word.slice(1, -1);
    if (!word.startsWith('"')) return word;
    const text = unquote(word);
    if (text === null) throw inputError('invalid syntax');
    return text;
  });
}

/**
 * Decodes a Go string literal, such as `"a\x00"` or a raw string in backquotes. Returns null if it
 * is invalid.
 */
export function unquote(quoted: string): string | null {
  if (quoted.startsWith('`')) return quoted.slice(1, -1).replaceAll('\r', '');
  let isValid = true;
  const escape =
    /\\(?:x([\da-fA-F]{2})|([0-3][0-7]{2})|u([\da-fA-F]{4})|U([\da-fA-F]{8})|([\s\S]?))/g;
  const text = quoted.slice(1, -1).replace(escape, (_all, ...groups: (string | undefined)[]) => {
    const [hex, octal, short, long, letter = ''] = groups;
    if (hex !== undefined) return String.fromCharCode(parseInt(hex, 16));
    if (octal !== undefined) return String.fromCharCode(parseInt(octal, 8));
    const code = short ?? long;
    const character = code === undefined ? NAMED[letter] : characterOf(parseInt(code, 16));
    isValid &&= character !== undefined;
    return character ?? '';
  });
  return isValid ? text : null;
}

/** Returns the UTF-8 bytes of a code point, or undefined if it is invalid. */
function characterOf(code: number): string | undefined {
  if (code > 0x10_ffff || (code >= 0xd800 && code < 0xe000)) return undefined;
  return toByteString(encodeUtf8(String.fromCodePoint(code)));
}
