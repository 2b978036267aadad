/**
 * Evaluates a transaction's compares at one revision.
 *
 * A compare over a range must hold for every key in the range. For a missing key or an empty range,
 * the version, revisions and lease compare as 0, and a VALUE compare is always false.
 */
import { EMPTY_BYTES, type Revision, compareBytes, toByteString } from '@conclave/base';
import { type Compare, CompareResult, CompareTarget } from '@conclave/wire';
import { recordValue } from '../encoding/record.js';
import type { KeyHistory } from '../key-index/key-history.js';
import { keyRangeOf } from '../ranges/key-range.js';
import type { RecordRevision } from '../records/record-store.js';
import type { StoreState } from '../state.js';
import { type SliceBudget, type Steps, fetchRecords } from './slices.js';

/** The caller must protect `revision` from physical compaction. */
export function* compareHolds(
  state: StoreState,
  budget: SliceBudget,
  compare: Compare,
  revision: Revision,
): Steps<boolean> {
  const byValue = compare.target === CompareTarget.VALUE;
  const unread: RecordRevision[] = [];
  let isFound = false;
  let holds = true;
  const visit = (history: KeyHistory): boolean => {
    const at = history.aliveAt(revision);
    if (at < 0) return true;
    isFound = true;
    if (byValue) {
      unread.push({ main: history.mainAt(at), sub: history.subAt(at) });
      budget.spendBytes(history.sizeAt(at));
    } else holds = satisfies(compare.result, orderOf(compare, history, at));
    return holds;
  };
  const isOneKey = compare.rangeEnd.length === 0;
  const range = isOneKey ? null : keyRangeOf(compare.key, compare.rangeEnd);
  let from = isOneKey ? toByteString(compare.key) : (range?.key ?? null);
  while (holds && from !== null) {
    if (budget.isSpent) yield budget.pause();
    if (range !== null) from = budget.walk(from, range.end, visit);
    else {
      // A lookup is cheaper than a walk, and most compares have one key.
      const history = state.index.get(from);
      if (history !== undefined) visit(history);
      budget.left--;
      from = null;
    }
    if (unread.length === 0) continue;
    const records = yield* fetchRecords(state, unread.splice(0));
    holds = records.every((record) => valueHolds(compare, record));
  }
  return isFound ? holds : !byValue && satisfies(compare.result, orderOf(compare, null, 0));
}

function valueHolds({ result, targetUnion }: Compare, record: Uint8Array): boolean {
  const value = targetUnion?.$case === 'value' ? targetUnion.value : EMPTY_BYTES;
  return satisfies(result, compareBytes(recordValue(record), value));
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
