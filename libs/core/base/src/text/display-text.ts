/**
 * Renders user data safely for display. Characters that could control a terminal or hide text, and
 * invalid UTF-8, are escaped (`\x1b`, `\u202e`).
 */
import { equalBytes } from '../bytes.js';
import { decodeUtf8, encodeUtf8 } from '../utf8.js';

/** Control characters except tab, and characters that reorder or hide text. */
const UNSAFE =
  // oxlint-disable-next-line no-control-regex
  /[\0-\x08\n-\x1f\x7f-\x9f\u061c\u200b-\u200f\u2028-\u202e\u2060-\u206f\ufeff\ufff9-\ufffb]/g;
// oxlint-disable-next-line no-control-regex
const CONTROL = /[\0-\x08\x0b\x0c\x0e-\x1f\x7f]/;

/** Decodes `bytes`, or returns null if they are not valid UTF-8. */
export function decodeStrictUtf8(bytes: Uint8Array): string | null {
  const text = decodeUtf8(bytes);
  // U+FFFD may come from invalid input or be part of the text.
  if (!text.includes('\ufffd') || equalBytes(encodeUtf8(text), bytes)) return text;
  return null;
}

/** Like `decodeStrictUtf8`, but also returns null if there are control characters. */
export function decodeEditableText(bytes: Uint8Array): string | null {
  const text = decodeStrictUtf8(bytes);
  return text === null || CONTROL.test(text) ? null : text;
}

/** Escapes `text` as a single line for a terminal. */
export function escapeText(text: string): string {
  return text.replace(UNSAFE, (character) => {
    const code = character.charCodeAt(0);
    if (character === '\n') return '\\n';
    if (character === '\r') return '\\r';
    const digits = code.toString(16);
    return code < 0x100 ? `\\x${digits.padStart(2, '0')}` : `\\u${digits.padStart(4, '0')}`;
  });
}

/** Escapes `bytes` for a terminal. If they are not valid UTF-8, all non-ASCII bytes are escaped. */
export function escapeBytes(bytes: Uint8Array): string {
  const text = decodeStrictUtf8(bytes);
  if (text !== null) return escapeText(text);
  let shown = '';
  for (const byte of bytes) {
    const isPlain = byte >= 0x20 && byte < 0x7f;
    shown += isPlain ? String.fromCharCode(byte) : `\\x${byte.toString(16).padStart(2, '0')}`;
  }
  return shown;
}

/** Truncates to `columns` characters, ending with `…` if anything was removed. */
export function truncateText(text: string, columns: number): string {
  const characters = [...text];
  if (characters.length <= columns) return text;
  return columns <= 0 ? '' : `${characters.slice(0, columns - 1).join('')}…`;
}
