/**
 * A snapshot of the source in a temporary file, which `close` deletes. etcd's database cannot be
 * read as a stream, because any page may refer to an earlier one.
 */
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { type EtcdDatabase, NODE_FS, writeAllSync } from '@conclave/storage';
import {
  type ImportUsers,
  type ImportVersion,
  KeyValue,
  Lease,
  MaintenanceService,
  Role,
  User,
} from '@conclave/wire';
import { keyRevisionOf, openDatabase } from '../../etcd-files/open-database.js';
import type { ProgressReporter } from '../../progress-reporter.js';
import type { RemoteCluster } from '../remote-cluster.js';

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
    for await (const rows of this.#database.rows('key', (bytes, of) => bar.show(bytes, of))) {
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
