/**
 * Which keys under `NAME/` form the queue of a lock or an election (ADR 45). The *waiter* with the lowest
 * create revision is the holder. Servers and clients all use this definition.
 */
import { type ByteString, fromByteString, hexId, toByteString } from '@conclave/base';
import { type KeyValue, RangeRequest, type RangeResponse } from '../generated/index.js';
import { isKeyLease } from './key-lease.js';

type LeasedKey = Pick<KeyValue, 'key' | 'lease' | 'version'>;

/** The keys that a search examines if data is stored under the name of a lock. */
export const SCANNED_KEYS_MAX = 10_000;
export const TOO_MUCH_DATA_UNDER_LOCK = `conclave: more than ${SCANNED_KEYS_MAX} keys are stored under the name of the lock; choose another name`;

/**
 * The lease IDs that a server chooses, and the IDs of Conclave's HTTP clients. Timestamps, UUIDs and
 * MD5 sums do not match, because they often name data.
 */
const USUAL_ID = /^(?:(?!\d+$)[0-9a-f]{15,16}|lock-[0-9a-fA-F-]{32,36})$/;

/** Changes about one ID in a hundred, so that a key that is named after it has a usual ID. */
export function usualLeaseId(id: bigint): bigint {
  return USUAL_ID.test(hexId(id)) ? id : id | (0xan << 56n);
}

/** Reports whether the key is named after its lease, as in etcd's recipes, or belongs to `/api/locks`. */
export function isKnownWaiter(prefix: ByteString, id: ByteString, lease: bigint): boolean {
  if (lease === 0n) return false;
  return id === hexId(lease) || isKeyLease({ key: fromByteString(prefix), lease });
}

/**
 * `prefix` is `NAME/`, and both it and the key are as stored, with any namespace.
 *
 * Nested locks, permanent keys and keys with a TTL of the HTTP API are not waiters. Any other key may belong
 * to an unknown recipe. So may a key with a usual ID that was overwritten, because a holder can replace
 * its key's lease. If it has none, it never expires, so a caller should fail instead of waiting for it.
 */
export function isWaiter(prefix: ByteString, kv: LeasedKey): boolean {
  const id = toByteString(kv.key).slice(prefix.length);
  if (id === '' || id.includes('/')) return false;
  if (kv.version > 1 && USUAL_ID.test(id)) return true;
  if (kv.lease === 0n) return false;
  return isKnownWaiter(prefix, id, kv.lease) || !isKeyLease(kv);
}

export type ReadRange = (
  request: RangeRequest,
  next: (response: RangeResponse, revision: number) => void,
) => void;

/**
 * Like `read`, for a sorted range with a limit, but only waiters count. It takes one read unless other keys
 * come first. `waiters` is null if those exceed `SCANNED_KEYS_MAX`.
 */
export function readWaiters(
  read: ReadRange,
  request: RangeRequest,
  done: (waiters: KeyValue[] | null, revision: number) => void,
): void {
  const prefix = toByteString(request.key);
  const waitersOf = (kvs: KeyValue[]): KeyValue[] => kvs.filter((kv) => isWaiter(prefix, kv));
  read(request, (first, firstRevision) => {
    const found = waitersOf(first.kvs);
    if (found.length === first.kvs.length || !first.more) return done(found, firstRevision);
    read({ ...request, keysOnly: true, limit: SCANNED_KEYS_MAX }, ({ kvs, more }, revision) => {
      const waiters = waitersOf(kvs).slice(0, request.limit);
      if (waiters.length === 0 && more) return done(null, revision);
      const addValues = (at: number): void => {
        const key = waiters[at]?.key;
        if (key === undefined || request.keysOnly) return done(waiters, revision);
        read(RangeRequest.create({ key, revision: request.revision || revision }), (one) => {
          waiters.splice(at, 1, ...one.kvs);
          addValues(at + one.kvs.length);
        });
      };
      addValues(0);
    });
  });
}
