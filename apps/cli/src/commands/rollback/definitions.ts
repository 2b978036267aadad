/** The flags and help of `rollback`. */
import { clusterCommands } from '../../shared/command.js';
import {
  flagsOf,
  ARCHIVE_SOURCE,
  RESTORE_TARGET,
  SHOW_SECRETS,
} from '../../shared/flags/flag-table.js';
import { IMPORT } from '../data/definitions.js';

export const ROLLBACK = [
  ...RESTORE_TARGET,
  ...flagsOf([
    ['all-keys', '', '', 'roll back every key, instead of a PREFIX'],
    ['keep-new', '', '', 'do not delete keys that were created after the point'],
    [
      'delete-leased',
      'IDS',
      '',
      'also delete later keys that are attached to these leases, or to all',
    ],
    ['restore-expired', '', '', 'restore keys whose lease has expired, without a lease'],
    ['yes', '', '', 'do not ask for confirmation', 'y'],
    ['keys-only', '', '', 'print only the keys'],
  ]),
  ...IMPORT.filter(({ name }) => name === 'dry-run' || name === 'max-txn-ops'),
  ...SHOW_SECRETS,
  ...ARCHIVE_SOURCE,
  ...flagsOf([
    ['allow-other-history', '', '', 'accept the backup of a different cluster or timeline'],
  ]),
];

declare module '../../shared/flags/flag-table.js' {
  interface FlagTables {
    rollback: typeof ROLLBACK;
  }
}

export const ROLLBACK_COMMANDS = clusterCommands('files', {
  'rollback PREFIX --to-revision N | --to-time TIME [--from URL]': {
    summary: 'Returns the keys with a prefix to an earlier state',
    flags: ROLLBACK,
    about: `Shows the changes, asks for confirmation, and writes them as new revisions. It uses the
cluster's history or, if that has been compacted, the continuous backup at --from.

Keys that were created after the point are deleted, unless they are attached to a lease. Keys whose
lease has expired are not restored. A key that changes after the preview is not overwritten; it is
reported, and the exit code is 3.`,
    examples: [
      'rollback app/ --to-revision 120 --dry-run',
      'rollback app/ --to-time 10m',
      'rollback app/ --to-time 2026-03-01T09:30:00Z --from s3://backups/production',
    ],
    words: ['key', 'none'],
    load: async () => (await import('./rollback.js')).rollbackCommand,
  },
});
