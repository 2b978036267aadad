/** Reads a snapshot of a running cluster, for the data that no other RPC returns. */
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { type EngineRow, decodeUtf8 } from '@conclave/base';
import { CONCLAVE_BUCKET, decodeConclaveRow } from '@conclave/snapshot';
import { RowKind } from '@conclave/statemachine';
import { type EtcdDatabase, NODE_FS, writeAllSync } from '@conclave/storage';
import {
  type ImportUsers,
  type ImportVersion,
  KeyValue,
  Lease,
  MaintenanceService,
  NO_REVOCATIONS,
  Revocations,
  Role,
  User,
  type V2Counts,
  V2HeadRow,
  V2NodeRow,
} from '@conclave/wire';
import { keyRevisionOf, openDatabase } from '../../etcd-files/open-database.js';
import type { ProgressReporter } from '../../progress-reporter.js';
import type { RemoteCluster } from '../remote-cluster.js';

/** Each snapshot comes from the next endpoint, so this reaches a current member of most clusters. */
const SNAPSHOT_TRIES = 7;

export type SnapshotTaker = (cluster: RemoteCluster) => Promise<SourceSnapshot>;

/** A v2 key or directory. */
export interface V2Entry extends V2NodeRow {
  readonly path: string;
}

/**
 * Returns what `read` finds in a new snapshot. A lagging member can send a stale snapshot, in which
 * case `read` must return null.
 */
export async function readCurrent<T>(
  cluster: RemoteCluster,
  take: SnapshotTaker,
  read: (snapshot: SourceSnapshot) => Promise<T | null>,
): Promise<T> {
  for (let attempt = 0; attempt < SNAPSHOT_TRIES; attempt++) {
    const snapshot = await take(cluster);
    const found = await read(snapshot).finally(() => snapshot.close());
    if (found !== null) return found;
  }
  throw new Error(
    `${cluster.name} sends only stale snapshots; omit the endpoints of lagging members`,
  );
}

/**
 * A snapshot of the source in a temporary file, which `close` deletes. etcd's database cannot be
 * read as a stream, because any page may refer to an earlier one.
 */
export class SourceSnapshot {
  /** Deletes the file and its directory. */
  readonly #remove: () => void;
  readonly #database: EtcdDatabase;

  private constructor(remove: () => void, database: EtcdDatabase) {
    this.#remove = remove;
    this.#database = database;
  }

  /**
   * `parent` needs space for the source's whole database. Null selects the system's temporary
   * directory.
   */
  static async take(
    source: RemoteCluster,
    parent: string | null,
    bar: ProgressReporter,
  ): Promise<SourceSnapshot> {
    const directory = fs.mkdtempSync(path.join(parent ?? os.tmpdir(), 'conclave-migrate-'));
    const remove = (): void => {
      process.off('exit', remove);
      fs.rmSync(directory, { recursive: true, force: true });
    };
    process.on('exit', remove);
    try {
      const file = path.join(directory, 'snapshot.db');
      for (let attempt = 0; ; attempt++) {
        try {
          await receive(source, file, bar);
          break;
        } catch (error) {
          await source.backOff(error, attempt);
        }
      }
      const database = openDatabase(file);
      await database.verifyChecksum(() => undefined);
      return new SourceSnapshot(remove, database);
    } catch (error) {
      remove();
      throw error;
    }
  }

  async *versions(bar: ProgressReporter): AsyncGenerator<readonly ImportVersion[]> {
    for await (const rows of this.#database.rows('key', bar.show)) {
      yield rows.map(({ key, value }) => {
        const { main, sub } = keyRevisionOf(this.#database, key);
        const kv = KeyValue.decode(value);
        // A tombstone stores only its key, so take the revision from the row.
        return { kv: { ...kv, modRevision: main }, sub };
      });
    }
  }

  async *leases(): AsyncGenerator<readonly Lease[]> {
    for await (const rows of this.#database.rows('lease')) {
      yield rows.map(({ value }) => Lease.decode(value));
    }
  }

  /** Returns 0 if there has been no compaction. */
  async compactRevision(): Promise<number> {
    const finished = await this.#database.compacted('finishedCompactRev');
    return Math.max(0, finished, await this.#database.compacted('scheduledCompactRev'));
  }

  async users(): Promise<ImportUsers> {
    const users: User[] = [];
    for await (const rows of this.#database.rows('authUsers')) {
      for (const { value } of rows) users.push(User.decode(value));
    }
    const roles: Role[] = [];
    for await (const rows of this.#database.rows('authRoles')) {
      for (const { value } of rows) roles.push(Role.decode(value));
    }
    const enabled = (await this.#database.value('auth', 'authEnabled'))?.[0] === 1;
    const revision = await this.#database.number('auth', 'authRevision');
    return { enabled, revision, users, roles };
  }

  /** The v2 keys of a Conclave cluster, sorted by path. `counts` is null if there never were any. */
  async v2(): Promise<{ readonly counts: V2Counts | null; readonly entries: V2Entry[] }> {
    let counts: V2Counts | null = null;
    const entries: V2Entry[] = [];
    await this.#visitConclaveRows(({ key, value }) => {
      if (key[0] === RowKind.V2_HEAD) ({ counts } = V2HeadRow.decode(value));
      else if (key[0] === RowKind.V2_NODE) {
        entries.push({ ...V2NodeRow.decode(value), path: decodeUtf8(key, 1) });
      }
    });
    return { counts, entries };
  }

  async revocations(): Promise<Revocations> {
    let found = NO_REVOCATIONS;
    await this.#visitConclaveRows(({ key, value }) => {
      if (key[0] === RowKind.REVOCATIONS) found = Revocations.decode(value);
    });
    return found;
  }

  appliedIndex(): Promise<number> {
    return this.#database.number('meta', 'consistent_index');
  }

  async #visitConclaveRows(visit: (row: EngineRow) => void): Promise<void> {
    for await (const rows of this.#database.rows(CONCLAVE_BUCKET)) {
      for (const stored of rows) {
        const decoded = decodeConclaveRow(stored);
        if (typeof decoded === 'string') throw this.#database.error(decoded);
        if (decoded.kind === 'row') visit(decoded.row);
      }
    }
  }

  close(): void {
    this.#database.close();
    this.#remove();
  }
}

/** Downloads the snapshot from one endpoint. The caller verifies the SHA-256 at its end. */
async function receive(source: RemoteCluster, file: string, bar: ProgressReporter): Promise<void> {
  const options = { endpoint: await source.nextEndpoint() };
  const responses = source.endpoints.requestStream(MaintenanceService.snapshot, {}, options);
  const fd = fs.openSync(file, 'w', 0o600);
  try {
    let bytes = 0;
    for await (const { blob, remainingBytes } of responses) {
      writeAllSync(NODE_FS, fd, blob, bytes);
      bytes += blob.length;
      bar.show(bytes, bytes + remainingBytes);
    }
  } finally {
    fs.closeSync(fd);
    bar.end();
  }
}
