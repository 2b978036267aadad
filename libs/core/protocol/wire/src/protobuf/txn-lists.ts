/** Counts the operations of an encoded transaction without decoding them. */
import { Reader } from './reader.js';

/** The tags of `compare`, `success` and `failure` in TxnRequest, and of `request_txn` in RequestOp. */
const LIST_TAGS = [10, 18, 26];
const NESTED_TXN_TAG = 34;

/**
 * Returns the length of the longest list in a TxnRequest, at any depth. An empty operation takes two
 * bytes, and a hundred times as many when it is decoded. Throws a DecodeError for malformed input.
 */
export function longestTxnList(body: Uint8Array): number {
  return longestInTxn(new Reader(body, 0, body.length));
}

function longestInTxn(r: Reader): number {
  const lengths = [0, 0, 0];
  let longest = 0;
  while (r.pos < r.end) {
    const tag = r.tag();
    const list = LIST_TAGS.indexOf(tag);
    if (list >= 0) longest = Math.max(longest, ++(lengths[list] as number));
    if (list > 0) longest = Math.max(longest, longestInOperation(r));
    else r.skip(tag & 7);
  }
  return longest;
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
