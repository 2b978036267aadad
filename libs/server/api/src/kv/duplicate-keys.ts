/**
 * Rejects a transaction that puts a key twice, or puts and deletes a key in the same branch.
 *
 * This is etcd's rule, including two gaps that clients may rely on. First, a delete to the end of
 * the key space, or with an end at or below its key, conflicts with nothing. Second, of two sibling
 * nested transactions, the first may put a key that the second deletes, but not the reverse. The
 * two branches of a nested transaction are exclusive, so both may put the same key.
 *
 * Deletes are merged as sorted, disjoint ranges, so a large request costs O(n log n) comparisons.
 */
import { type ByteString, toByteString } from '@conclave/base';
import type { DeleteRangeRequest, RequestOp, TxnRequest } from '@conclave/wire';

interface Range {
  readonly key: ByteString;
  readonly end: ByteString;
}

interface Changes {
  readonly puts: Set<ByteString>;
  deletes: readonly Range[];
}

export function checkDuplicates(request: TxnRequest): 'duplicate-key' | null {
  const fine = changesOf(request.success) !== null && changesOf(request.failure) !== null;
  return fine ? null : 'duplicate-key';
}

/** Returns the puts and deletes of a branch, or null if a key is duplicated. */
function changesOf(ops: readonly RequestOp[]): Changes | null {
  const changes: Changes = { puts: new Set(), deletes: ownDeletes(ops) };
  for (const { request } of ops) {
    if (request?.$case !== 'requestTxn') continue;
    if (!addNested(changes, request.requestTxn)) return null;
  }
  for (const { request } of ops) {
    if (request?.$case !== 'requestPut') continue;
    const key = toByteString(request.requestPut.key);
    if (changes.puts.has(key) || covers(changes.deletes, key)) return null;
    changes.puts.add(key);
  }
  return changes;
}

function addNested(changes: Changes, txn: TxnRequest): boolean {
  const success = changesOf(txn.success);
  const failure = success === null ? null : changesOf(txn.failure);
  if (success === null || failure === null) return false;
  for (const key of success.puts) {
    if (changes.puts.has(key) || covers(changes.deletes, key)) return false;
    changes.puts.add(key);
  }
  for (const key of failure.puts) {
    if (changes.puts.has(key) && !success.puts.has(key)) return false;
    if (covers(changes.deletes, key)) return false;
    changes.puts.add(key);
  }
  changes.deletes = merge(changes.deletes, merge(success.deletes, failure.deletes));
  return true;
}

function ownDeletes(ops: readonly RequestOp[]): readonly Range[] {
  const ranges: Range[] = [];
  for (const { request } of ops) {
    if (request?.$case !== 'requestDeleteRange') continue;
    const range = deletedRange(request.requestDeleteRange);
    if (range.key < range.end) ranges.push(range);
  }
  if (ranges.length < 2) return ranges;
  ranges.sort((a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0));
  return joined(ranges);
}

/**
 * A range end of one zero byte is taken literally, so the range is empty. This is etcd's first gap.
 */
function deletedRange({ key, rangeEnd }: DeleteRangeRequest): Range {
  const lo = toByteString(key);
  return { key: lo, end: rangeEnd.length === 0 ? `${lo}\0` : toByteString(rangeEnd) };
}

function merge(a: readonly Range[], b: readonly Range[]): readonly Range[] {
  if (a.length === 0) return b;
  if (b.length === 0) return a;
  const out: Range[] = [];
  let i = 0;
  let j = 0;
  while (i < a.length || j < b.length) {
    const left = a[i];
    const right = b[j];
    if (right === undefined || (left !== undefined && left.key <= right.key)) {
      out.push(left as Range);
      i++;
    } else {
      out.push(right);
      j++;
    }
  }
  return joined(out);
}

/** Merges sorted ranges that overlap or touch. */
function joined(sorted: readonly Range[]): readonly Range[] {
  const out: Range[] = [];
  for (const range of sorted) {
    const last = out[out.length - 1];
    if (last === undefined || range.key > last.end) out.push(range);
    else if (range.end > last.end) out[out.length - 1] = { key: last.key, end: range.end };
  }
  return out;
}

function covers(ranges: readonly Range[], key: ByteString): boolean {
  let lo = 0;
  let hi = ranges.length;
  while (lo < hi) {
    const mid = (lo + hi) >>> 1;
    if ((ranges[mid] as Range).key <= key) lo = mid + 1;
    else hi = mid;
  }
  return lo > 0 && key < (ranges[lo - 1] as Range).end;
}
