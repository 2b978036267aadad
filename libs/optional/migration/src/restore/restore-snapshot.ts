/** Creates a member of a new cluster from a Conclave backup or an etcd snapshot. */
import * as fs from 'node:fs';
import type { Engine } from '@conclave/base';
import { type BackupHeader, CONCLAVE_BUCKET, decodeConclaveRow } from '@conclave/snapshot';
import {
  FEATURE_SUPPORTED,
  RowKind,
  STATE_FORMAT,
  TIMELINE_META_KEY,
  survivesRestore,
  timelineRow,
} from '@conclave/statemachine';
import {
  type EtcdDatabase,
  readBackupFile,
  readBackupHead,
  readConclaveHeader,
  readConclaveRows,
} from '@conclave/storage';
import { isDatabase, openDatabase } from '../etcd-files/open-database.js';
import type { ProgressReporter } from '../progress-reporter.js';
import {
  type FilledState,
  type NewMember,
  type NewMemberReport,
  type StateSource,
  createRestoredMember,
} from './new-member.js';
import { RowWriter, copyEtcdState } from './state-rows.js';

const CONCLAVE_STATE: ReadonlyMap<number | undefined, string> = new Map([
  [RowKind.V2_NODE, 'v2 keys'],
  [RowKind.QUOTA, 'quotas'],
]);

export interface RestoreOptions extends NewMember, BackupOptions {}

/** On failure, no data directory is created. Error messages are meant for the operator. */
export function restoreSnapshot(
  options: RestoreOptions,
  bar: ProgressReporter,
): Promise<NewMemberReport> {
  return createRestoredMember(options, () => openBackupFile(options, bar), bar);
}

export async function openBackupFile(
  options: BackupOptions,
  bar: ProgressReporter,
): Promise<StateSource> {
  return isDatabase(options.file) ? EtcdSnapshot.open(options, bar) : BackupState.open(options);
}

/**
 * The state in an etcd snapshot, or in a copy of etcd's `member/snap/db`. Conclave's backups are
 * such snapshots, with additional data: the feature number, HashKV, and rows that etcd does not
 * have.
 */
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
      if (!skipHashCheck) await database.verifyChecksum(bar.show);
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
    const { show } = bar;
    const revision = await copyEtcdState(this.#database, writer, show, this.#head?.compactRevision);
    const timeline = await this.#database.value('meta', TIMELINE_META_KEY);
    if (timeline !== null) await writer.add([timelineRow(timeline)]);
    const sum =
      this.#head === null
        ? null
        : await readConclaveRows(this.#database, (rows) => writer.add(rows));
    await writer.end();
    return { revision: this.#head?.revision ?? revision, hash: sum?.hash ?? null };
  }

  /**
   * Names the state of a Conclave backup that `fill` omits because etcd or its tools have written to the
   * file. etcd may have run on it for any length of time, so that state may be outdated.
   */
  async omittedState(): Promise<string[]> {
    if (this.#head !== null) return [];
    const names = new Set<string>();
    for await (const rows of this.#database.rows(CONCLAVE_BUCKET)) {
      for (const decoded of rows.map(decodeConclaveRow)) {
        if (typeof decoded === 'string' || decoded.kind !== 'row') continue;
        const name = CONCLAVE_STATE.get(decoded.row.key[0]);
        if (name !== undefined) names.add(name);
      }
    }
    return [...names];
  }

  close(): void {
    this.#database.close();
  }
}

// The state in a backup of format 1, Conclave's original format. The checksum, the row count and
// the SHA-256 are verified while the rows are written.

export interface BackupOptions {
  readonly file: string;
  readonly skipHashCheck: boolean;
}

export class BackupState implements StateSource {
  readonly #options: BackupOptions;
  readonly #head: BackupHeader;

  private constructor(options: BackupOptions, head: BackupHeader) {
    this.#options = options;
    this.#head = head;
  }

  /** Reads only the header. */
  static async open(options: BackupOptions): Promise<BackupState> {
    const { file, skipHashCheck } = options;
    const head = fs.existsSync(file) ? await readBackupHead(file) : null;
    // If the header is invalid, reading the whole file throws an error that explains why.
    const checked = head ?? (await readBackupFile(file, { skipHashCheck })).head;
    rejectNewerBackup(checked, file);
    return new BackupState(options, checked);
  }

  get feature(): number {
    return this.#head.feature;
  }

  async fill(engine: Engine, bar: ProgressReporter): Promise<FilledState> {
    const { file, skipHashCheck } = this.#options;
    const writer = new RowWriter(engine);
    const { head, end } = await readBackupFile(file, {
      skipHashCheck,
      onProgress: bar.show,
      onRows: (rows) => writer.add(rows.filter(survivesRestore)),
    });
    await writer.end();
    if (head.id !== this.#head.id) {
      throw new Error(`backup ${file} changed during the restore`);
    }
    return { revision: head.revision, hash: end.hash };
  }

  close(): void {}
}

/** Throws if the backup requires a newer release. */
export function rejectNewerBackup(head: BackupHeader, file: string): void {
  if (head.stateFormat !== STATE_FORMAT) {
    throw new Error(
      `backup ${file} has unsupported state format ${head.stateFormat}; this build supports ${STATE_FORMAT}`,
    );
  }
  if (head.feature > FEATURE_SUPPORTED) {
    throw new Error(
      `backup ${file} requires feature number ${head.feature}, but this build supports up to ` +
        `${FEATURE_SUPPORTED}; restore it with the release that created it or a newer one`,
    );
  }
}
