/** `snapshot restore FILE`: a member of a new cluster out of a backup, or out of a snapshot of etcd. */
import { isDatabase } from '../etcd-files/open-database.js';
import type { ProgressReporter } from '../progress-reporter.js';
import { type BackupOptions, BackupState } from './backup-state.js';
import {
  type NewMember,
  type NewMemberReport,
  type StateSource,
  makeMember,
} from './new-member.js';
import { EtcdSnapshot } from './snapshot-state.js';

export interface RestoreOptions extends NewMember, BackupOptions {}

/** Throws with a text for the operator; then there is no new data directory. */
export function restoreSnapshot(
  options: RestoreOptions,
  bar: ProgressReporter,
): Promise<NewMemberReport> {
  const open = async (): Promise<StateSource> =>
    isDatabase(options.file) ? EtcdSnapshot.open(options, bar) : BackupState.open(options);
  return makeMember(options, open, bar);
}
