/** Reads the file of `--backup-key-file`. */
import { hkdfSync } from 'node:crypto';
import * as fs from 'node:fs';
import { quoteText } from '@conclave/base';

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
    const stat = fs.statSync(file);
    if (stat.isCharacterDevice() || stat.size > FILE_BYTES_MAX) throw new Error('it is too large');
    content = fs.readFileSync(file);
  } catch (error) {
    throw invalid((error as Error).message);
  }
  const text = content.toString('latin1');
  const lines = text.split('\n').map((line) => Buffer.from(line.trim()));
  const secrets = /^[\s!-~]*$/.test(text) ? lines.filter((line) => line.length > 0) : [content];
  const [first, ...others] = secrets.map(toSecret);
  if (first === undefined || secrets.some((secret) => secret.length < SECRET_BYTES_MIN)) {
    throw invalid(
      `each key must have at least ${SECRET_BYTES_MIN} characters; generate one with: openssl rand -base64 32`,
    );
  }
  return [first, ...others];
}

function toSecret(bytes: Buffer): Secret {
  const id = hkdfSync('sha256', bytes, '', 'conclave backup key id', KEY_ID_BYTES);
  return { id: Buffer.from(id), bytes };
}
