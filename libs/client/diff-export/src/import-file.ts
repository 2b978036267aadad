/**
 * Reads a file to import, for both the CLI and the console. The format is detected from the content:
 * a Conclave export, the output of `etcdctl get -w json`, or a Consul KV export.
 */
import { compareBytes, concatBytes, decodeBase64, encodeUtf8 } from '@conclave/base';
import {
  type ExportHeader,
  type ExportedEntry,
  type JsonFields,
  fieldTypeError,
  hasLease,
  isJsonObject,
  readRecord,
} from './export-format.js';
import { FileContentError, type JsonValue, jsonValuesOf, linesOf } from './json-values.js';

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

export interface ImportEntry extends ExportedEntry {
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

/**
 * Reads the whole file, so that an invalid one is rejected before anything is written. `check` may
 * reject an entry by throwing.
 */
export async function validateImportFile(
  name: string,
  chunks: AsyncIterable<Uint8Array>,
  check: (entry: ImportEntry) => void = () => undefined,
): Promise<ImportFileSummary> {
  const entries = readImportFile(name, chunks);
  for (;;) {
    const next = await entries.next();
    if (next.done) return next.value;
    try {
      check(next.value);
    } catch (error) {
      // This closes `chunks`, and throws the error again.
      await entries.throw(error);
    }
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
    for await (const { line, value, lineOf } of jsonValuesOf(linesOf(countedChunks()))) {
      const content = readValue(value);
      if (typeof content === 'string' || 'reason' in content) {
        throw rejectionError(content, lineOf);
      }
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
        yield { key: entry.key, value: entry.value, hasLease: entry.hasLease, line, bytesRead };
      }
    }
  } catch (error) {
    if (!(error instanceof FileContentError)) throw error;
    throw new Error(`${name}: ${error.message}`, { cause: error });
  }
  if (head !== null && head.keys !== keys) {
    throw new Error(
      `${name}: the header line has "keys":${head.keys}, but the file contains ${keys}. The file ` +
        'was truncated or edited; if you removed keys on purpose, correct that number',
    );
  }
  return { head, keys, isSorted, bytes: bytesRead };
}

/**
 * The reason why a value, or the item of its array at `index`, is rejected. If the reason starts with
 * the name of a field, the error gives that field's line.
 */
type Rejection = string | { readonly index: number; readonly reason: string };

function rejectionError(rejection: Rejection, lineOf: JsonValue['lineOf']): FileContentError {
  const { index, reason } =
    typeof rejection === 'string' ? { index: undefined, reason: rejection } : rejection;
  const line = lineOf(/^"(\w+)"/.exec(reason)?.[1] ?? null, index);
  const entry = index === undefined ? '' : `entry ${index + 1}: `;
  return new FileContentError(`line ${line}: ${entry}${reason}`);
}

function readValue(value: unknown): ExportHeader | readonly ExportedEntry[] | Rejection {
  if (Array.isArray(value)) return readConsulExport(value);
  if (isEtcdctlResponse(value)) return readEtcdctlResponse(value);
  const record = readRecord(value);
  if (typeof record === 'string') return record;
  return record.type === 'head' ? record.head : [record.entry];
}

/**
 * Reads the exports of other tools. Each function returns the entries, or the reason why the input
 * is rejected.
 */
export function isEtcdctlResponse(value: unknown): value is JsonFields {
  return isJsonObject(value) && !('key' in value) && ('header' in value || 'kvs' in value);
}

/** Reads the output of `etcdctl get -w json`: keys and values are base64, and empty fields are omitted. */
export function readEtcdctlResponse(response: JsonFields): readonly ExportedEntry[] | Rejection {
  const { kvs = [], more, count = 0 } = response;
  if (!Array.isArray(kvs) || !kvs.every(isJsonObject)) return '"kvs" must be an array of objects';
  if (more === true) {
    return 'the etcdctl output is incomplete ("more":true); run etcdctl get without --limit';
  }
  if (kvs.length === 0 && Number(count) > 0) {
    return 'the etcdctl output has no keys; run etcdctl get without --count-only';
  }
  // Importing the output of --keys-only would erase every value.
  if (kvs.length > 0 && kvs.every((kv) => kv['value'] === undefined)) {
    return (
      'the etcdctl output has no values; run etcdctl get without --keys-only, or add "value":"" ' +
      'to one entry if all values really are empty'
    );
  }
  return readEntries(kvs, decodeBase64, 'a non-empty base64 string');
}

/**
 * Reads the output of `consul kv export`: keys are text and values are base64. Only the "flags"
 * field distinguishes it from an array of records whose values are text. Consul ignores the case of
 * field names, and its HTTP API capitalizes them.
 */
export function readConsulExport(items: readonly unknown[]): readonly ExportedEntry[] | Rejection {
  const records = items.map((item) => {
    if (!isJsonObject(item)) return null;
    return Object.fromEntries(Object.entries(item).map(([name, v]) => [name.toLowerCase(), v]));
  });
  if (records.length > 0 && records.every((record) => record?.['flags'] === undefined)) {
    return (
      'found a JSON array that is not a Consul KV export, because no entry has "flags"; write one ' +
      `{"key":...,"value":...} object per line, for example with jq -c '.[]'`
    );
  }
  for (const [index, record] of records.entries()) {
    if (record === null) return { index, reason: 'expected a JSON object' };
    if (typeof record['flags'] === 'number') continue;
    return {
      index,
      reason: fieldTypeError('flags', 'a number in a Consul KV export', record['flags']),
    };
  }
  return readEntries(records as JsonFields[], encodeUtf8, 'a non-empty string');
}

function readEntries(
  items: readonly JsonFields[],
  decodeKey: (text: string) => Uint8Array | null,
  expectedKey: string,
): readonly ExportedEntry[] | Rejection {
  const entries: ExportedEntry[] = [];
  for (const [index, item] of items.entries()) {
    const [keyText, valueText] = [item['key'], item['value'] ?? ''];
    const key = typeof keyText === 'string' && keyText !== '' ? decodeKey(keyText) : null;
    if (key === null) return { index, reason: fieldTypeError('key', expectedKey, keyText) };
    const value = typeof valueText === 'string' ? decodeBase64(valueText) : null;
    if (value === null) return { index, reason: '"value" must be a base64 string' };
    entries.push({ key, value, hasLease: hasLease(item) });
  }
  return entries;
}
