/**
 * Determines from the key index which records a write may need, and loads them into memory.
 *
 * The write will see the same state, so the index already determines which branch a transaction
 * takes. If the transaction compares values, both branches and all nested transactions are
 * included. A limited range continues past keys that the transaction may change, so the result is a
 * superset of the rows that it will read.
 */
import { type ByteString, assertDefined, toByteString } from '@conclave/base';
import {
  type DeleteRangeRequest,
  type PutRequest,
  type RangeRequest,
  type RequestOp,
  SortTarget,
  type TxnRequest,
} from '@conclave/wire';
import { type RecordOf, comparesValue, eachCompared } from './compare.js';
import { RangeSet, keyRangeOf } from '../ranges/key-range.js';
import { RangeSelection, planRange, rowOrder } from '../read/range-plan.js';
import type { RecordRevision } from '../records/record-store.js';
import type { StoreState } from '../state.js';
import { type TxnPath, choosePath } from './txn-path.js';
import { isLargeWrite } from './write-size.js';
import type { KeyRange, WriteRequest } from '../types.js';

/** Pins the records that a write needs in memory. See `Store.prefetch`. */
export function prefetchRecords(
  state: StoreState,
  request: WriteRequest,
  ready: () => void,
): boolean {
  const { records } = state;
  const needed = neededRecords(state, request);
  if (needed.length === 0) return true;
  let now = true;
  let found = false;
  records.fetch(needed, (fetched) => {
    for (let i = 0; i < needed.length; i++) {
      const { main, sub } = needed[i] as RecordRevision;
      records.pin(main, sub, fetched[i] as Uint8Array);
    }
    if (now) found = true;
    else ready();
  });
  now = false;
  return found;
}

/** A write that needs more records gains little from sharing an engine read with others. */
const READ_AHEAD_RECORDS_MAX = 16;

/** Starts caching the records that a later write is likely to need. See `Store.readAhead`. */
export function readRecordsAhead(state: StoreState, request: WriteRequest): boolean {
  if (isLargeWrite(state, request)) return false;
  const needed = neededRecords(state, request);
  if (needed.length > READ_AHEAD_RECORDS_MAX) return false;
  // Entries before the write may replace these versions and compact them.
  const read = { floor: state.compactRevision, restart: () => undefined };
  state.reads.add(read);
  state.records.fetch(needed, () => state.reads.remove(read));
  return true;
}

/** The result may contain duplicates. Does not allocate for a write that reads nothing. */
function neededRecords(state: StoreState, request: WriteRequest): readonly RecordRevision[] {
  switch (request.type) {
    case 'put':
      return needsRecord(request.request) ? putRecords(state, request.request) : NONE;
    case 'delete-range':
      return request.request.prevKv ? deleteRecords(state, request.request) : NONE;
    case 'delete-keys':
      return NONE;
    case 'txn':
      return txnRecords(state, request.request);
  }
}

const NONE: readonly RecordRevision[] = [];

const needsRecord = (put: PutRequest): boolean => put.prevKv || put.ignoreValue;

function putRecords(state: StoreState, put: PutRequest): RecordRevision[] {
  const history = state.index.get(toByteString(put.key));
  const at = history === undefined ? -1 : history.aliveAt(state.revision);
  if (history === undefined || at < 0) return [];
  return [{ main: history.mainAt(at), sub: history.subAt(at) }];
}

function deleteRecords(state: StoreState, request: DeleteRangeRequest): RecordRevision[] {
  const needed: RecordRevision[] = [];
  const range = keyRangeOf(request.key, request.rangeEnd);
  if (range === null) return needed;
  state.index.walk(range.key, range.end, Number.MAX_SAFE_INTEGER, (history) => {
    const at = history.aliveAt(state.revision);
    if (at >= 0) needed.push({ main: history.mainAt(at), sub: history.subAt(at) });
    return true;
  });
  return needed;
}

/** Calls `visit` for every op of both branches, nested ones included. */
function eachOp(txn: TxnRequest, visit: (op: NonNullable<RequestOp['request']>) => void): void {
  for (const ops of [txn.success, txn.failure]) {
    for (const op of ops) {
      if (op.request === null) continue;
      visit(op.request);
      if (op.request.$case === 'requestTxn') eachOp(op.request.requestTxn, visit);
    }
  }
}

