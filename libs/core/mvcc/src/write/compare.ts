/**
 * Evaluates a transaction's compares at one revision.
 *
 * A compare over a range must hold for every key in the range. For a missing key or an empty range,
 * the version, revisions and lease compare as 0, and a VALUE compare is always false.
 */
import { EMPTY_BYTES, type Revision, compareBytes } from '@conclave/base';
import { type Compare, CompareResult, CompareTarget } from '@conclave/wire';
import type { KeyHistory } from '../key-index/key-history.js';
import type { KeyIndex } from '../key-index/key-index.js';
import { keyRangeOf } from '../ranges/key-range.js';
import { recordValue } from '../encoding/record.js';

/** Returns the record of a version. The record must be in memory. */
export type RecordOf = (main: Revision, sub: number) => Uint8Array;

/** Visits each key of the compare that exists at `revision`, until `visit` returns false. */
export function eachCompared(
  index: KeyIndex,
  compare: Compare,
  revision: Revision,
  visit: (history: KeyHistory, at: number) => boolean,
): void {
  const range = keyRangeOf(compare.key, compare.rangeEnd);
  if (range === null) return;
  const one = (history: KeyHistory): boolean => {
    const at = history.aliveAt(revision);
    return at < 0 || visit(history, at);
  };
  if (compare.rangeEnd.length > 0) index.walk(range.key, range.end, Number.MAX_SAFE_INTEGER, one);
  else {
    const history = index.get(range.key);
    if (history !== undefined) one(history);
  }
}

export function comparesValue(compare: Compare): boolean {
  return compare.target === CompareTarget.VALUE;
}

export function matches(
  index: KeyIndex,
  compare: Compare,
  revision: Revision,
  recordOf: RecordOf,
): boolean {
  let found = false;
  let ok = true;
  eachCompared(index, compare, revision, (history, at) => {
    found = true;
    ok = comparesValue(compare)
      ? matchesValue(compare, recordOf(history.mainAt(at), history.subAt(at)))
      : matchesMetadata(compare, history, at);
    return ok;
  });
  return found ? ok : matchesMissing(compare);
}

export function matchesValue({ result, targetUnion }: Compare, record: Uint8Array): boolean {
  const value = targetUnion?.$case === 'value' ? targetUnion.value : EMPTY_BYTES;
  return satisfies(result, compareBytes(recordValue(record), value));
}

/** Evaluates a compare of anything except the value against version `at` of a key. */
export function matchesMetadata(compare: Compare, history: KeyHistory, at: number): boolean {
  return satisfies(compare.result, orderOf(compare, history, at));
}

export function matchesMissing(compare: Compare): boolean {
  return !comparesValue(compare) && satisfies(compare.result, orderOf(compare, null, 0));
}

/** Returns the sign of (stored value - compared value). A null `history` is a missing key. */
function orderOf(compare: Compare, history: KeyHistory | null, at: number): number {
  const union = compare.targetUnion;
  switch (compare.target) {
    case CompareTarget.VERSION:
      return order(history?.versionAt(at) ?? 0, union?.$case === 'version' ? union.version : 0);
    case CompareTarget.CREATE:
      return order(
        history?.createAt(at) ?? 0,
        union?.$case === 'createRevision' ? union.createRevision : 0,
      );
    case CompareTarget.MOD:
      return order(
        history?.mainAt(at) ?? 0,
        union?.$case === 'modRevision' ? union.modRevision : 0,
      );
    case CompareTarget.LEASE:
      return order(history?.leaseAt(at) ?? 0n, union?.$case === 'lease' ? union.lease : 0n);
    default:
      return 0;
  }
}

function order<T extends number | bigint>(a: T, b: T): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

function satisfies(result: CompareResult, ordering: number): boolean {
  switch (result) {
    case CompareResult.EQUAL:
      return ordering === 0;
    case CompareResult.NOT_EQUAL:
      return ordering !== 0;
    case CompareResult.GREATER:
      return ordering > 0;
    case CompareResult.LESS:
      return ordering < 0;
    default:
      return true;
  }
}
