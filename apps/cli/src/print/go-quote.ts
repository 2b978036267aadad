/**
 * Quotes text like Go's `%q`. Unprintable characters are escaped, and invalid UTF-8 is escaped byte
 * by byte.
 */
import { encodeUtf8, toByteString } from '@conclave/base';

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
