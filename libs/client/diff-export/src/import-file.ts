/**
 * Reads a file to import, for both the CLI and the console. The format is detected from the content:
 * a Conclave export, the output of `etcdctl get -w json`, or a Consul KV export.
 */
import { EMPTY_BYTES, compareBytes, concatBytes } from '@conclave/base';
import { type ExportHeader, type ExportedEntry, readRecord } from './export-format.js';
import {
  ConsulExport,
  ETCDCTL_LIST_FIELD,
  EtcdctlExport,
  type ForeignExport,
  isEtcdctlResponse,
  rejection,
} from './foreign-exports.js';
import { type JsonReceiver, JsonScanner, type JsonValue } from './json-values.js';
import { FileContentError, textBlocksOf } from './text-blocks.js';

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
  if (key.length < prefix.length) return false;
  // A view of a short key would cost more than this loop.
  for (let at = 0; at < prefix.length; at++) if (key[at] !== prefix[at]) return false;
  return true;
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
  const reader = new ImportFileReader(name);
  for await (const entries of reader.read(chunks)) for (const entry of entries) check(entry);
  return reader.summary;
}

/**
 * Yields the entries in file order. Errors about the content start with `name`. An invalid file can yield
 * entries before its error, so call `validateImportFile` before writing any.
 */
export async function* readImportFile(
  name: string,
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<ImportEntry, void> {
  for await (const entries of new ImportFileReader(name).read(chunks)) {
    for (const entry of entries) yield entry;
  }
}

class ImportFileReader implements JsonReceiver {
  readonly #name: string;
  #head: ExportHeader | null = null;
  #keys = 0;
  #isSorted = true;
  #lastKey: Uint8Array = EMPTY_BYTES;
  #bytesRead = 0;
  /** The entries that have not been yielded. */
  readonly #entries: ImportEntry[] = [];
  /** The export whose list is being read. */
  #foreign: ForeignExport | null = null;

  constructor(name: string) {
    this.#name = name;
  }

  get summary(): ImportFileSummary {
    return { head: this.#head, keys: this.#keys, isSorted: this.#isSorted, bytes: this.#bytesRead };
  }

  /** Yields the entries that each chunk completes. */
  async *read(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<readonly ImportEntry[], void> {
    const scanner = new JsonScanner(ETCDCTL_LIST_FIELD, this);
    try {
      for await (const block of textBlocksOf(this.#counted(chunks))) {
        scanner.add(block);
        yield this.#entries.splice(0);
      }
      scanner.end();
    } catch (error) {
      if (!(error instanceof FileContentError)) throw error;
      throw new Error(`${this.#name}: ${error.message}`, { cause: error });
    }
    yield this.#entries.splice(0);
    if (this.#head === null || this.#head.keys === this.#keys) return;
    throw new Error(
      `${this.#name}: the header line has "keys":${this.#head.keys}, but the file contains ` +
        `${this.#keys}. The file was truncated or edited; if you removed keys on purpose, correct that number`,
    );
  }

  item(item: JsonValue, list: Parameters<JsonReceiver['item']>[1]): void {
    this.#foreign ??= list.isField ? new EtcdctlExport() : new ConsulExport();
    const entry = this.#foreign.read(item);
    if (entry !== null) this.#add(entry, list.line);
  }

  value(json: JsonValue): void {
    const foreign = this.#foreign ?? emptyExportOf(json.value);
    this.#foreign = null;
    if (foreign !== null) return foreign.end(json);
    const record = readRecord(json.value);
    if (typeof record === 'string') throw rejection(json, record);
    if (record.type === 'entry') return this.#add(record.entry, json.line);
    if (this.#head !== null || this.#keys > 0) {
      throw rejection(json, 'another export starts here; import each export separately');
    }
    this.#head = record.head;
  }

  #add({ key, value, hasLease }: ExportedEntry, line: number): void {
    this.#isSorted &&= compareBytes(this.#lastKey, key) < 0;
    this.#lastKey = key;
    this.#keys++;
    this.#entries.push({ key, value, hasLease, line, bytesRead: this.#bytesRead });
  }

  async *#counted(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
    for await (const chunk of chunks) {
      this.#bytesRead += chunk.length;
      yield chunk;
    }
  }
}

/** Detects the format of a value without items. Returns null for a line of a Conclave export. */
function emptyExportOf(value: unknown): ForeignExport | null {
  if (Array.isArray(value)) return new ConsulExport();
  return isEtcdctlResponse(value) ? new EtcdctlExport() : null;
}
