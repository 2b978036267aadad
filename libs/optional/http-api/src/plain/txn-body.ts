/** Reads the JSON of `/api/txn`. Anything that it would ignore is an error, because it may be a condition. */
import { EMPTY_BYTES, announceAllocation, decodeBase64, prefixRangeEnd } from '@conclave/base';
import { ApiError, invalidValue } from './api-error.js';
import type { KeyRange } from './key-leases.js';
import { TXN_TOKENS_MAX } from './plain-limits.js';

export interface TxnBody {
  /** The revision of a key that must not exist is 0. */
  readonly conditions: readonly { readonly key: Uint8Array; readonly revision: number }[];
  readonly puts: readonly { readonly key: Uint8Array; readonly value: Uint8Array }[];
  readonly deletes: readonly KeyRange[];
}

type Fields = Readonly<Record<string, unknown>>;

/** The string lets a shell script insert an ETag with its quotes. */
export const REVISION_PATTERN = /^[1-9][0-9]{0,14}$/;
/** The text, its two forms without strings, the parsed strings, their bytes and the encoded request. */
const PARSED_COPIES = 6;
const LONE_SURROGATE = /\p{Surrogate}/u;
const UTF8 = new TextDecoder('utf-8', { fatal: true });

const invalid = (text: string): ApiError => new ApiError('invalid-request', text);

export function parseTxn(bytes: Uint8Array): TxnBody {
  const { value, fieldCount } = parseJson(bytes);
  let unreadFields = fieldCount;
  const objectOf = (place: string, given: unknown, names: readonly string[]): Fields => {
    if (typeof given !== 'object' || given === null || Array.isArray(given))
      throw invalid(`${place} must be an object`);
    for (const name of Object.keys(given)) {
      if (!names.includes(name))
        throw invalidValue(`a field of ${place}`, names.join(' or '), name);
      unreadFields--;
    }
    return given as Fields;
  };
  const lists = objectOf('the body', value, ['if', 'put', 'delete']);
  const listOf = <T>(list: string, names: string[], read: (at: string, item: Fields) => T): T[] => {
    const items: unknown = list in lists ? lists[list] : [];
    if (!Array.isArray(items)) throw invalid(`${list} must be an array`);
    return items.map((item, i) => {
      const place = `${list}[${i}]`;
      return read(place, objectOf(place, item, ['key', 'keyBase64', ...names]));
    });
  };
  const body = {
    conditions: listOf('if', ['revision'], (place, item) => ({
      key: keyOf(place, item, 'key'),
      revision: revisionOf(place, item['revision']),
    })),
    puts: listOf('put', ['value', 'valueBase64'], (place, item) => ({
      key: keyOf(place, item, 'key'),
      value: bytesOf(place, item, 'value'),
    })),
    deletes: listOf('delete', ['prefix', 'prefixBase64'], rangeOf),
  };
  if (unreadFields > 0) throw invalid('an object has the same field twice');
  return body;
}

/** Also counts the fields, because `JSON.parse` drops a repeated one. */
function parseJson(bytes: Uint8Array): { value: unknown; fieldCount: number } {
  announceAllocation(PARSED_COPIES * bytes.length);
  try {
    const text = UTF8.decode(bytes);
    const tokens = text.replaceAll(/\\./gs, '').replaceAll(/"[^"]*"?|[^"[{,:]+/g, '');
    if (tokens.length > TXN_TOKENS_MAX)
      throw new ApiError('too-large', 'the transaction has too many fields and operations');
    return { value: JSON.parse(text), fieldCount: tokens.split(':').length - 1 };
  } catch (error) {
    if (error instanceof ApiError) throw error;
    throw invalid(`the body must be JSON in UTF-8: ${(error as Error).message}`);
  }
}

function bytesOf(place: string, item: Fields, name: string): Uint8Array {
  const encoded = `${name}Base64`;
  if (name in item === encoded in item)
    throw invalid(`${place} must have either ${name} or ${encoded}`);
  const field = name in item ? name : encoded;
  const text = item[field];
  if (typeof text !== 'string') throw invalid(`${place}.${field} must be a string`);
  if (LONE_SURROGATE.test(text))
    throw invalid(`${place}.${field} has a lone surrogate; send bytes in ${encoded}`);
  const bytes = field === name ? Buffer.from(text) : decodeBase64(text);
  if (bytes === null) throw invalidValue(`${place}.${field}`, 'base64', text);
  return bytes;
}

/** An empty prefix is probably an unset variable, and would delete all keys. */
function keyOf(place: string, item: Fields, name: 'key' | 'prefix'): Uint8Array {
  const key = bytesOf(place, item, name);
  if (key.length === 0) throw invalid(`${place}.${name} must not be empty`);
  return key;
}

function rangeOf(place: string, item: Fields): KeyRange {
  const [field, ...others] = Object.keys(item);
  if (field === undefined || others.length > 0)
    throw invalid(`${place} must have either a key or a prefix`);
  if (field.startsWith('key')) return { key: keyOf(place, item, 'key'), rangeEnd: EMPTY_BYTES };
  const key = keyOf(place, item, 'prefix');
  return { key, rangeEnd: prefixRangeEnd(key) };
}

function revisionOf(place: string, given: unknown): number {
  if (given === null) return 0;
  const isScalar = typeof given === 'number' || typeof given === 'string';
  if (isScalar && REVISION_PATTERN.test(String(given))) return Number(given);
  const rule = "the number in the key's ETag, or null if the key must not exist";
  if (!isScalar) throw invalid(`${place}.revision must be ${rule}`);
  throw invalidValue(`${place}.revision`, rule, String(given));
}
