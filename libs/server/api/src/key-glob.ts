/**
 * The pattern for keys that a client may send as metadata beside a Range, a RangeStream or a
 * Watch. It bounds the range that is asked for, so that the right to that part is enough.
 */
import { ExtensionMetadata, type Metadata, fromByteString } from '@conclave/base';
import { KeyGlob, keyRangeOf } from '@conclave/mvcc';
import type { RangeRequest } from '@conclave/wire';

/** Behind a deletion or a transaction it would be overlooked, and more keys touched than were meant. */
export const GLOB_READS_ONLY = `conclave: metadata ${ExtensionMetadata.KEY_GLOB} is supported only by Range, RangeStream and Watch`;

export function hasGlob(metadata: Metadata): boolean {
  return (
    metadata.size > 0 &&
    (metadata.has(ExtensionMetadata.KEY_GLOB) || metadata.has(ExtensionMetadata.KEY_GLOB_BIN))
  );
}

/** Null: none. A text says what is wrong with it. */
export function globOf(metadata: Metadata): KeyGlob | string | null {
  const pattern =
    metadata.get(ExtensionMetadata.KEY_GLOB_BIN) ?? metadata.get(ExtensionMetadata.KEY_GLOB);
  if (pattern === undefined) return null;
  const glob = KeyGlob.parse(pattern);
  return typeof glob === 'string'
    ? `conclave: invalid metadata ${ExtensionMetadata.KEY_GLOB}: ${glob}`
    : glob;
}

/** Of a request for more than one key, the part in which keys can match. */
export function narrowed(request: RangeRequest, glob: KeyGlob | null): RangeRequest {
  if (glob === null || request.rangeEnd.length === 0) return request;
  const range = keyRangeOf(request.key, request.rangeEnd);
  const part = range === null ? null : glob.within(range);
  // An end that is no higher than the key selects nothing.
  if (part === null) return { ...request, rangeEnd: request.key };
  const rangeEnd = part.end === null ? Uint8Array.of(0) : fromByteString(part.end);
  return { ...request, key: fromByteString(part.key), rangeEnd };
}
