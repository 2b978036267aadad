/** The JSON form of a key in lists and events. Bytes that are not UTF-8 go into a `...Base64` field. */
import { isUtf8 } from 'node:buffer';
import { quoteText } from '@conclave/base';
import type { KeyValue } from '@conclave/wire';

export function entryJson({ key, value, modRevision }: KeyValue): string {
  return `{${field('key', key)},${field('value', value)},"revision":${modRevision}}`;
}

export function deletionJson({ key, modRevision }: KeyValue): string {
  return `{${field('key', key)},"revision":${modRevision}}`;
}

export function folderJson(name: Uint8Array): string {
  return `{${field('key', name)}}`;
}

function field(name: string, bytes: Uint8Array): string {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  // Python's `splitlines` takes U+0085 for the end of a line.
  if (isUtf8(buffer))
    return `"${name}":${quoteText(buffer.toString()).replaceAll('\x85', '\\u0085')}`;
  return `"${name}Base64":"${buffer.toString('base64')}"`;
}