/** Returns the records that the value compares of `txn` and its nested transactions read. */
export function compareRecords(state: StoreState, txn: TxnRequest): RecordRevision[] {
  const needed: RecordRevision[] = [];
  const add = (one: TxnRequest): void => {
    for (const compare of one.compare) {
      if (!comparesValue(compare)) continue;
      eachCompared(state.index, compare, state.revision, (history, at) => {
        needed.push({ main: history.mainAt(at), sub: history.subAt(at) });
        return true;
      });
    }
  };
  add(txn);
  eachOp(txn, (op) => {
    if (op.$case === 'requestTxn') add(op.requestTxn);
  });
  return needed;
}

/** Calls `visit` for every operation on the path, including nested ones. */
function eachOpOnPath(path: TxnPath, visit: (op: NonNullable<RequestOp['request']>) => void): void {
  let nested = 0;
  for (const { request } of path.ops) {
    if (request === null) continue;
    visit(request);
    if (request.$case === 'requestTxn') eachOpOnPath(path.nested[nested++] as TxnPath, visit);
  }
}

function txnRecords(state: StoreState, txn: TxnRequest): RecordRevision[] {
  const needed = compareRecords(state, txn);
  let touched: ((key: ByteString) => boolean) | null = null;
  const add = (op: NonNullable<RequestOp['request']>): void => {
    switch (op.$case) {
      case 'requestPut':
        if (needsRecord(op.requestPut)) needed.push(...putRecords(state, op.requestPut));
        break;
      case 'requestDeleteRange':
        if (op.requestDeleteRange.prevKv) {
          for (const revision of deleteRecords(state, op.requestDeleteRange)) needed.push(revision);
        }
        break;
      case 'requestRange':
        touched ??= touchedBy(txn);
        addRangeRecords(state, op.requestRange, touched, needed);
        break;
      case 'requestTxn':
        break;
    }
  };
  if (needed.length > 0) eachOp(txn, add);
  else eachOpOnPath(choosePath(state.index, txn, state.revision, noRecord), add);
  return needed;
}

/** Used only if no compare needs a record. */
const noRecord: RecordOf = () =>
  assertDefined<Uint8Array>(null, 'only a value compare reads a record');

/** Returns a predicate for the keys that the transaction may change. */
function touchedBy(txn: TxnRequest): (key: ByteString) => boolean {
  const ranges: KeyRange[] = [];
  eachOp(txn, (op) => {
    if (op.$case === 'requestPut') {
      const key = toByteString(op.requestPut.key);
      ranges.push({ key, end: key + '\0' });
    } else if (op.$case === 'requestDeleteRange') {
      const range = keyRangeOf(op.requestDeleteRange.key, op.requestDeleteRange.rangeEnd);
      if (range !== null) ranges.push(range);
    }
  });
  const set = new RangeSet(ranges);
  return (key) => set.has(key);
}

function addRangeRecords(
  state: StoreState,
  request: RangeRequest,
  touched: (key: ByteString) => boolean,
  needed: RecordRevision[],
): void {
  const plan = planRange(request);
  if (plan === null || plan.range === null || request.countOnly) return;
  const byValue = plan.target === SortTarget.VALUE;
  if (request.keysOnly && !byValue) return;
  const revision = request.revision > 0 ? request.revision : state.revision;
  if (revision > state.revision || revision < state.compactRevision) return;
  const selection = new RangeSelection(plan, revision, touched);
  const { key, end } = plan.range;
  state.index.walk(key, end, Number.MAX_SAFE_INTEGER, (history) => {
    selection.visit(history);
    return selection.collecting;
  });
  const rows = selection.rows;
  if (!plan.natural && !byValue) rows.sort(rowOrder(plan));
  // If the limit applies before the sort, any collected row may end up first.
  const cutFirst = !plan.natural && plan.collectMax !== Number.POSITIVE_INFINITY;
  let left = plan.limit === 0 || byValue || cutFirst ? Number.POSITIVE_INFINITY : plan.limit;
  for (const row of rows) {
    needed.push({ main: row.main, sub: row.sub });
    if (!touched(row.key) && --left === 0) break;
  }
}
