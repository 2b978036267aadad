/**
 * Chooses and validates the branches that a transaction takes.
 *
 * All compares, including nested ones, see the state before the transaction. Each put and range on
 * the chosen path is then validated in order. On the first error, nothing is applied.
 */
import { type ByteString, type Revision, toByteString } from '@conclave/base';
import type { Compare, PutRequest, RangeRequest, RequestOp, TxnRequest } from '@conclave/wire';
import type { KeyIndex } from '../key-index/key-index.js';
import { KeyCoverage } from '../ranges/key-coverage.js';
import { keyRangeOf } from '../ranges/key-range.js';
import { planRange } from '../read/range-plan.js';
import type { StoreState } from '../state.js';
import type { AttachedKeys, MvccErrorCode } from '../types.js';
import { compareHolds } from './compare.js';
import type { SliceBudget, Steps } from './slices.js';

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
  if (request.revision > start.revision) return 'future-revision';
  return request.revision < start.compactRevision ? 'compacted' : null;
}
