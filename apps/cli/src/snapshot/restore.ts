/** `snapshot restore FILE`: a member of a new cluster out of a backup, or out of a snapshot of etcd. */
import * as fs from 'node:fs';
import {
  type BackupOptions,
  BackupState,
  EtcdSnapshot,
  type NewMember,
  type NewMemberReport,
  type StateSource,
  makeMember,
} from '@conclave/migration';
import { EtcdDatabase } from '@conclave/storage';
import type { ProgressBar } from './progress-bar.js';

export interface RestoreOptions extends NewMember, BackupOptions {}

/** Throws with a text for the operator; then there is no new data directory. */
export function restoreSnapshot(
  options: RestoreOptions,
  bar: ProgressBar,
): Promise<NewMemberReport> {
  return makeMember(options, () => openFile(options, bar), bar);
}

async function openFile(options: BackupOptions, bar: ProgressBar): Promise<StateSource> {
  return isDatabase(options.file) ? EtcdSnapshot.open(options, bar) : BackupState.open(options);
}

/**
 * Whether a file is a database of etcd, as all but the oldest backups are. Throws with a text for the
 * operator if there is a directory in its place.
 */
export function isDatabase(file: string): boolean {
  const found = fs.statSync(file, { throwIfNoEntry: false });
  if (found?.isDirectory() === true) {
    throw new Error(
      `${file} is a directory, not a snapshot file; to convert an etcd data directory, use \`conclavectl migrate --from-data-dir\``,
    );
  }
  return found !== undefined && EtcdDatabase.is(file);
}
