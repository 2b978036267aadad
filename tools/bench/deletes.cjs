'use strict';
// Deletes keys one by one as kube-apiserver does: a transaction deletes the key if its revision
// matches, and otherwise returns its current value.

const {
  TXN,
  bytesField,
  decodeMessage,
  eachField,
  keyOf,
  numberField,
  rangeMessage,
} = require('./workload.cjs');

const KVS_FIELD = 2;
const MOD_REVISION_FIELD = 3;
/** Value of `Compare.target`. */
const MOD = 2;

/** Returns the modification revisions in a Range response, in key order. */
function revisionsOf(response) {
  const revisions = [];
  eachField(response, (field, value) => {
    if (field === KVS_FIELD) revisions.push(decodeMessage(value).get(MOD_REVISION_FIELD));
  });
  return revisions;
}

function deleteMessage(key, revision) {
  const compare = Buffer.concat([
    numberField(2, MOD),
    bytesField(3, key),
    numberField(6, revision),
  ]);
  return Buffer.concat([
    bytesField(1, compare),
    bytesField(2, bytesField(3, bytesField(1, key))),
    bytesField(3, bytesField(1, rangeMessage(key))),
  ]);
}

/** A workload that deletes each key once, in order. */
class Deletes {
  #revisions;
  #keySize;
  #next = 0;

  /** `revisions[n]` is the modification revision of key `n`. */
  constructor({ keySize }, revisions) {
    this.#keySize = keySize;
    this.#revisions = revisions;
  }

  next() {
    const n = this.#next++;
    return { path: TXN, message: deleteMessage(keyOf(this.#keySize, n), this.#revisions[n]) };
  }

  /** The caller verifies afterwards that all keys were deleted. */
  accept() {
    return null;
  }
}

module.exports = { Deletes, revisionsOf };
