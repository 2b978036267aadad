/**
 * The state in an etcd snapshot, or in a copy of etcd's `member/snap/db`. Conclave's backups are
 * such snapshots, with additional data: the feature number, HashKV, and rows that etcd does not
 * have.
 */
import type { Engine } from '@conclave/base';
import type { BackupHeader } from '@conclave/snapshot';
import { FEATURE_SUPPORTED } from '@conclave/statemachine';
import { type EtcdDatabase, readConclaveHeader, readConclaveRows } from '@conclave/storage';
import { type BackupOptions, rejectNewerBackup } from './backup-state.js';
import { RowWriter } from './engine-writes.js';
import type { FilledState, StateSource } from './new-member.js';
import type { ProgressReporter } from '../progress-reporter.js';
import { openDatabase } from '../etcd-files/open-database.js';
import { copyEtcdState } from './copy-etcd-state.js';

export class EtcdSnapshot implements StateSource {
  readonly #database: EtcdDatabase;
  /** Null if etcd wrote the file. */
  readonly #head: BackupHeader | null;

  private constructor(database: EtcdDatabase, head: BackupHeader | null) {
    this.#database = database;
    this.#head = head;
  }

  static async open(
    { file, skipHashCheck }: BackupOptions,
    bar: ProgressReporter,
  ): Promise<EtcdSnapshot> {
    const database = openDatabase(file);
    try {
      if (!skipHashCheck) await database.verifyChecksum((bytes, of) => bar.show(bytes, of));
      const head = await readConclaveHeader(database);
      if (head !== null) rejectNewerBackup(head, file);
      return new EtcdSnapshot(database, head);
    } catch (error) {
      database.close();
      throw error;
    }
  }

  get feature(): number {
    return this.#head?.feature ?? FEATURE_SUPPORTED;
  }

  async fill(engine: Engine, bar: ProgressReporter): Promise<FilledState> {
    const writer = new RowWriter(engine);
    const show = (bytes: number, of: number): void => bar.show(bytes, of);
    const revision = await copyEtcdState(this.#database, writer, show);
    const sum =
      this.#head === null
        ? null
        : await readConclaveRows(this.#database, (rows) => writer.add(rows));
    await writer.end();
    return { revision: this.#head?.revision ?? revision, hash: sum?.hash ?? null };
  }

  close(): void {
    this.#database.close();
  }
}
