/**
 * Lines of standard input as etcdctl reads them: words with quotes, and Go's quoted strings. All
 * strings here are strings of bytes.
 */
import { encodeUtf8, toByteString } from '@conclave/base';
import { EXIT_INVALID_INPUT, ExitFault } from '../subcommand/errors.js';

/** Etcdctl's own, with blanks as Go's expressions know them. */
const WORDS = /"(?:[^"\\]|\\.)*"|'[^']*'|[^'"\t\n\f\r ][^\t\n\f\r ]*[^'"\t\n\f\r ]?/g;

const NAMED: Readonly<Record<string, string>> = {
  ...{ a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' },
  ...{ '\\': '\\', '"': '"' },
};

/** What is wrong with the input of `txn` and `watch -i`. */
export function inputFault(text: string): ExitFault {
  return new ExitFault(text, EXIT_INVALID_INPUT);
}

/** The words of a line. Throws an `ExitFault`. */
export function wordsOf(line: string): readonly string[] {
  return (line.match(WORDS) ?? []).map((word) => {
    if (word.startsWith("'")) return word.slice(1, -1);
    if (!word.startsWith('"')) return word;
    const text = unquote(word);
    if (text === null) throw inputFault('invalid syntax');
    return text;
  });
}

/** A string of Go, with its quotes: `"a\x00"`, or raw between back quotes. Null: it is none. */
export function unquote(quoted: string): string | null {
  if (quoted.startsWith('`')) return quoted.slice(1, -1).replaceAll('\r', '');
  let isWhole = true;
  const escape =
    /\\(?:x([\da-fA-F]{2})|([0-3][0-7]{2})|u([\da-fA-F]{4})|U([\da-fA-F]{8})|([\s\S]?))/g;
  const text = quoted.slice(1, -1).replace(escape, (_all, ...groups: (string | undefined)[]) => {
    const [hex, octal, short, long, letter = ''] = groups;
    if (hex !== undefined) return String.fromCharCode(parseInt(hex, 16));
    if (octal !== undefined) return String.fromCharCode(parseInt(octal, 8));
    const code = short ?? long;
    const character = code === undefined ? NAMED[letter] : characterOf(parseInt(code, 16));
    isWhole &&= character !== undefined;
    return character ?? '';
  });
  return isWhole ? text : null;
}

/** Its bytes in UTF-8; undefined: there is no such character. */
function characterOf(code: number): string | undefined {
  if (code > 0x10_ffff || (code >= 0xd800 && code < 0xe000)) return undefined;
  return toByteString(encodeUtf8(String.fromCodePoint(code)));
}
