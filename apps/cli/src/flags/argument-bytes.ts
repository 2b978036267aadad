/**
 * Recovers the raw bytes of command-line arguments. Node decodes arguments as UTF-8 and replaces
 * invalid bytes, which would turn a binary key into a different key. Linux still has the original
 * bytes in /proc.
 */
import { readFileSync } from 'node:fs';
import { encodeUtf8 } from '@conclave/base';
import { ArgumentError } from '../subcommand/errors.js';

const LOST = '\ufffd';

/** Throws an `ArgumentError` if the original bytes of an argument cannot be determined. */
export function argumentBytes(words: readonly string[], file = '/proc/self/cmdline'): Uint8Array[] {
  if (!words.some((word) => word.includes(LOST))) return words.map(encodeUtf8);
  const given = linesOf(file);
  return words.map((word) => {
    if (!word.includes(LOST)) return encodeUtf8(word);
    const [bytes, ...more] = given.filter((one) => one.toString() === word);
    if (bytes !== undefined && more.every((one) => one.equals(bytes))) return bytes;
    throw new ArgumentError(
      `${JSON.stringify(word)} is not valid UTF-8; use the txn command, which accepts escapes such as "\\xff"`,
    );
  });
}

function linesOf(file: string): readonly Buffer[] {
  let text: string;
  try {
    text = readFileSync(file, 'latin1');
  } catch {
    return [];
  }
  return text.split('\0').map((word) => Buffer.from(word, 'latin1'));
}
