/**
 * Reads the file of `--backup-key-file`.
 *
 * Stored objects may be encrypted with the undecoded bytes of a file that is not plain ASCII, including
 * its byte order mark and line breaks. Each line therefore also decrypts in the forms that editors save.
 */
import { hkdfSync } from 'node:crypto';
import * as fs from 'node:fs';
import { quoteText, secretFileError, secretText } from '@conclave/base';
import { readSettingFile } from '@conclave/sockets';

export const KEY_ID_BYTES = 8;
const SECRET_BYTES_MIN = 32;
const FILE_BYTES_MAX = 64 * 1024;

export interface Secret {
  /** Identifies the secret in an object's header without revealing it. */
  readonly id: Buffer;
  readonly bytes: Buffer;
}

/** The first secret encrypts. All of them decrypt, which allows key rotation. */
export type BackupKey = readonly [Secret, ...Secret[]];

/** A text file has one secret per line, and a binary file is one secret. Throws an Error for the operator. */
export function readBackupKey(file: string): BackupKey {
  const invalid = (reason: string): Error =>
    new Error(`cannot use backup key file ${quoteText(file)}: ${reason}`);
  let content: Buffer;
  try {
    content = readSettingFile(file, FILE_BYTES_MAX);
  } catch (error) {
    if (fs.existsSync(file)) throw invalid((error as Error).message);
    throw new Error(`cannot use backup key file: ${secretFileError(error)}`);
  }
  const lines = linesOf(content);
  const undecoded = undecodedSecrets(content);
  const isValid = (secrets: readonly Buffer[]): boolean =>
    secrets.length > 0 && secrets.every(({ length }) => length >= SECRET_BYTES_MIN);
  if (!isValid(lines.map((line) => Buffer.from(line)))) {
    if (isValid(undecoded))
      return [toSecret(undecoded[0] as Buffer), ...undecoded.slice(1).map(toSecret)];
    throw invalid(
      `each key must have at least ${SECRET_BYTES_MIN} characters; generate one with: openssl rand -base64 32`,
    );
  }
  // A binary key can also be valid text, so a file in one of these forms encrypts with its own bytes.
  const forms = savedForms(lines[0] as string);
  const first = forms.find((form) => undecoded[0]?.equals(form)) ?? (forms[0] as Buffer);
  return [toSecret(first), ...[...lines.flatMap(savedForms), ...undecoded].map(toSecret)];
}

/** Returns no lines for a binary file. */
function linesOf(content: Buffer): string[] {
  const secret = secretText(content);
  const lines = secret.ok ? secret.text.split('\n').map((line) => line.trim()) : [];
  return lines.filter((line) => line !== '');
}

/** Reads the file without decoding it. */
function undecodedSecrets(content: Buffer): Buffer[] {
  const text = content.toString('latin1');
  if (!/^[\s!-~]*$/.test(text)) return [content];
  const lines = text.split('\n').map((line) => Buffer.from(line.trim()));
  return lines.filter((line) => line.length > 0);
}

/** Returns the contents of the files that have only this line. The first is the line itself in UTF-8. */
function savedForms(line: string): Buffer[] {
  const texts = ['', '\n', '\r\n', '\n\n', '\r\n\r\n'].map((ending) => line + ending);
  return [...texts, ...texts.map((text) => `\ufeff${text}`)].flatMap((text) => [
    Buffer.from(text),
    Buffer.from(text, 'utf16le'),
    Buffer.from(text, 'utf16le').swap16(),
  ]);
}

function toSecret(bytes: Buffer): Secret {
  const id = hkdfSync('sha256', bytes, '', 'conclave backup key id', KEY_ID_BYTES);
  return { id: Buffer.from(id), bytes };
}
