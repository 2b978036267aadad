/** Converts the application's metadata to what is sent. */
import {
  EMPTY_METADATA,
  ExtensionMetadata,
  type Metadata,
  encodeUtf8,
  toByteString,
} from '@conclave/base';
import type { KeySpace } from '../key-space.js';
import { warnOnce } from '../usage-warnings.js';

/** Request metadata (headers), as an object or a `Map`. Names are sent in lower case. */
export type RequestMetadata = Readonly<Record<string, string>> | ReadonlyMap<string, string>;

const { KEY_GLOB, KEY_GLOB_BIN } = ExtensionMetadata;
/** The client converts it to `key-glob-bin`. */
const KEY_GLOB_RELATIVE = 'key-glob-relative';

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
  const relative = metadata.get(KEY_GLOB_RELATIVE);
  const text = relative ?? metadata.get(KEY_GLOB);
  const pattern = metadata.get(KEY_GLOB_BIN) ?? (text && toByteString(encodeUtf8(text)));
  if (pattern === undefined || (space ?? relative) === undefined) return metadata;
  // An empty pattern stays empty, so that the server rejects it.
  let prefix = pattern && space ? toByteString(space.prefix) : '';
  if (space && prefix !== '' && relative === undefined && canMatchUnder(pattern, prefix)) {
    // Released programs rely on patterns that describe the stored key.
    warnOnce(
      space.logger,
      "key-glob can match the namespace's prefix, so it applies to the whole stored key; " +
        'use key-glob-relative for a pattern that is relative to the namespace',
    );
    prefix = '';
  }
  metadata.delete(KEY_GLOB);
  metadata.delete(KEY_GLOB_RELATIVE);
  return metadata.set(KEY_GLOB_BIN, prefix.replace(/[*?\\]/g, '\\$&') + pattern);
}

/** Returns true if `pattern` can match a key that starts with `prefix`. Both are byte strings. */
function canMatchUnder(pattern: string, prefix: string): boolean {
  // The possible remainders of the prefix after the tokens so far.
  let rests = new Set([prefix]);
  for (const [token] of pattern.matchAll(/\*\*|\\?[^]/g)) {
    // Adding to the set during its iteration repeats a `*`.
    const next = token === '*' ? rests : new Set<string>();
    for (const rest of rests) {
      if (token === '**') return true;
      if (token === '*' || token === '?') {
        if (rest[0] !== '/') next.add(rest.replace(/^[^][\x80-\xbf]*/, ''));
      } else if (rest[0] === token.at(-1)) next.add(rest.slice(1));
    }
    if (next.has('')) return true;
    rests = next;
  }
  return false;
}
