/**
 * The export format: JSON Lines, with a header line followed by one line per key.
 *
 *     {"format":"conclave-keys","version":1,"revision":123,"keys":2,"prefix":"app/"}
 *     {"key":"app/a","value":"text","create_revision":7,"mod_revision":9,"version":2}
 *     {"key":"app/b","value_base64":"/w==","create_revision":8,"mod_revision":8,"version":1}
 *
 * Bytes that are not valid UTF-8 are written as base64, in a field with the suffix `_base64`. A key
 * with a lease also has `"lease"`, the ID in hex. An import skips such a key. It needs only the key and
 * value of the others, and the header is optional. The format is stable: any change that breaks readers
 * increments `version`.
 */
import {
  decodeBase64,
  decodeStrictUtf8,
  encodeBase64,
  encodeUtf8,
  hexId,
  truncateText,
} from '@conclave/base';
import type { KeyValue } from '@conclave/wire';

const FORMAT = 'conclave-keys';
const VERSION = 1;
const EXCERPT_LENGTH = 30;

export interface ExportHeader {
  /** The revision at which all keys were read. */
  readonly revision: number;
  readonly keys: number;
  /** The file contains all keys with this prefix. Null if the header has no prefix. */
  readonly prefix: Uint8Array | null;
}

export interface FileEntry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export interface ExportedEntry extends FileEntry {
  /** The key was attached to a lease when it was exported. */
  readonly hasLease: boolean;
}

export type FileRecord =
  | { readonly type: 'head'; readonly head: ExportHeader }
  | { readonly type: 'entry'; readonly entry: ExportedEntry }
  /** The reason why the record is invalid. */
  | string;

export function exportHeaderLine({ revision, keys, prefix }: ExportHeader): string {
  const held = prefix === null ? {} : bytesFields('prefix', prefix);
  return safeJson({ format: FORMAT, version: VERSION, revision, keys, ...held });
}

export function entryLine(kv: KeyValue): string {
  return safeJson(entryFields(kv));
}

/** Reads one parsed line of an export. */
export function readRecord(fields: unknown): FileRecord {
  if (!isJsonObject(fields)) return 'expected a JSON object with "key" and "value"';
  if ('format' in fields) return readHeader(fields);
  const [key, value] = [bytesOfFields(fields, 'key'), bytesOfFields(fields, 'value')];
  if (key === null) return fieldError(fields, 'key');
  if (key.length === 0) return 'the key must not be empty';
  if (value === null) return fieldError(fields, 'value');
  return { type: 'entry', entry: { key, value, hasLease: hasLease(fields) } };
}

/** An export has the ID in hex, etcdctl as a number, and etcd's JSON gateway as a decimal string. */
export function hasLease({ lease }: JsonFields): boolean {
  return typeof lease === 'string' ? !/^0*$/.test(lease) : Boolean(lease);
}

function fieldError(fields: JsonFields, name: string): string {
  const [text, encoded] = [fields[name], fields[`${name}_base64`]];
  if (text === undefined) {
    return encoded === undefined
      ? `missing "${name}" or "${name}_base64"`
      : `"${name}_base64" must be a padded base64 string`;
  }
  if (encoded !== undefined) return `"${name}" and "${name}_base64" cannot both be set`;
  return fieldTypeError(name, 'a string', text);
}

export function fieldTypeError(name: string, expected: string, value: unknown): string {
  const got = value === undefined ? 'nothing' : truncateText(safeJson(value), EXCERPT_LENGTH);
  return `"${name}" must be ${expected}, got ${got}`;
}

function readHeader(fields: JsonFields): FileRecord {
  const { format, version, revision, keys } = fields;
  if (format !== FORMAT) return `unknown format ${safeJson(format)}, expected "${FORMAT}"`;
  if (version !== VERSION) {
    return `unsupported format version ${safeJson(version ?? null)}; upgrade conclavectl`;
  }
  if (!Number.isSafeInteger(revision) || !Number.isSafeInteger(keys)) {
    return '"revision" and "keys" in the header line must be integers';
  }
  const prefix = bytesOfFields(fields, 'prefix');
  return { type: 'head', head: { revision: revision as number, keys: keys as number, prefix } };
}

/**
 * Characters that can control a terminal or hide text. In JSON they occur only in strings, so they
 * can be escaped.
 */
const UNSAFE = /[\x7f-\x9f\u061c\u200b-\u200f\u2028-\u202e\u2060-\u206f\ufeff\ufff9-\ufffb]/g;

export function safeJson(value: unknown): string {
  const escaped = (c: string): string => `\\u${c.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return JSON.stringify(value).replace(UNSAFE, escaped);
}

// Encodes keys and values as JSON without loss. UTF-8 is written as a string, and other bytes as
// base64 in a field such as `value_base64`. Lease IDs are strings, because JavaScript and jq would
// round them.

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
