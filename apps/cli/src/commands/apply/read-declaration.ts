/** Reads the file of `apply` from disk or standard input. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { encodeUtf8 } from '@conclave/base';
import { describeFileError } from '../../shared/subcommand/errors.js';
import { readAllInput } from '../../shared/terminal/standard-input.js';
import { parseDeclaration, parseUserNames } from './declaration-file.js';
import type { Declaration } from './declaration.js';
import { FILE_BYTES_MAX } from './read-yaml.js';

const CHUNK_BYTES = 64 * 1024;

/** Returns the declaration, or all errors in it. With `skipsPasswords`, each password is a placeholder. */
export function readDeclaration(
  file: string,
  { skipsPasswords = false } = {},
): Declaration | string[] {
  try {
    return parseDeclaration(
      file === '-' ? readAllInput(FILE_BYTES_MAX) : readBounded(file),
      (name) =>
        skipsPasswords ? encodeUtf8('?') : readBounded(path.resolve(path.dirname(file), name)),
    );
  } catch (error) {
    return [describeFileError(error)];
  }
}

/** Returns the names of the declared users, or the reason why the file is not valid YAML. */
export function readUserNames(file: string): Set<string> | string {
  return fs.existsSync(file) ? parseUserNames(readBounded(file)) : new Set();
}

/** Stops soon after `FILE_BYTES_MAX`, because a pipe has no size to check in advance. */
function readBounded(file: string): Uint8Array {
  const descriptor = fs.openSync(file, 'r');
  try {
    const [chunks, buffer] = [[] as Buffer[], Buffer.alloc(CHUNK_BYTES)];
    for (let size = 0; size <= FILE_BYTES_MAX;) {
      const count = fs.readSync(descriptor, buffer);
      if (count === 0) break;
      chunks.push(Buffer.from(buffer.subarray(0, count)));
      size += count;
    }
    return Buffer.concat(chunks);
  } finally {
    fs.closeSync(descriptor);
  }
}
