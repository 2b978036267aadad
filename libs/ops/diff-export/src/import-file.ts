/**
 * Reads a file to import, for both the CLI and the console. The format is detected from the content:
 * a Conclave export, the output of `etcdctl get -w json`, or a Consul KV export.
 */
import { compareBytes, concatBytes } from '@conclave/base';
import { type FileEntry, type ExportHeader, readRecord } from './export-format.js';
import { isEtcdctlResponse, readConsulExport, readEtcdctlResponse } from './foreign-formats.js';
import { jsonValuesOf } from './json-values.js';
import { FileContentError, linesOf } from './text-lines.js';

/** Selects the keys to import, and their names in the cluster. */
export interface PrefixMapping {
  readonly prefix: Uint8Array;
  /** Replaces `prefix`. If null, keys keep their names. */
  readonly destination: Uint8Array | null;
}

/** A summary of a file that was read to its end. */
export interface ImportFileSummary {
  readonly head: ExportHeader | null;
  readonly keys: number;
  /** The keys are in ascending order, without duplicates. */
  readonly isSorted: boolean;
  readonly bytes: number;
}

export interface ImportEntry extends FileEntry {
  /** The line on which the JSON value that contains this entry starts. */
  readonly line: number;
  /** How much of the file has been read so far, for progress reports. */
  readonly bytesRead: number;
}

/** Returns the name of the key in the cluster, or null if the key is not selected. */
export function mapKey(key: Uint8Array, { prefix, destination }: PrefixMapping): Uint8Array | null {
  if (!beginsWith(key, prefix)) return null;
  return destination === null ? key : concatBytes([destination, key.subarray(prefix.length)]);
}

export function beginsWith(key: Uint8Array, prefix: Uint8Array): boolean {
  return key.length >= prefix.length && compareBytes(key.subarray(0, prefix.length), prefix) === 0;
}

/** Reads the whole file, so that an invalid one is rejected before anything is written. */
export async function validateImportFile(
  name: string,
  chunks: AsyncIterable<Uint8Array>,
): Promise<ImportFileSummary> {
  const entries = readImportFile(name, chunks);
  for (;;) {
    const next = await entries.next();
    if (next.done) return next.value;
  }
}

/** Yields the entries in file order. Errors about the content start with `name`. */
export async function* readImportFile(
  name: string,
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<ImportEntry, ImportFileSummary> {
  let head: ExportHeader | null = null;
  let keys = 0;
  let isSorted = true;
  let bytesRead = 0;
  let lastKey: Uint8Array = new Uint8Array(0);
  async function* countedChunks(): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      bytesRead += chunk.length;
      yield chunk;
    }
  }
  try {
    for await (const { line, value } of jsonValuesOf(linesOf(countedChunks()))) {
      const content = readValue(value);
      if (typeof content === 'string') throw new FileContentError(`line ${line}: ${content}`);
      if ('revision' in content) {
        if (head !== null || keys > 0) {
          throw new FileContentError(
            `line ${line}: another export starts here; import each export separately`,
          );
        }
        head = content;
        continue;
      }
      for (const entry of content) {
        isSorted &&= compareBytes(lastKey, entry.key) < 0;
        lastKey = entry.key;
        keys++;
        yield { key: entry.key, value: entry.value, line, bytesRead };
      }
    }
  } catch (error) {
    if (!(error instanceof FileContentError)) throw error;
    throw new Error(`${name}: ${error.message}`, { cause: error });
  }
  if (head !== null && head.keys !== keys) {
    throw new Error(
      `${name}: the header line has "keys":${head.keys}, but the file contains ${keys}. The file ` +
        'was truncated or edited; to import it as it is, remove the header line',
    );
  }
  return { head, keys, isSorted, bytes: bytesRead };
}

/** A string result is the reason why the value is rejected. */
function readValue(value: unknown): ExportHeader | readonly FileEntry[] | string {
  if (Array.isArray(value)) return readConsulExport(value);
  if (isEtcdctlResponse(value)) return readEtcdctlResponse(value);
  const record = readRecord(value);
  if (typeof record === 'string') return record;
  return record.type === 'head' ? record.head : [record.entry];
}
