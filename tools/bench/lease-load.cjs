'use strict';
// Workloads that grant, renew and use leases.

const { PUT, decodeMessage, eachField, keyOf, numberField, putMessage } = require('./workload.cjs');

const LEASE = '/etcdserverpb.Lease';
const LEASES = `${LEASE}/LeaseLeases`;
/** Lease n has the ID FIRST_ID + n, which is unlikely to collide with other leases. */
const FIRST_ID = 0x62656e6368_0000n;
/** Long enough that no lease expires during a run. */
const TTL_S = 3_600;
const LEASES_FIELD = 2;
const PUT_LEASE_FIELD = 3;

/** A workload that grants leases, continuing after `had` existing ones. */
class Grants {
  #next;

  constructor(had = 0) {
    this.#next = had;
  }

  next() {
    const id = FIRST_ID + BigInt(++this.#next);
    const message = Buffer.concat([numberField(1, TTL_S), numberField(2, id)]);
    return { path: `${LEASE}/LeaseGrant`, message };
  }

  accept() {
    return null;
  }
}

/** A workload that renews leases. */
class KeepAlives {
  #clients = 0;
  #requests = [];

  /** Each call represents one client, and is assigned a lease on its first request. */
  next(call) {
    if (call.key === 0) {
      call.key = ++this.#clients;
      const message = numberField(1, FIRST_ID + BigInt(call.key));
      this.#requests[call.key] = { path: `${LEASE}/LeaseKeepAlive`, message, isHeld: true };
    }
    return this.#requests[call.key];
  }

  /** The caller verifies afterwards that no lease was lost. */
  accept() {
    return null;
  }
}

/** A workload that attaches random keys to random leases among the first `leases`. */
class LeasedPuts {
  #options;
  #value;

  constructor(options) {
    this.#options = options;
    this.#value = require('node:crypto').randomBytes(options.valSize);
  }

  next() {
    const { keys, keySize, leases } = this.#options;
    const key = keyOf(keySize, Math.floor(Math.random() * keys));
    const lease = FIRST_ID + BigInt(1 + Math.floor(Math.random() * leases));
    const message = [putMessage(key, this.#value), numberField(PUT_LEASE_FIELD, lease)];
    return { path: PUT, message: Buffer.concat(message) };
  }

  accept() {
    return null;
  }
}

/** Counts the benchmark's leases in a LeaseLeases response. */
function countLeases(response) {
  let count = 0;
  eachField(response, (field, value) => {
    if (field === LEASES_FIELD && (decodeMessage(value).get(1) ?? 0n) > FIRST_ID) count++;
  });
  return count;
}

module.exports = { Grants, KeepAlives, LEASES, LeasedPuts, countLeases };
