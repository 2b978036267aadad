/** Chooses a transaction's branch like `choosePath`, in slices, for compares over many keys. */
import type { Revision } from '@conclave/base';
import type { Compare, TxnRequest } from '@conclave/wire';
import { keyRangeOf } from '../ranges/key-range.js';
import type { RecordRevision } from '../records/record-store.js';
import { comparesValue, matchesMetadata, matchesMissing, matchesValue } from './compare.js';
import type { SliceBudget, Steps } from './slices.js';
import type { TxnPath } from './txn-path.js';

/** The caller must protect `revision` from physical compaction. */
export function* choosePathInSlices(
  budget: SliceBudget,
  txn: TxnRequest,
  revision: Revision,
): Steps<TxnPath> {
  let succeeded = true;
  for (const compare of txn.compare) succeeded &&= yield* matches(budget, compare, revision);
  const ops = succeeded ? txn.success : txn.failure;
  const nested: TxnPath[] = [];
  for (const { request } of ops) {
    if (request?.$case !== 'requestTxn') continue;
    nested.push(yield* choosePathInSlices(budget, request.requestTxn, revision));
  }
  return { succeeded, ops, nested };
}

function* matches(budget: SliceBudget, compare: Compare, revision: Revision): Steps<boolean> {
  const range = keyRangeOf(compare.key, compare.rangeEnd);
  const byValue = comparesValue(compare);
  let found = false;
  let ok = true;
  for (let from = range?.key ?? null; ok && from !== null;) {
    const revisions: RecordRevision[] = [];
    from = yield* budget.walk(from, range?.end ?? null, byValue, (history) => {
      const at = history.aliveAt(revision);
      if (at < 0) return true;
      found = true;
      if (byValue) revisions.push({ main: history.mainAt(at), sub: history.subAt(at) });
      else ok = matchesMetadata(compare, history, at);
      return ok;
    });
    for (const record of yield* budget.fetch(revisions)) ok &&= matchesValue(compare, record);
  }
  return found ? ok : matchesMissing(compare);
}
