/** Key ranges and their descriptions, such as `keys with prefix app/`. */
import { compareBytes, encodeUtf8, equalBytes, escapeBytes } from '@conclave/base';
import { prefix } from '@conclave/sdk';

/** A key or range, as encoded in requests and permissions. */
export interface KeySelection {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

export const NO_KEY = new Uint8Array(0);
const ALL = prefix('');

export function keySelection(key: Uint8Array): KeySelection {
  return { key, rangeEnd: NO_KEY };
}

export function prefixSelection(start: Uint8Array): KeySelection {
  const { key, end } = prefix(start);
  return { key, rangeEnd: end };
}

export function rangesOverlap(one: KeySelection, other: KeySelection): boolean {
  return startsBeforeEnd(one, other) && startsBeforeEnd(other, one);
}

/** Reports whether the first range starts before the second one ends. */
function startsBeforeEnd({ key }: KeySelection, { key: first, rangeEnd }: KeySelection): boolean {
  if (rangeEnd.length === 0) return compareBytes(key, first) <= 0;
  return equalBytes(rangeEnd, ALL.end) || compareBytes(key, rangeEnd) < 0;
}

/** Keys are separate parts, so that they can be styled differently. */
export type RangeDescription = readonly (string | { readonly key: string })[];

export function describeRange({ key, rangeEnd }: KeySelection): RangeDescription {
  const name = { key: escapeBytes(key) };
  if (rangeEnd.length === 0) return [name];
  const isOpen = equalBytes(rangeEnd, ALL.end);
  if (isOpen && (key.length === 0 || equalBytes(key, ALL.key))) return ['all keys'];
  if (equalBytes(rangeEnd, prefix(key).end)) return ['keys with prefix ', name];
  if (isOpen) return ['keys from ', name, ' onward'];
  return ['keys in range [', name, ', ', { key: escapeBytes(rangeEnd) }, ')'];
}

export function rangeText(range: KeySelection): string {
  return describeRange(range)
    .map((part) => (typeof part === 'string' ? part : part.key))
    .join('');
}

/** Returns null if the input is incomplete or the range is empty. */
export function parseRangeInput(
  kind: 'below' | 'one' | 'between' | 'all',
  first: string,
  last: string,
): KeySelection | null {
  if (kind === 'all') return prefixSelection(NO_KEY);
  if (first === '') return null;
  const key = encodeUtf8(first);
  if (kind === 'below') return prefixSelection(key);
  if (kind === 'one') return keySelection(key);
  return last > first ? { key, rangeEnd: encodeUtf8(last) } : null;
}
