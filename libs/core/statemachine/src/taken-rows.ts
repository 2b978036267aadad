/**
 * Rows of this room out of those that an etcd has stored: leases, users and roles are etcd's own messages
 * there and here, under the same names. What a row says is judged by whoever loads the state.
 */
import { type ByteString, type EngineRow, assertDefined } from '@conclave/base';
import { EtcdBucket } from '@conclave/bbolt';
import { ETCD_ROWS } from './etcd-rows.js';
import { AUTH_KEY, encodeNumbers } from './rows.js';

const KINDS = new Map(ETCD_ROWS.map(({ bucket, lo }) => [bucket, lo]));

/** Buckets of etcd's database that are taken row by row. Those of keys are the business of `mvcc`. */
export const TAKEN_BUCKETS = [...KINDS.keys()].filter((bucket) => bucket !== EtcdBucket.key);

export function takenRow(bucket: ByteString, { key, value }: EngineRow): EngineRow {
  const own = new Uint8Array(1 + key.length);
  own[0] = assertDefined(KINDS.get(bucket), 'a bucket that is taken row by row');
  own.set(key, 1);
  return { key: own, value };
}

/** Whether authentication is on, and how often users and roles have changed. */
export function takenAuthRow(enabled: boolean, revision: number): EngineRow {
  return { key: AUTH_KEY, value: encodeNumbers(enabled ? 1 : 0, revision) };
}
