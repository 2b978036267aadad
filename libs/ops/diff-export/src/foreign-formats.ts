/**
 * Reads the exports of other tools. Each function returns the entries, or the reason why the input
 * is rejected.
 */
import { encodeUtf8 } from '@conclave/base';
import { decodeBase64 } from './base64.js';
import { type JsonFields, isJsonObject } from './entry-json.js';
import type { FileEntry } from './export-format.js';

export function isEtcdctlResponse(value: unknown): value is JsonFields {
  return isJsonObject(value) && !('key' in value) && ('header' in value || 'kvs' in value);
}

/** Reads the output of `etcdctl get -w json`: keys and values are base64, and empty fields are omitted. */
export function readEtcdctlResponse(response: JsonFields): readonly FileEntry[] | string {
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
 * field distinguishes it from an array of records whose values are text.
 */
export function readConsulExport(items: readonly unknown[]): readonly FileEntry[] | string {
  if (items.every(isJsonObject) && items.every((item) => typeof item['flags'] === 'number')) {
    return readEntries(items, encodeUtf8, 'a non-empty string');
  }
  return (
    'found a JSON array that is not a Consul KV export; write one {"key":...,"value":...} object ' +
    "per line, for example with jq -c '.[]'"
  );
}

function readEntries(
  items: readonly JsonFields[],
  decodeKey: (text: string) => Uint8Array | null,
  expectedKey: string,
): readonly FileEntry[] | string {
  const entries: FileEntry[] = [];
  for (const [index, item] of items.entries()) {
    const [keyText, valueText] = [item['key'], item['value'] ?? ''];
    const key = typeof keyText === 'string' && keyText !== '' ? decodeKey(keyText) : null;
    if (key === null) return `entry ${index + 1}: "key" must be ${expectedKey}`;
    const value = typeof valueText === 'string' ? decodeBase64(valueText) : null;
    if (value === null) return `entry ${index + 1}: "value" must be a base64 string`;
    entries.push({ key, value });
  }
  return entries;
}
