/**
 * Encodes keys as URL parameters. Valid UTF-8 is left as it is, other bytes are written as `%ff`,
 * and `%` is written as `%25`.
 */
import { decodeStrictUtf8, encodeUtf8, escapeBytes } from '@conclave/base';

const HEX = /%([0-9a-f]{2})/gi;

export function keyToParam(key: Uint8Array): string {
  const text = decodeStrictUtf8(key);
  if (text !== null) return text.replaceAll('%', '%25');
  let out = '';
  for (const byte of key) {
    const isPlain = byte >= 0x20 && byte < 0x7f && byte !== 0x25;
    out += isPlain ? String.fromCharCode(byte) : `%${byte.toString(16).padStart(2, '0')}`;
  }
  return out;
}

export function paramToKey(param: string): Uint8Array {
  const parts: number[] = [];
  let end = 0;
  for (const found of param.matchAll(HEX)) {
    parts.push(...encodeUtf8(param.slice(end, found.index)), Number.parseInt(found[1] ?? '', 16));
    end = found.index + found[0].length;
  }
  return Uint8Array.from([...parts, ...encodeUtf8(param.slice(end))]);
}

/** Returns the text to show in an input field. A key that is not valid UTF-8 stays encoded. */
export function paramToField(param: string): string {
  return decodeStrictUtf8(paramToKey(param)) ?? param;
}

/**
 * The inverse of `paramToField`. `%ff` denotes a byte only if the previous key, `before`, was not
 * valid UTF-8.
 */
export function fieldToParam(text: string, before = ''): string {
  const isText = decodeStrictUtf8(paramToKey(before)) !== null;
  return keyToParam(isText ? encodeUtf8(text) : paramToKey(text));
}

/** Returns `with prefix app/`, or `in the cluster` for the empty prefix. */
export function describePrefix(at: string): string {
  return at === '' ? 'in the cluster' : `with prefix ${escapeBytes(paramToKey(at))}`;
}
