/**
 * Chooses and validates the branches that a transaction takes.
 *
 * All compares, including nested ones, see the state before the transaction. Each put and range on
 * the chosen path is then validated in order. On the first error, nothing is applied.
 */
import {
  type ByteString,
  EMPTY_BYTES,
  type Revision,
  compareBytes,
  toByteString,
} from '@conclave/base';
import {
  type Compare,
  CompareResult,
  CompareTarget,
  type PutRequest,
  type RangeRequest,
  type RequestOp,
  type TxnRequest,
} from '@conclave/wire';
import { recordValue } from '../encoding/record.js';
import type { KeyHistory } from '../key-index/key-history.js';
import type { KeyIndex } from '../key-index/key-index.js';
import { KeyCoverage, keyRangeOf } from '../ranges/key-range.js';
import { planRange } from '../read/range-plan.js';
import type { RecordRevision } from '../records/record-store.js';
import type { RevisionGaps } from '../revision-gaps.js';
import type { StoreState } from '../state.js';
import type { AttachedKeys, MvccErrorCode } from '../types.js';
import { type SliceBudget, type Steps, fetchRecords } from './slices.js';

/** An operation to run, or the start of a transaction with the branch that it takes. */
export type PathStep =
  | Exclude<NonNullable<RequestOp['request']>, { $case: 'requestTxn' }>
  | { readonly $case: 'branch'; readonly succeeded: boolean }
  | { readonly $case: 'empty' };

/** The steps of a write in order. The steps of a nested transaction follow its branch. */
export type TxnPath = readonly PathStep[];

const SUCCESS: PathStep = { $case: 'branch', succeeded: true };
const FAILURE: PathStep = { $case: 'branch', succeeded: false };
const EMPTY: PathStep = { $case: 'empty' };

/** The caller must protect `revision` from physical compaction. */
export function* choosePath(
  state: StoreState,
  budget: SliceBudget,
  txn: TxnRequest,
  revision: Revision,
): Steps<TxnPath> {
  const path: PathStep[] = [];
  const stack: RequestOp['request'][] = [{ $case: 'requestTxn', requestTxn: txn }];
  for (let op = stack.pop(); op !== undefined; op = stack.pop()) {
    if (op?.$case !== 'requestTxn') {
      path.push(op ?? EMPTY);
      continue;
    }
    const { compare, success, failure } = op.requestTxn;
    let succeeded = true;
    for (let i = 0; succeeded && i < compare.length; i++) {
      succeeded = yield* compareHolds(state, budget, compare[i] as Compare, revision);
    }
    path.push(succeeded ? SUCCESS : FAILURE);
    const ops = succeeded ? success : failure;
    for (let i = ops.length - 1; i >= 0; i--) stack.push((ops[i] as RequestOp).request);
  }
  return path;
}

/** The store's state at the start of the transaction. */
export interface TxnStart {
  readonly index: KeyIndex;
  readonly revision: Revision;
  readonly compactRevision: Revision;
  readonly gaps: RevisionGaps;
  readonly etcd37Responses: boolean;
}

/** Returns the first error, or null if the path can be applied. */
export function checkPath(
  start: TxnStart,
  path: TxnPath,
  leases: Pick<AttachedKeys, 'exists'>,
): MvccErrorCode | null {
  const checksLeaseFirst = start.etcd37Responses || path[0]?.$case !== 'branch';
  let required: ByteString[] | null = null;
  for (const step of path) {
    let code: MvccErrorCode | null = null;
    if (step.$case === 'empty') code = 'key-not-found';
    else if (step.$case === 'requestRange') code = checkRange(start, step.requestRange);
    else if (step.$case === 'requestPut') {
      const put = step.requestPut;
      if (requiresKey(put)) {
        const key = toByteString(put.key);
        (required ??= []).push(key);
        if ((start.index.get(key)?.aliveAt(start.revision) ?? -1) < 0) code = 'key-not-found';
      }
      const isLeaseMissing = put.lease !== 0n && !leases.exists(put.lease);
      if (isLeaseMissing && (checksLeaseFirst || code === null)) code = 'lease-not-found';
    }
    if (code !== null) return code;
  }
  return required !== null && deletesRequiredKey(path, required) ? 'key-not-found' : null;
}

function requiresKey(put: PutRequest): boolean {
  return put.ignoreValue || put.ignoreLease;
}

/**
 * etcd crashes on a put with `ignore_value` or `ignore_lease` after a delete of the same key.
 * Conclave rejects such a transaction, but after all the checks that etcd performs.
 */
function deletesRequiredKey(path: TxnPath, required: ByteString[]): boolean {
  const deleted = new KeyCoverage(required);
  return path.some((step) => {
    if (step.$case === 'requestDeleteRange') {
      deleted.add(keyRangeOf(step.requestDeleteRange.key, step.requestDeleteRange.rangeEnd));
    }
    if (step.$case !== 'requestPut' || !requiresKey(step.requestPut)) return false;
    return deleted.covers(toByteString(step.requestPut.key));
  });
}

function checkRange(start: TxnStart, request: RangeRequest): MvccErrorCode | null {
  if (planRange(request) === null) return 'invalid-sort-option';
  if (request.revision === 0) return null;
  if (start.gaps.isSkipped(request.revision)) return 'compacted';
  if (request.revision > start.revision) return 'future-revision';
  return request.revision < start.compactRevision ? 'compacted' : null;
}

// Evaluates a transaction's compares at one revision.
//
// A compare over a range must hold for every key in the range. For a missing key or an empty range,
// the version, revisions and lease compare as 0, and a VALUE compare is always false.

/** The caller must protect `revision` from physical compaction. */
function* compareHolds(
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
    if (range !== null) from = budget.walk(from, range.end, visit, revision);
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
