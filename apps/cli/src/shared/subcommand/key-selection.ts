/**
 * Parses the keys that a subcommand selects: one key, a range, a prefix, all keys from one on, or a
 * glob pattern.
 */
import { EMPTY_BYTES, fromByteString, prefixRangeEnd, toByteString } from '@conclave/base';
import { KeyGlob } from '@conclave/mvcc';
import { ArgumentError } from './errors.js';
import type { CommandArguments } from './etcdctl-command.js';

/** A key range as a request expresses it. */
export interface KeyRange {
  readonly key: Uint8Array;
  /** Empty for a single key. */
  readonly rangeEnd: Uint8Array;
}

/** As a key, the lowest possible key. As a range end, no upper bound. */
export const ZERO = Uint8Array.of(0);
export const ALL_KEYS: KeyRange = { key: ZERO, rangeEnd: ZERO };

export interface KeySelection extends KeyRange {
  /** If set, only the keys in the range that match are selected. */
  readonly glob: { readonly pattern: string; readonly matches: KeyGlob } | null;
}

/** For `get` and `del`. */
export function readKeys({ flags, words }: CommandArguments): KeySelection {
  const [key = EMPTY_BYTES, end] = words;
  const isPrefix = flags.bool('prefix');
  const isOpen = flags.bool('from-key');
  if (isPrefix && isOpen) {
    throw new ArgumentError(
      '`--prefix` and `--from-key` cannot be set at the same time, choose one',
    );
  }
  if (end !== undefined && (isPrefix || isOpen)) {
    throw new ArgumentError(
      'too many arguments, only accept one argument when `--prefix` or `--from-key` is set',
    );
  }
  if (flags.bool('glob')) {
    if (isPrefix || isOpen || end !== undefined) {
      throw new ArgumentError('--glob cannot be combined with --prefix, --from-key or a range end');
    }
    return globSelection(key);
  }
  return selectKeys(key, end, isPrefix ? 'prefix' : isOpen ? 'open' : 'one');
}

export function selectKeys(
  key: Uint8Array,
  end: Uint8Array | undefined,
  reach: 'one' | 'prefix' | 'open',
): KeySelection {
  if (end !== undefined) return { key, rangeEnd: end, glob: null };
  if (reach === 'one') return { key, rangeEnd: EMPTY_BYTES, glob: null };
  // The empty key is invalid, so here it selects all keys.
  if (key.length === 0) return { ...ALL_KEYS, glob: null };
  return { key, rangeEnd: reach === 'open' ? ZERO : prefixRangeEnd(key), glob: null };
}

/** Parses a glob pattern, and returns the smallest range that contains its matches. */
export function globSelection(given: Uint8Array): KeySelection {
  const pattern = toByteString(given);
  const matches = KeyGlob.parse(pattern);
  if (typeof matches === 'string') throw new ArgumentError(`invalid glob pattern: ${matches}`);
  const { key, end } = matches.range;
  return {
    key: key === '' ? ZERO : fromByteString(key),
    rangeEnd: end === null ? ZERO : fromByteString(end),
    glob: { pattern, matches },
  };
}
