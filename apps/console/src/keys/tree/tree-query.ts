/** Converts URL parameters to a tree query, and keys to labels and breadcrumbs. */
import {
  EMPTY_BYTES,
  concatBytes,
  encodeUtf8,
  fromByteString,
  escapeBytes,
  toByteString,
} from '@conclave/base';
import { beginsWith } from '@conclave/diff-export';
import { keyToParam } from '../../key-param.js';
import { type TreeQuery } from './tree-rows.js';

const DELIMITER = '/';
const SLASH = 0x2f;

/**
 * A search that contains `*` is a glob and matches keys at any depth. Any other search is a prefix.
 */
export function buildTreeQuery(at: Uint8Array, find: string): TreeQuery {
  const text = encodeUtf8(find);
  if (!find.includes('*')) {
    return { folder: at, prefix: concatBytes([at, text]), glob: EMPTY_BYTES, delimiter: DELIMITER };
  }
  return { folder: at, prefix: at, glob: concatBytes([escapeGlob(at), text]), delimiter: '' };
}

export interface Crumb {
  readonly text: string;
  /** The prefix, encoded as a URL parameter. */
  readonly at: string;
}

/** Returns one breadcrumb per path segment. */
export function breadcrumbs(at: Uint8Array): Crumb[] {
  const crumbs: Crumb[] = [];
  let begin = 0;
  for (let i = 0; i < at.length; i++) {
    if (at[i] !== SLASH && i + 1 < at.length) continue;
    const end = i + 1;
    crumbs.push({
      text: escapeBytes(at.subarray(begin, end)),
      at: keyToParam(at.subarray(0, end)),
    });
    begin = end;
  }
  return crumbs;
}

export function parentPrefix(at: Uint8Array): Uint8Array {
  const slash = at.lastIndexOf(SLASH, at.length - 2);
  return at.length < 2 ? EMPTY_BYTES : at.subarray(0, slash + 1);
}

/** Returns the child of `folder` that contains `below`, or null if there is none. */
export function childFolderTowards(folder: Uint8Array, below: Uint8Array): Uint8Array | null {
  if (!beginsWith(below, folder) || below.length === folder.length) return null;
  const slash = below.indexOf(SLASH, folder.length);
  return slash < 0 ? null : below.subarray(0, slash + 1);
}

/**
 * Returns the name relative to `folder`. A key with the same name as its folder keeps its full
 * name.
 */
export function rowLabel(name: Uint8Array, folder: Uint8Array): string {
  const isInside = beginsWith(name, folder) && name.length > folder.length;
  return escapeBytes(isInside ? name.subarray(folder.length) : name);
}

/** Escapes the wildcard characters in a folder name. */
function escapeGlob(at: Uint8Array): Uint8Array {
  const text = toByteString(at).replace(/[*?\\]/g, String.raw`\$&`);
  return fromByteString(text);
}
