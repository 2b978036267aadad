/**
 * Decodes passwords, tokens and keys. The same visible text must give the same secret, however an editor
 * or a shell has saved it.
 */
import { concatBytes } from '../bytes.js';
import { type FileText, fileText } from './file-text.js';

/** Removes a byte order mark, the final line break, and blank lines before and after the secret. */
export function trimSecret(text: string): string {
  const lines = text.replace(/^\ufeff/, '').split(/\r\n?|\n/);
  const isUsed = lines.map((line) => line.trim() !== '');
  return lines.slice(isUsed.indexOf(true), isUsed.lastIndexOf(true) + 1).join('\n');
}

/** Decodes a file as `fileText` does. Spaces in the secret's own lines are preserved. */
export function secretText(bytes: Uint8Array): FileText {
  const file = fileText(withByteOrderMark(bytes));
  return file.ok ? { ok: true, text: trimSecret(file.text) } : file;
}

/**
 * Marks UTF-16 that starts with an ASCII character. Backup keys and the root password may be binary, so
 * such a file would otherwise yield a different secret instead of an error.
 */
function withByteOrderMark(bytes: Uint8Array): Uint8Array {
  if (bytes.length < 2 || (bytes[0] === 0) === (bytes[1] === 0)) return bytes;
  return concatBytes([
    bytes[0] === 0 ? Uint8Array.of(0xfe, 0xff) : Uint8Array.of(0xff, 0xfe),
    bytes,
  ]);
}
