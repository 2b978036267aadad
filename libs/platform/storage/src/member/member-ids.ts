/** Derives IDs as etcd does, so that the same configuration produces the same cluster. */
import { createHash } from 'node:crypto';

/**
 * Returns the first 8 bytes, big-endian, of the SHA-1 of the sorted peer URLs and the salt. The
 * salt is the cluster token for an initial member, and the Unix time in seconds for an added one.
 */
export function memberId(peerURLs: readonly string[], salt: string): bigint {
  return first8(Buffer.from([...peerURLs].sort().join('') + salt));
}

/** Returns the first 8 bytes of the SHA-1 of the initial members' sorted 8-byte IDs. */
export function clusterId(memberIds: readonly bigint[]): bigint {
  const bytes = Buffer.alloc(8 * memberIds.length);
  [...memberIds]
    .sort((a, b) => (a < b ? -1 : 1))
    .forEach((id, i) => bytes.writeBigUInt64BE(id, 8 * i));
  return first8(bytes);
}

function first8(bytes: Buffer): bigint {
  return createHash('sha1').update(bytes).digest().readBigUInt64BE(0);
}
