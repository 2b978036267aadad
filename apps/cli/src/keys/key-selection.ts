/**
 * Which keys a line names: one, a range, those of a prefix, all from one on, or those of a pattern.
 */
import { EMPTY_BYTES, fromByteString, prefixRangeEnd, toByteString } from '@conclave/base';
import { KeyGlob } from '@conclave/mvcc';
import { TypedFault } from '../subcommand/errors.js';
import type { Line } from '../subcommand/etcdctl-command.js';
import { type KeyRange, ZERO } from './key-range.js';

/** Keys as a request names them. */
export interface AskedKeys extends KeyRange {
  /** Of these, the ones that match. */
  readonly glob: { readonly pattern: string; readonly matches: KeyGlob } | null;
}

/** Of `get` and `del`. Throws a `TypedFault`. */
export function readKeys({ flags, words }: Line): AskedKeys {
  const [key = EMPTY_BYTES, end] = words;
  const isPrefix = flags.bool('prefix');
  const isOpen = flags.bool('from-key');
  if (isPrefix && isOpen) {
    throw new TypedFault('`--prefix` and `--from-key` cannot be set at the same time, choose one');
  }
  if (end !== undefined && (isPrefix || isOpen)) {
    throw new TypedFault(
      'too many arguments, only accept one argument when `--prefix` or `--from-key` is set',
    );
  }
  if (flags.bool('glob')) {
    if (isPrefix || isOpen || end !== undefined) {
      throw new TypedFault('--glob cannot be combined with --prefix, --from-key or a range end');
    }
    return matching(key);
  }
  return namedKeys(key, end, isPrefix ? 'prefix' : isOpen ? 'open' : 'one');
}

export function namedKeys(
  key: Uint8Array,
  end: Uint8Array | undefined,
  reach: 'one' | 'prefix' | 'open',
): AskedKeys {
  if (end !== undefined) return { key, rangeEnd: end, glob: null };
  if (reach === 'one') return { key, rangeEnd: EMPTY_BYTES, glob: null };
  // There is no empty key: here it stands for all there are.
  if (key.length === 0) return { key: ZERO, rangeEnd: ZERO, glob: null };
  return { key, rangeEnd: reach === 'open' ? ZERO : prefixRangeEnd(key), glob: null };
}

/** Keys of a pattern. Throws a `TypedFault`. */
export function matching(given: Uint8Array): AskedKeys {
  const pattern = toByteString(given);
  const matches = KeyGlob.parse(pattern);
  if (typeof matches === 'string') throw new TypedFault(`invalid glob pattern: ${matches}`);
  const { key, end } = matches.range;
  return {
    key: key === '' ? ZERO : fromByteString(key),
    rangeEnd: end === null ? ZERO : fromByteString(end),
    glob: { pattern, matches },
  };
}
