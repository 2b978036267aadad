/**
 * The file that records the format of a state directory. Format 2 adds compressed rows and blob
 * files. Every directory of format 1 is also valid in format 2, so the migration only replaces this
 * file, atomically.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { isDamage } from '@conclave/base';
import { storageError } from '../storage-error.js';
import { decodeChecksummed, encodeChecksummed } from '../files/checksummed-text.js';
import { writeFileDurably } from '../files/durable-file.js';

export const FORMAT_FILE = 'CONCLAVE-FORMAT';
const FORMAT = 2;
const PREVIOUS_FORMAT = Buffer.from(encodeChecksummed(1, {}));

/** Reports whether the directory has the current format. Throws `missing`, `corrupt` or `unknown-format`. */
export async function hasCurrentFormat(directory: string): Promise<boolean> {
  const file = path.join(directory, FORMAT_FILE);
  const bytes = await fs.promises.readFile(file).catch((error: NodeJS.ErrnoException) => {
    throw error.code === 'ENOENT'
      ? storageError('missing', `state format ${file} is missing`)
      : error;
  });
  if (bytes.equals(PREVIOUS_FORMAT)) return false;
  decodeChecksummed(bytes, FORMAT, `state format ${file}`);
  return true;
}

/** Durably records the current format, and syncs the directory. */
export async function writeCurrentFormat(directory: string): Promise<void> {
  await writeFileDurably(path.join(directory, FORMAT_FILE), encodeChecksummed(FORMAT, {}));
}

/** Replaces the file if it is missing or damaged. Throws `unknown-format`. */
export async function repairFormatFile(directory: string): Promise<void> {
  await hasCurrentFormat(directory).catch((error: Error) =>
    isDamage(error) ? writeCurrentFormat(directory) : Promise.reject(error),
  );
}
