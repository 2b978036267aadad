/** Counts the operations of an encoded transaction without decoding them. */
import { DecodeError } from './decode-error.js';
import { Reader } from './reader.js';

/** The tags of `compare`, `success` and `failure` in TxnRequest, and of the cases of RequestOp. */
const LIST_TAGS = [10, 18, 26];
const RANGE_TAG = 10;
const PUT_TAG = 18;
const DELETE_RANGE_TAG = 26;
const NESTED_TXN_TAG = 34;

/** A smaller transaction is cheap to decode, whatever it contains. */
const SCANNED_BYTES_MIN = 64 * 1024;
const INSPECTED_OPERATIONS_MAX = 10_000;

/**
 * Whether a large TxnRequest exceeds a limit on operations. As in etcd, the longest list at each level of
 * nesting counts. An empty operation takes two bytes, and a hundred times as many when it is decoded.
 * Throws a DecodeError for malformed input.
 */
export function exceedsTxnOperations(body: Uint8Array, operationsMax: number): boolean {
  if (body.length < SCANNED_BYTES_MIN) return false;
  return longestInTxn(new Reader(body, 0, body.length)) > operationsMax;
}

/** Whether logs and statistics may decode a TxnRequest. They also receive the rejected ones. */
export function isTxnInspectable(body: Uint8Array): boolean {
  try {
    return !exceedsTxnOperations(body, INSPECTED_OPERATIONS_MAX);
  } catch (error) {
    if (error instanceof DecodeError) return false;
    throw error;
  }
}

/** The cost of the parts of a transaction, in any unit. */
export interface TxnWeights {
  /** For each compare and operation, including those of a branch that does not run. */
  readonly decoded: number;
  /** In addition, for an operation that runs. */
  readonly range: number;
  readonly put: number;
  readonly deleteRange: number;
}

/** Returns the cost of a TxnRequest if its heavier branches run. Throws a DecodeError for malformed input. */
export function weighTxn(body: Uint8Array, weights: TxnWeights): number {
  const r = new Reader(body, 0, body.length);
  const byTag = new Map([
    [RANGE_TAG, weights.range],
    [PUT_TAG, weights.put],
    [DELETE_RANGE_TAG, weights.deleteRange],
  ]);
  let decoded = 0;
  const weighBranches = (): number => {
    const branches = [0, 0];
    while (r.pos < r.end) {
      const tag = r.tag();
      const list = LIST_TAGS.indexOf(tag);
      if (list >= 0) decoded++;
      if (list > 0) (branches[list - 1] as number) += within(r, weighOperation);
      else r.skip(tag & 7);
    }
    return Math.max(...branches);
  };
  const weighOperation = (): number => {
    let weight = 0;
    while (r.pos < r.end) {
      const tag = r.tag();
      if (tag === NESTED_TXN_TAG) weight += within(r, weighBranches);
      else r.skip(tag & 7);
      weight += byTag.get(tag) ?? 0;
    }
    return weight;
  };
  return weighBranches() + decoded * weights.decoded;
}

function within(r: Reader, read: () => number): number {
  const outer = r.enter();
  const result = read();
  r.leave(outer);
  return result;
}

function longestInTxn(r: Reader): number {
  const lengths = [0, 0, 0];
  let longest = 0;
  while (r.pos < r.end) {
    const tag = r.tag();
    const list = LIST_TAGS.indexOf(tag);
    if (list >= 0) (lengths[list] as number)++;
    if (list > 0) longest = Math.max(longest, longestInOperation(r));
    else r.skip(tag & 7);
  }
  return Math.max(...lengths) + longest;
}

function longestInOperation(r: Reader): number {
  const outer = r.enter();
  let longest = 0;
  while (r.pos < r.end) {
    const tag = r.tag();
    if (tag === NESTED_TXN_TAG) {
      const operation = r.enter();
      longest = Math.max(longest, longestInTxn(r));
      r.leave(operation);
    } else r.skip(tag & 7);
  }
  r.leave(outer);
  return longest;
}
