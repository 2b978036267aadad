/** What the address asks the tree for, and what stands on the page for it. */
import {
  EMPTY_BYTES,
  concatBytes,
  encodeUtf8,
  fromByteString,
  shownBytes,
  toByteString,
} from '@conclave/base';
import { beginsWith } from '@conclave/diff-export';
import { keyToParam } from '../../key-param.js';
import { type TreeQuery } from './tree-rows.js';

const DELIMITER = '/';
const SLASH = 0x2f;

/** A search with a `*` is a pattern and finds keys at any depth, any other is how names begin. */
export function buildTreeQuery(at: Uint8Array, find: string): TreeQuery {
  const text = encodeUtf8(find);
  if (!find.includes('*')) {
    return { folder: at, prefix: concatBytes([at, text]), glob: EMPTY_BYTES, delimiter: DELIMITER };
  }
  return { folder: at, prefix: at, glob: concatBytes([escapeGlob(at), text]), delimiter: '' };
}

export interface Crumb {
  readonly text: string;
  /** For the address. */
  readonly at: string;
}

/** The way to a folder, one step a slash. */
export function breadcrumbs(at: Uint8Array): Crumb[] {
  const crumbs: Crumb[] = [];
  let begin = 0;
  for (let i = 0; i < at.length; i++) {
    if (at[i] !== SLASH && i + 1 < at.length) continue;
    const end = i + 1;
    crumbs.push({ text: shownBytes(at.subarray(begin, end)), at: keyToParam(at.subarray(0, end)) });
    begin = end;
  }
  return crumbs;
}

/** The folder around a folder. */
export function parentPrefix(at: Uint8Array): Uint8Array {
  const slash = at.lastIndexOf(SLASH, at.length - 2);
  return at.length < 2 ? EMPTY_BYTES : at.subarray(0, slash + 1);
}

/** Of the way from a folder down to another one the first step; null: that lies elsewhere. */
export function childFolderTowards(folder: Uint8Array, below: Uint8Array): Uint8Array | null {
  if (!beginsWith(below, folder) || below.length === folder.length) return null;
  const slash = below.indexOf(SLASH, folder.length);
  return slash < 0 ? null : below.subarray(0, slash + 1);
}

/** What tells a row apart from others of its level. A key named like its folder keeps all of its name. */
export function rowLabel(name: Uint8Array, folder: Uint8Array): string {
  const isInside = beginsWith(name, folder) && name.length > folder.length;
  return shownBytes(isInside ? name.subarray(folder.length) : name);
}

/** What is in a folder's name is no wildcard. */
function escapeGlob(at: Uint8Array): Uint8Array {
  const text = toByteString(at).replace(/[*?\\]/g, String.raw`\$&`);
  return fromByteString(text);
}
