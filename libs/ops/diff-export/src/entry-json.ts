/**
 * Encodes keys and values as JSON without loss. UTF-8 is written as a string, and other bytes as
 * base64 in a field such as `value_base64`. Lease IDs are strings, because JavaScript and jq would
 * round them.
 */
import { encodeUtf8, hexId, decodeStrictUtf8 } from '@conclave/base';
import type { KeyValue } from '@conclave/wire';
import { decodeBase64, encodeBase64 } from './base64.js';

export type JsonFields = Readonly<Record<string, unknown>>;

const BASE64 = '_base64';

export function isJsonObject(value: unknown): value is JsonFields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

export function bytesFields(name: string, bytes: Uint8Array): Record<string, string> {
  const text = decodeStrictUtf8(bytes);
  if (text !== null) return { [name]: text };
  return { [name + BASE64]: encodeBase64(bytes) };
}

/** Returns the bytes of the field `name`, or null if it is missing or invalid. */
export function bytesOfFields(fields: JsonFields, name: string): Uint8Array | null {
  const text = fields[name];
  const encoded = fields[name + BASE64];
  if (typeof text === 'string') return encoded === undefined ? encodeUtf8(text) : null;
  if (text !== undefined || typeof encoded !== 'string') return null;
  return decodeBase64(encoded);
}

/** Returns all fields except the key. */
export function valueFields(kv: KeyValue): Record<string, unknown> {
  return {
    ...bytesFields('value', kv.value),
    create_revision: kv.createRevision,
    mod_revision: kv.modRevision,
    version: kv.version,
    ...(kv.lease === 0n ? {} : { lease: hexId(kv.lease) }),
  };
}

export function entryFields(kv: KeyValue): Record<string, unknown> {
  return { ...bytesFields('key', kv.key), ...valueFields(kv) };
}
