/**
 * The state in a backup of format 1, Conclave's original format. The checksum, the row count and
 * the SHA-256 are verified while the rows are written.
 */
import * as fs from 'node:fs';
import type { Engine } from '@conclave/base';
import type { BackupHeader } from '@conclave/snapshot';
import { FEATURE_SUPPORTED, STATE_FORMAT, survivesRestore } from '@conclave/statemachine';
import { readBackupFile, readBackupHead } from '@conclave/storage';
import { RowWriter } from './engine-writes.js';
import type { FilledState, StateSource } from './new-member.js';
import type { ProgressReporter } from '../progress-reporter.js';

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
      onProgress: (bytes, of) => bar.show(bytes, of),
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
        `${FEATURE_SUPPORTED}; restore it with the release that created it (${head.version}) or a newer one`,
    );
  }
}
