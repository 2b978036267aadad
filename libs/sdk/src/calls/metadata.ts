/** Converts the application's metadata to what is sent. */
import {
  EMPTY_METADATA,
  ExtensionMetadata,
  type Metadata,
  encodeUtf8,
  toByteString,
} from '@conclave/base';
import type { KeySpace } from '../key-space.js';
import { warnOnce } from '../option-names.js';

/** Request metadata (headers), as an object or a `Map`. Names are sent in lower case. */
export type RequestMetadata = Readonly<Record<string, string>> | ReadonlyMap<string, string>;

const { KEY_GLOB, KEY_GLOB_BIN } = ExtensionMetadata;

/**
 * Returns a copy, because the application may modify its metadata before the request is sent. A key
 * pattern is relative to `space`.
 */
export function toMetadata(input: RequestMetadata | null | undefined, space?: KeySpace): Metadata {
  if (input == null) return EMPTY_METADATA;
  const metadata = new Map<string, string>();
  for (const [name, value] of Symbol.iterator in input ? input : Object.entries(input)) {
    if (value !== undefined) metadata.set(name.toLowerCase(), value);
  }
  const text = metadata.get(KEY_GLOB);
  const pattern = metadata.get(KEY_GLOB_BIN) ?? (text && toByteString(encodeUtf8(text)));
  // An empty pattern stays empty, so that the server rejects it.
  if (pattern && space) {
    metadata.delete(KEY_GLOB);
    metadata.set(KEY_GLOB_BIN, toStoredPattern(pattern, space));
  }
  return metadata;
}

/** Both patterns are byte strings. */
function toStoredPattern(pattern: string, space: KeySpace): string {
  const start = toByteString(space.prefix).replace(/[*?\\]/g, '\\$&');
  if (start === '' || !pattern.startsWith(start)) return start + pattern;
  // Earlier versions sent patterns unchanged, so programs had to include the prefix themselves.
  warnOnce(
    "key-glob starts with the namespace's prefix, so the prefix is not added again; " +
      'remove it, or start the pattern with a backslash to make it relative',
  );
  return pattern;
}
