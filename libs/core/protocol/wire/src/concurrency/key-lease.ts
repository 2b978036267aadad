/**
 * The IDs of the leases that the plain HTTP API grants. The lower 32 bits are a checksum of what the lease
 * is for: a key with a TTL, or the prefix `NAME/` of a lock. Stored IDs have it, so it must not change.
 */
import { concatBytes, fromByteString } from '@conclave/base';
import { sha256 } from '@noble/hashes/sha2.js';
import type { KeyValue } from '../generated/index.js';

/** `text` is ASCII. */
function hashOf(text: string, key: Uint8Array): bigint {
  const { buffer, byteOffset } = sha256(concatBytes([fromByteString(text), key]));
  return BigInt.asUintN(63, new DataView(buffer, byteOffset).getBigUint64(0)) || 1n;
}

function withChecksum(id: bigint, key: Uint8Array): bigint {
  return ((id >> 32n) << 32n) | BigInt.asUintN(32, hashOf(`${id >> 32n} `, key));
}

/** The same ASCII `seed` gives the same ID. */
export function keyLeaseId(key: Uint8Array, seed: string): bigint {
  return withChecksum(hashOf(seed, key), key);
}

/** Reports whether the HTTP API has granted the lease for this key. */
export function isKeyLease({ key, lease }: Pick<KeyValue, 'key' | 'lease'>): boolean {
  return lease !== 0n && lease === withChecksum(lease, key);
}
