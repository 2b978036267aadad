/**
 * Converts etcd's lease, user and role buckets to rows. Keys and values are the same in both
 * formats, apart from the row kind. They are validated when the state is loaded.
 */
import { type ByteString, type EngineRow, assertDefined } from '@conclave/base';
import { EtcdBucket } from '@conclave/bbolt';
import { ETCD_ROWS } from './to-etcd-buckets.js';
import { AUTH_KEY, RowKind, encodeNumbers } from '../persistence/rows.js';

const KINDS = new Map(ETCD_ROWS.map(({ bucket, lo }) => [bucket, lo]));

/** The buckets that are converted row by row. The `mvcc` package converts the `key` bucket. */
export const CONVERTED_BUCKETS = [...KINDS.keys()].filter((bucket) => bucket !== EtcdBucket.key);

export function convertBucketRow(bucket: ByteString, { key, value }: EngineRow): EngineRow {
  const own = new Uint8Array(1 + key.length);
  own[0] = assertDefined(KINDS.get(bucket), 'the bucket is converted row by row');
  own.set(key, 1);
  return { key: own, value };
}

/** Returns the row for the value of `TIMELINE_META_KEY`. The timeline is closed. */
export function timelineRow(value: Uint8Array): EngineRow {
  return { key: Uint8Array.of(RowKind.TIMELINE), value };
}

/** Returns the row that holds the auth enabled flag and revision. */
export function authStatusRow(enabled: boolean, revision: number): EngineRow {
  return { key: AUTH_KEY, value: encodeNumbers(enabled ? 1 : 0, revision) };
}
