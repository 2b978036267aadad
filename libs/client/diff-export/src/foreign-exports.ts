/**
 * Reads the exports of other tools, which are one JSON value with a list of entries. An invalid entry is
 * reported at the end of that value, because an error about the whole value explains more.
 */
import { decodeBase64, encodeUtf8 } from '@conclave/base';
import {
  type ExportedEntry,
  type JsonFields,
  fieldTypeError,
  hasLease,
  isJsonObject,
} from './export-format.js';
import { invalid } from './json-grammar.js';
import { type JsonValue, lineOfField } from './json-values.js';
import type { FileContentError } from './text-blocks.js';

/** The field of etcdctl's output that holds the entries. */
export const ETCDCTL_LIST_FIELD = 'kvs';

export interface ForeignExport {
  /** Takes the next item of the list. Returns null if it is invalid. */
  read(item: JsonValue): ExportedEntry | null;
  /** Takes the value that contained the list. Throws if it or an item is invalid. */
  end(value: JsonValue): void;
}

/** If `reason` starts with the name of a field, the error gives that field's line. */
export function rejection(value: JsonValue, reason: string, entry?: number): FileContentError {
  const field = /^"(\w+)"/.exec(reason)?.[1];
  const line = field === undefined ? value.line : lineOfField(value, field);
  return invalid(line, entry === undefined ? reason : `entry ${entry}: ${reason}`);
}

export function isEtcdctlResponse(value: unknown): value is JsonFields {
  return isJsonObject(value) && !('key' in value) && ('header' in value || 'kvs' in value);
}

/** The output of `etcdctl get -w json`: keys and values are base64, and empty fields are omitted. */
export class EtcdctlExport implements ForeignExport {
  #items = 0;
  #hasOnlyObjects = true;
  #hasValues = false;
  #entryError: FileContentError | null = null;

  read(item: JsonValue): ExportedEntry | null {
    this.#items++;
    if (!isJsonObject(item.value)) {
      this.#hasOnlyObjects = false;
      return null;
    }
    this.#hasValues ||= item.value['value'] !== undefined;
    const entry = readEntry(item.value, decodeBase64, 'a non-empty base64 string');
    if (typeof entry !== 'string') return entry;
    this.#entryError ??= rejection(item, entry, this.#items);
    return null;
  }

  end(response: JsonValue): void {
    const reason = this.#problemOf(response.value);
    if (reason !== null) throw rejection(response, reason);
    if (this.#entryError !== null) throw this.#entryError;
  }

  #problemOf(response: unknown): string | null {
    if (!isEtcdctlResponse(response)) return '"key" and "kvs" cannot both be set';
    const { kvs = [], more, count = 0 } = response;
    if (!Array.isArray(kvs) || !this.#hasOnlyObjects) return '"kvs" must be an array of objects';
    if (more === true) {
      return 'the etcdctl output is incomplete ("more":true); run etcdctl get without --limit';
    }
    if (this.#items === 0 && Number(count) > 0) {
      return 'the etcdctl output has no keys; run etcdctl get without --count-only';
    }
    if (this.#items === 0 || this.#hasValues) return null;
    // Importing the output of --keys-only would erase every value.
    return (
      'the etcdctl output has no values; run etcdctl get without --keys-only, or add "value":"" ' +
      'to one entry if all values really are empty'
    );
  }
}

/**
 * The output of `consul kv export`: keys are text and values are base64. Only the "flags" field
 * distinguishes it from an array of records whose values are text.
 */
export class ConsulExport implements ForeignExport {
  #items = 0;
  #hasFlags = false;
  #formatError: FileContentError | null = null;
  #entryError: FileContentError | null = null;

  read(item: JsonValue): ExportedEntry | null {
    this.#items++;
    const record = isJsonObject(item.value) ? withLowercaseNames(item.value) : null;
    const flags = record?.['flags'];
    this.#hasFlags ||= flags !== undefined;
    if (record === null || typeof flags !== 'number') {
      const reason =
        record === null
          ? 'expected a JSON object'
          : fieldTypeError('flags', 'a number in a Consul KV export', flags);
      this.#formatError ??= rejection(item, reason, this.#items);
      return null;
    }
    const entry = readEntry(record, encodeUtf8, 'a non-empty string');
    if (typeof entry !== 'string') return entry;
    this.#entryError ??= rejection(item, entry, this.#items);
    return null;
  }

  end(array: JsonValue): void {
    if (this.#items > 0 && !this.#hasFlags) {
      const reason =
        'found a JSON array that is not a Consul KV export, because no entry has "flags"; write one ' +
        `{"key":...,"value":...} object per line, for example with jq -c '.[]'`;
      throw rejection(array, reason);
    }
    const error = this.#formatError ?? this.#entryError;
    if (error !== null) throw error;
  }
}

/** Consul ignores the case of field names, and its HTTP API capitalizes them. */
function withLowercaseNames(fields: JsonFields): JsonFields {
  if (Object.keys(fields).every((name) => name === name.toLowerCase())) return fields;
  return Object.fromEntries(Object.entries(fields).map(([name, v]) => [name.toLowerCase(), v]));
}

/** Returns the entry, or the reason why it is invalid. */
function readEntry(
  item: JsonFields,
  decodeKey: (text: string) => Uint8Array | null,
  expectedKey: string,
): ExportedEntry | string {
  const [keyText, valueText] = [item['key'], item['value'] ?? ''];
  const key = typeof keyText === 'string' && keyText !== '' ? decodeKey(keyText) : null;
  if (key === null) return fieldTypeError('key', expectedKey, keyText);
  const value = typeof valueText === 'string' ? decodeBase64(valueText) : null;
  if (value === null) return '"value" must be a base64 string';
  return { key, value, hasLease: hasLease(item) };
}
