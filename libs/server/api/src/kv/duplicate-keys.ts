/**
 * Rejects a transaction that puts a key twice, or puts and deletes a key in the same branch.
 *
 * This is etcd's rule, including two gaps that clients may rely on. First, a delete to the end of
 * the key space, or with an end at or below its key, conflicts with nothing. Second, of two sibling
 * nested transactions, the first may put a key that the second deletes, but not the reverse. The
 * two branches of a nested transaction are exclusive, so both may put the same key.
 *
 * The check visits a branch's deletes, then its nested transactions, then its puts. A put conflicts
 * with any change that was visited before it. While one branch of a nested transaction is visited,
 * the other is hidden. Hiding the smaller one keeps the cost at O(n log^2 n) at any depth.
 */
import { type ByteString, toByteString } from '@conclave/base';
import { KeyCoverage, type KeyRange } from '@conclave/mvcc';
import type { DeleteRangeRequest, RequestOp, TxnRequest } from '@conclave/wire';

interface Branch {
  readonly deletes: KeyRange[];
  readonly puts: ByteString[];
  /** The two branches of each nested transaction, the smaller one first. */
  readonly nested: (readonly [Branch, Branch])[];
  /** The number of operations, including nested ones. */
  size: number;
}

export function checkDuplicates({ success, failure }: TxnRequest): 'duplicate-key' | null {
  return hasDuplicate(success) || hasDuplicate(failure) ? 'duplicate-key' : null;
}

function hasDuplicate(ops: readonly RequestOp[]): boolean {
  if (ops.length < 2 && ops[0]?.request?.$case !== 'requestTxn') return false;
  const keys: ByteString[] = [];
  const branch = branchOf(ops, keys);
  if (branch.deletes.length + branch.nested.length === 0) return new Set(keys).size < keys.length;
  return !visit(branch, new KeyCoverage(keys));
}

/** Also appends the key of each put to `keys`. */
function branchOf(ops: readonly RequestOp[], keys: ByteString[]): Branch {
  const branch: Branch = { deletes: [], puts: [], nested: [], size: ops.length };
  for (const { request } of ops) {
    if (request?.$case === 'requestPut') {
      const key = toByteString(request.requestPut.key);
      branch.puts.push(key);
      keys.push(key);
    } else if (request?.$case === 'requestDeleteRange') {
      const range = deletedRange(request.requestDeleteRange);
      if (range !== null) branch.deletes.push(range);
    } else if (request?.$case === 'requestTxn') {
      const success = branchOf(request.requestTxn.success, keys);
      const failure = branchOf(request.requestTxn.failure, keys);
      branch.nested.push(success.size < failure.size ? [success, failure] : [failure, success]);
      branch.size += success.size + failure.size;
    }
  }
  return branch;
}

/** Adds the changes of a branch to `changed`. Returns false at the first conflict. */
function visit(branch: Branch, changed: KeyCoverage): boolean {
  for (const range of branch.deletes) changed.add(range);
  for (const [smaller, larger] of branch.nested) {
    if (!visit(smaller, changed)) return false;
    addAll(smaller, changed, -1);
    if (!visit(larger, changed)) return false;
    addAll(smaller, changed, 1);
  }
  for (const key of branch.puts) {
    if (changed.covers(key)) return false;
    changed.add({ key, end: `${key}\0` });
  }
  return true;
}

function addAll(branch: Branch, changed: KeyCoverage, count: 1 | -1): void {
  for (const range of branch.deletes) changed.add(range, count);
  for (const key of branch.puts) changed.add({ key, end: `${key}\0` }, count);
  for (const pair of branch.nested) for (const nested of pair) addAll(nested, changed, count);
}

/**
 * A range end of one zero byte is taken literally, so the range is empty. This is etcd's first gap.
 */
function deletedRange(request: DeleteRangeRequest): KeyRange | null {
  const key = toByteString(request.key);
  const end = request.rangeEnd.length === 0 ? `${key}\0` : toByteString(request.rangeEnd);
  return key < end ? { key, end } : null;
}
