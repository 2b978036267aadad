/**
 * Converts an etcd database into the rows of a member's state: all stored key versions, the
 * compacted revision, leases, users, roles, and whether authentication is enabled.
 */
import type { EngineRow, Revision } from '@conclave/base';
import { EtcdBucket } from '@conclave/bbolt';
import { MAX_TTL_SECONDS } from '@conclave/lease';
import { EtcdVersionConverter } from '@conclave/mvcc';
import { CONVERTED_BUCKETS, authStatusRow, convertBucketRow } from '@conclave/statemachine';
import type { EtcdDatabase, Progress } from '@conclave/storage';
import { Lease } from '@conclave/wire';
import type { RowWriter } from './engine-writes.js';

/** Writes all rows, and returns the state's revision. */
export async function copyEtcdState(
  database: EtcdDatabase,
  writer: RowWriter,
  onProgress: Progress,
): Promise<Revision> {
  const leases = new Set<bigint>();
  for (const bucket of CONVERTED_BUCKETS) {
    for await (const rows of database.rows(bucket)) {
      if (bucket === EtcdBucket.lease)
        for (const { key } of rows) leases.add(leaseId(database, key));
      await writer.add(rows.map((row) => convertBucketRow(bucket, row)));
    }
  }
  const enabled = (await database.value('auth', 'authEnabled'))?.[0] === 1;
  const authRevision = await database.number('auth', 'authRevision');
  if (authRevision > 0) await writer.add([authStatusRow(enabled, authRevision)]);
  const finished = await database.compacted('finishedCompactRev');
  const scheduled = Math.max(finished, await database.compacted('scheduledCompactRev'));
  const versions = new EtcdVersionConverter({ scheduled, finished }, leases);
  for await (const rows of database.rows('key', onProgress)) {
    for (const { key, value } of rows) {
      const failure = versions.add(key, value);
      if (failure !== null) throw database.error(`the database is corrupt: ${failure}`);
    }
    await writer.add(versions.take());
  }
  await writer.add(versions.end());
  await writer.add([...versions.missingLeases].map(permanentLease));
  return Math.max(1, versions.revision, scheduled);
}

function leaseId(database: EtcdDatabase, key: Uint8Array): bigint {
  if (key.length !== 8) throw database.error('the database is corrupt: a lease has no ID');
  return new DataView(key.buffer, key.byteOffset, 8).getBigInt64(0);
}

/** etcd never deletes keys whose lease it has lost, so they get a lease with the maximum TTL. */
function permanentLease(id: bigint): EngineRow {
  const key = new Uint8Array(8);
  new DataView(key.buffer).setBigInt64(0, id);
  const value = Lease.encode(Lease.create({ ID: id, TTL: MAX_TTL_SECONDS }));
  return convertBucketRow(EtcdBucket.lease, { key, value });
}
