/**
 * The input of `import`. A file is read twice: first to validate it, so that a damaged or truncated
 * file changes nothing, and then to write its keys. Standard input can be read only once.
 */
import { createReadStream } from 'node:fs';
import { escapeBytes } from '@conclave/base';
import {
  type ImportEntry,
  type ImportFileSummary,
  type PrefixMapping,
  readImportFile,
  mapKey,
  validateImportFile,
} from '@conclave/diff-export';
import { describeFileError } from '../subcommand/report-errors.js';

const CHUNK_BYTES = 256 * 1024;

export function fileFacts(path: string): Promise<ImportFileSummary> {
  return validateImportFile(path, chunksOf(path));
}

/** Yields the selected keys under their new names. A null `path` means standard input. */
export async function* entriesOf(
  path: string | null,
  renaming: PrefixMapping,
): AsyncGenerator<ImportEntry, void> {
  const chunks = path === null ? process.stdin : chunksOf(path);
  for await (const entry of readImportFile(path ?? 'standard input', chunks)) {
    const key = mapKey(entry.key, renaming);
    if (key === null) continue;
    if (key.length === 0) {
      const name = escapeBytes(entry.key);
      throw new Error(`line ${entry.line}: removing --prefix from ${name} leaves an empty key`);
    }
    yield { ...entry, key };
  }
}

async function* chunksOf(path: string): AsyncGenerator<Uint8Array, void> {
  try {
    yield* createReadStream(path, { highWaterMark: CHUNK_BYTES });
  } catch (error) {
    throw new Error(describeFileError(error), { cause: error });
  }
}
