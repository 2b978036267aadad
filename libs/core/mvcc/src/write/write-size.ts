/** Decides whether a request fits into one slice. The decision itself takes at most one slice. */
import type { TxnRequest } from '@conclave/wire';
import { keyRangeOf } from '../ranges/key-range.js';
import type { StoreState } from '../state.js';
import type { KeyRange, WriteRequest } from '../types.js';
import { comparesValue } from './compare.js';
import { BYTES_PER_KEY } from './slices.js';

interface KeySelection {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/** Reports whether the request may take more work than visiting `writeSliceKeys` keys. */
export function isLargeWrite(state: StoreState, write: WriteRequest): boolean {
  const budget = state.options.writeSliceKeys;
  switch (write.type) {
    case 'put':
      return false;
    case 'delete-range':
      return afterRange(state, write.request, write.request.prevKv, budget) < 0;
    case 'delete-keys':
      return write.keys.length > budget;
    case 'txn':
      return afterTxn(state, write.request, budget) < 0;
  }
}

/** Like `isLargeWrite`, for the compares of a read-only transaction. */
export function hasLargeCompares(state: StoreState, txn: TxnRequest): boolean {
  return afterCompares(state, txn, state.options.rangeSliceRows) < 0;
}

/** Returns the budget that is left after the compares and both branches. */
function afterTxn(state: StoreState, txn: TxnRequest, budget: number): number {
  const left = afterCompares(state, txn, budget);
  return afterOps(state, txn.failure, afterOps(state, txn.success, left));
}

function afterCompares(state: StoreState, txn: TxnRequest, budget: number): number {
  let left = budget;
  for (const compare of txn.compare)
    left = afterRange(state, compare, comparesValue(compare), left);
  return left;
}

function afterOps(state: StoreState, ops: TxnRequest['success'], budget: number): number {
  let left = budget;
  for (const { request } of ops) {
    if (request?.$case === 'requestRange') {
      left = afterRange(state, request.requestRange, true, left);
    } else if (request?.$case === 'requestDeleteRange') {
      const { requestDeleteRange } = request;
      left = afterRange(state, requestDeleteRange, requestDeleteRange.prevKv, left);
    } else if (request?.$case === 'requestTxn')
      left = afterTxn(state, request.requestTxn, left - 1);
    else left--;
  }
  return left;
}

function afterRange(
  state: StoreState,
  { key, rangeEnd }: KeySelection,
  readsValues: boolean,
  budget: number,
): number {
  const range = rangeEnd.length === 0 || budget <= 0 ? null : keyRangeOf(key, rangeEnd);
  return range === null ? budget - 1 : afterWalk(state, range, readsValues, budget - 1);
}

function afterWalk(
  state: StoreState,
  range: KeyRange,
  readsValues: boolean,
  budget: number,
): number {
  let left = budget;
  state.index.walk(range.key, range.end, Number.MAX_SAFE_INTEGER, (history) => {
    left--;
    // The newest version may be a tombstone, while a range reads the one before it.
    const at = Math.max(0, history.length - (history.alive ? 1 : 2));
    if (readsValues) left -= Math.floor(history.sizeAt(at) / BYTES_PER_KEY);
    return left >= 0;
  });
  return left;
}
