/** Creates a member of a new cluster from a Conclave backup or an etcd snapshot. */
import { isDatabase } from '../etcd-files/open-database.js';
import type { ProgressReporter } from '../progress-reporter.js';
import { type BackupOptions, BackupState } from './backup-state.js';
import {
  type NewMember,
  type NewMemberReport,
  type StateSource,
  createRestoredMember,
} from './new-member.js';
import { EtcdSnapshot } from './snapshot-state.js';

export interface RestoreOptions extends NewMember, BackupOptions {}

/** On failure, no data directory is created. Error messages are meant for the operator. */
export function restoreSnapshot(
  options: RestoreOptions,
  bar: ProgressReporter,
): Promise<NewMemberReport> {
  const open = async (): Promise<StateSource> =>
    isDatabase(options.file) ? EtcdSnapshot.open(options, bar) : BackupState.open(options);
  return createRestoredMember(options, open, bar);
}
