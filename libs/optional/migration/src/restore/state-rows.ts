/** Writes the rows of a state to an engine that has no readers yet. */
import {
  type DiskDone,
  type Engine,
  type EngineOp,
  type EngineRow,
  type Revision,
  toByteString,
} from '@conclave/base';
import { EtcdBucket } from '@conclave/bbolt';
import { MAX_TTL_SECONDS } from '@conclave/lease';
import { EtcdVersionConverter } from '@conclave/mvcc';
import { CONCLAVE_BUCKET, CONCLAVE_KEY_FORM } from '@conclave/snapshot';
import {
  CONVERTED_BUCKETS,
  RowKind,
  authStatusRow,
  convertBucketRow,
} from '@conclave/statemachine';
import type { EtcdDatabase, Progress } from '@conclave/storage';
import { Lease } from '@conclave/wire';

/** A row, optionally with the CRC-32C of its value. */
type Row = Omit<Extract<EngineOp, { type: 'put' }>, 'type'>;

/** Writes one batch while the caller reads the next. `add` waits for the previous batch. */
export class RowWriter {
  readonly #engine: Engine;
  #written = Promise.resolve();

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  async add(rows: readonly Row[]): Promise<void> {
    await this.#written;
    this.#written = writeRows(this.#engine, rows);
    // The next call awaits it. If there is none, the engine retains its first failure.
    this.#written.catch(() => undefined);
  }

  async end(): Promise<void> {
    await this.#written;
  }
}

export function writeRows(engine: Engine, rows: readonly Row[]): Promise<void> {
  return writeOps(
    engine,
    rows.map((row) => ({ type: 'put', ...row })),
  );
}

export function writeOps(engine: Engine, ops: readonly EngineOp[]): Promise<void> {
  return ops.length === 0 ? Promise.resolve() : whenWritten((done) => engine.write(ops, done));
}

/** Adapts a write that takes a `DiskDone` callback to a promise. */
export function whenWritten(begin: (done: DiskDone) => void): Promise<void> {
  return new Promise((resolve, reject) =>
    begin((failure) =>
      failure === null
        ? resolve()
        : reject(new Error(`cannot write the state: ${failure.message}`)),
    ),
  );
}

// Converts an etcd database into the rows of a member's state: all stored key versions, the
// compacted revision, leases, users, roles, revoked certificates, and whether authentication is enabled.

/**
 * Writes all rows, and returns the state's revision. `compactRevision` is the one in the header of a
 * Conclave backup. The database has a higher one if a revision gap was written as a compaction.
 */
export async function copyEtcdState(
  database: EtcdDatabase,
  writer: RowWriter,
  onProgress: Progress,
  compactRevision = Number.POSITIVE_INFINITY,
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
  // etcd keeps this row of a Conclave backup. A revocation cannot be undone, so it is never outdated.
  const key = Uint8Array.of(RowKind.REVOCATIONS);
  const revocations = await database.value(
    CONCLAVE_BUCKET,
    toByteString(CONCLAVE_KEY_FORM.prefix) + toByteString(key),
  );
  if (revocations !== null) await writer.add([{ key, value: revocations }]);
  const recorded = await database.compacted('finishedCompactRev');
  const latest = Math.max(recorded, await database.compacted('scheduledCompactRev'));
  const scheduled = Math.min(latest, compactRevision);
  const finished = recorded <= scheduled ? recorded : -1;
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
