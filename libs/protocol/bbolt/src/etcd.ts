/**
 * What etcd keeps in its database file: the buckets, and keys and values that are no protobuf.
 *
 *     key             revision -> KeyValue            lease        id -> Lease
 *     auth            authEnabled, authRevision       authUsers    name -> User
 *     meta            consistent_index, term, ...     authRoles    name -> Role
 *     members, members_removed, cluster: hex id or name -> JSON or text
 *     alarm           AlarmMember -> nothing
 *
 * KeyValue, Lease, User, Role and AlarmMember are messages of `wire`.
 */
import { NUMBER_MAX, type Revision } from '@conclave/base';

export const EtcdBucket = {
  alarm: 'alarm',
  auth: 'auth',
  authRoles: 'authRoles',
  authUsers: 'authUsers',
  cluster: 'cluster',
  key: 'key',
  lease: 'lease',
  members: 'members',
  membersRemoved: 'members_removed',
  meta: 'meta',
} as const;

/** A database is a multiple of this long; 32 bytes more are the SHA-256 that a snapshot ends with. */
export const SNAPSHOT_BLOCK_BYTES = 512;
export const SNAPSHOT_SHA_BYTES = 32;

/** Main and sub of a revision are numbers of 8 bytes with this between them. */
const REVISION_BYTES = 17;
const SEPARATOR = 0x5f; // _
const TOMBSTONE = 0x74; // t

/** Where a version of a key stands. */
export interface KeyRevision {
  readonly main: Revision;
  /** Which change of the revision: a transaction makes several. */
  readonly sub: number;
  readonly tombstone: boolean;
}

/** A key of bucket `key`, or a compacted revision in `meta`; null: it is none. */
export function decodeKeyRevision(bytes: Uint8Array): KeyRevision | null {
  const tombstone = bytes.length === REVISION_BYTES + 1 && bytes[REVISION_BYTES] === TOMBSTONE;
  if ((bytes.length !== REVISION_BYTES && !tombstone) || bytes[8] !== SEPARATOR) return null;
  const main = decodeNumber(bytes.subarray(0, 8));
  const sub = decodeNumber(bytes.subarray(9, REVISION_BYTES));
  return main === null || sub === null ? null : { main, sub, tombstone };
}

/** Eight bytes, big-endian: `consistent_index`, `term`, `authRevision`; null: it is no such number. */
export function decodeNumber(bytes: Uint8Array): number | null {
  if (bytes.length !== 8) return null;
  const view = new DataView(bytes.buffer, bytes.byteOffset, 8);
  const number = view.getUint32(0) * 2 ** 32 + view.getUint32(4);
  return number <= NUMBER_MAX ? number : null;
}

/** Main revision `main`, sub 0: as `meta` has compacted revisions. */
export function encodeKeyRevision(main: Revision): Uint8Array {
  const out = new Uint8Array(REVISION_BYTES);
  new DataView(out.buffer).setBigUint64(0, BigInt(main));
  out[8] = SEPARATOR;
  return out;
}
