/** Ranges of keys as people say them: `app/ and all below`, one key, `from a to before b`. */
import { compareBytes, encodeUtf8, equalBytes, shownBytes } from '@conclave/base';
import { prefix } from '@conclave/sdk';

/** As requests and permissions name keys. */
export interface Selection {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

export const NOTHING = new Uint8Array(0);
const ALL = prefix('');

export function oneKey(key: Uint8Array): Selection {
  return { key, rangeEnd: NOTHING };
}

export function keysBelow(start: Uint8Array): Selection {
  const { key, end } = prefix(start);
  return { key, rangeEnd: end };
}

/** Whether a key can be in both. */
export function haveCommon(one: Selection, other: Selection): boolean {
  return beginsWithin(one, other) && beginsWithin(other, one);
}

/** Or before it. */
function beginsWithin({ key }: Selection, { key: first, rangeEnd }: Selection): boolean {
  if (rangeEnd.length === 0) return compareBytes(key, first) <= 0;
  return equalBytes(rangeEnd, ALL.end) || compareBytes(key, rangeEnd) < 0;
}

/** Parts that are keys, as they are shown, stand in a list of their own, so that they can look different. */
export type RangeWords = readonly (string | { readonly key: string })[];

export function rangeWords({ key, rangeEnd }: Selection): RangeWords {
  const name = { key: shownBytes(key) };
  if (rangeEnd.length === 0) return [name];
  const isOpen = equalBytes(rangeEnd, ALL.end);
  if (isOpen && (key.length === 0 || equalBytes(key, ALL.key))) return ['all keys'];
  if (equalBytes(rangeEnd, prefix(key).end)) return ['keys with prefix ', name];
  if (isOpen) return ['keys from ', name, ' onward'];
  return ['keys in range [', name, ', ', { key: shownBytes(rangeEnd) }, ')'];
}

export function rangeText(range: Selection): string {
  return rangeWords(range)
    .map((part) => (typeof part === 'string' ? part : part.key))
    .join('');
}

/** What somebody typed; null: nothing yet, or no range. */
export function typedRange(
  kind: 'below' | 'one' | 'between' | 'all',
  first: string,
  last: string,
): Selection | null {
  if (kind === 'all') return keysBelow(NOTHING);
  if (first === '') return null;
  const key = encodeUtf8(first);
  if (kind === 'below') return keysBelow(key);
  if (kind === 'one') return oneKey(key);
  return last > first ? { key, rangeEnd: encodeUtf8(last) } : null;
}
