/** Formats untrusted text and keys as JSON fields of a bounded size. Each field starts with a comma. */
import { type ByteString, decodeStrictUtf8, escapeBytes, fromByteString } from '@conclave/base';

export const KEY_BYTES_MAX = 1_024;
const TEXT_CHARS_MAX = 256;
/** Printable ASCII that needs no escaping. */
const PLAIN = /^[ !#-[\]-~]*$/;
/** JSON allows these characters, but they can control a terminal, or reorder or hide text. */
const UNSAFE = /[\x7f-\x9f\u061c\u200b-\u200f\u2028-\u202e\u2060-\u206f\ufeff\ufff9-\ufffb]/g;

function quote(text: string): string {
  if (PLAIN.test(text)) return `"${text}"`;
  const escape = (one: string): string => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return JSON.stringify(text).replace(UNSAFE, escape);
}

/** Text that is too long ends with `...`. */
export function textField(name: string, text: string): string {
  const shown = text.length > TEXT_CHARS_MAX ? `${text.slice(0, TEXT_CHARS_MAX)}...` : text;
  return `,"${name}":${quote(shown)}`;
}

/** Null stands for a token that was not verified. */
export function userField(user: string | null): string {
  return user === null ? ',"user":null' : textField('user', user);
}

/**
 * Formats the first `KEY_BYTES_MAX` bytes of a key. If they are not UTF-8, the field has `\xff` escapes,
 * so that a search for a prefix still finds it, and a second field has the exact bytes.
 */
export function keyField(name: string, key: ByteString): string {
  const shown = key.length > KEY_BYTES_MAX ? key.slice(0, KEY_BYTES_MAX) : key;
  if (PLAIN.test(shown)) return `,"${name}":"${shown}"`;
  const bytes = fromByteString(shown);
  const text = decodeStrictUtf8(bytes);
  if (text !== null) return `,"${name}":${quote(text)}`;
  const exact = Buffer.from(bytes).toString('base64');
  return `,"${name}":${quote(escapeBytes(bytes))},"${name}Base64":"${exact}"`;
}
