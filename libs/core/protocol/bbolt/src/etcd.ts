/**
 * The schema of etcd's database: its buckets, and the keys and values that are not protobuf.
 *
 *     key        revision -> KeyValue             lease      id -> Lease
 *     auth       authEnabled, authRevision        authUsers  name -> User
 *     meta       consistent_index, term, ...      authRoles  name -> Role
 *     alarm      AlarmMember -> empty
 *     members, members_removed, cluster: hex ID or name -> JSON or text
 *
 * KeyValue, Lease, User, Role and AlarmMember are defined in the `wire` package.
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

/** A database's size is a multiple of this. A snapshot adds a 32-byte SHA-256. */
export const SNAPSHOT_BLOCK_BYTES = 512;
export const SNAPSHOT_SHA_BYTES = 32;

/** A revision key is the 8-byte main revision, a separator and the 8-byte sub revision. */
const REVISION_BYTES = 17;
const SEPARATOR = 0x5f; // _
const TOMBSTONE = 0x74; // t

/** The revision of one version of a key. */
export interface KeyRevision {
  readonly main: Revision;
  /** The position of the change within its main revision. */
  readonly sub: number;
  readonly tombstone: boolean;
}

/** Decodes a key of the `key` bucket, or a compact revision in `meta`. Returns null if invalid. */
export function decodeKeyRevision(bytes: Uint8Array): KeyRevision | null {
  const tombstone = bytes.length === REVISION_BYTES + 1 && bytes[REVISION_BYTES] === TOMBSTONE;
  if ((bytes.length !== REVISION_BYTES && !tombstone) || bytes[8] !== SEPARATOR) return null;
  const main = decodeNumber(bytes.subarray(0, 8));
  const sub = decodeNumber(bytes.subarray(9, REVISION_BYTES));
  return main === null || sub === null ? null : { main, sub, tombstone };
}

/** Decodes an 8-byte big-endian number, such as `consistent_index`. Returns null if invalid. */
export function decodeNumber(bytes: Uint8Array): number | null {
  if (bytes.length !== 8) return null;
  const view = new DataView(bytes.buffer, bytes.byteOffset, 8);
  const number = view.getUint32(0) * 2 ** 32 + view.getUint32(4);
  return number <= NUMBER_MAX ? number : null;
}

/** Encodes `main` with sub revision 0, as `meta` stores compact revisions. */
export function encodeKeyRevision(main: Revision): Uint8Array {
  const out = new Uint8Array(REVISION_BYTES);
  new DataView(out.buffer).setBigUint64(0, BigInt(main));
  out[8] = SEPARATOR;
  return out;
}
