/**
 * Decodes passwords, tokens and keys. The same visible text must give the same secret, however an editor
 * or a shell has saved it.
 */
import { type FileText, fileText } from './file-text.js';

/** Removes a byte order mark, the final line break, and blank lines before and after the secret. */
export function trimSecret(text: string): string {
  const lines = text.replace(/^\ufeff/, '').split(/\r\n?|\n/);
  const isUsed = lines.map((line) => line.trim() !== '');
  return lines.slice(isUsed.indexOf(true), isUsed.lastIndexOf(true) + 1).join('\n');
}

/** Decodes a file as `fileText` does. Spaces in the secret's own lines are preserved. */
export function secretText(bytes: Uint8Array): FileText {
  const file = fileText(bytes);
  return file.ok ? { ok: true, text: trimSecret(file.text) } : file;
}
