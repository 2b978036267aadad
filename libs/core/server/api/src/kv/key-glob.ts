/**
 * The key pattern that a client can send as metadata with Range, RangeStream or Watch. The pattern
 * narrows the requested range, so the caller needs permission only for the narrowed range.
 */
import { ExtensionMetadata, type Metadata, fromByteString } from '@conclave/base';
import { KeyGlob, keyRangeOf } from '@conclave/mvcc';
import type { RangeRequest } from '@conclave/wire';

/**
 * Ignoring the pattern in a delete or a transaction would affect more keys than the client
 * intended.
 */
export const GLOB_READS_ONLY = `conclave: metadata ${ExtensionMetadata.KEY_GLOB} is supported only by Range, RangeStream and Watch`;

export function hasGlob(metadata: Metadata): boolean {
  return (
    metadata.size > 0 &&
    (metadata.has(ExtensionMetadata.KEY_GLOB) || metadata.has(ExtensionMetadata.KEY_GLOB_BIN))
  );
}

/** Returns the pattern, null if there is none, or an error message if it is invalid. */
export function globOf(metadata: Metadata): KeyGlob | string | null {
  const pattern =
    metadata.get(ExtensionMetadata.KEY_GLOB_BIN) ?? metadata.get(ExtensionMetadata.KEY_GLOB);
  if (pattern === undefined) return null;
  const glob = KeyGlob.parse(pattern);
  return typeof glob === 'string'
    ? `conclave: invalid metadata ${ExtensionMetadata.KEY_GLOB}: ${glob}`
    : glob;
}

/** Narrows a range request to the part in which keys can match the pattern. */
export function narrowToGlob(request: RangeRequest, glob: KeyGlob | null): RangeRequest {
  if (glob === null || request.rangeEnd.length === 0) return request;
  const range = keyRangeOf(request.key, request.rangeEnd);
  const part = range === null ? null : glob.within(range);
  // A range whose end equals its key is empty.
  if (part === null) return { ...request, rangeEnd: request.key };
  const rangeEnd = part.end === null ? Uint8Array.of(0) : fromByteString(part.end);
  return { ...request, key: fromByteString(part.key), rangeEnd };
}
