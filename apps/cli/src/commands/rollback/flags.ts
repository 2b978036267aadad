/** The flags of `rollback`. */
import {
  ARCHIVE_SOURCE,
  RESTORE_TARGET,
  SHOW_SECRETS,
  flagsOf,
} from '../../shared/flags/flag-table.js';
import { IMPORT } from '../data/flags.js';

export const ROLLBACK = [
  ...RESTORE_TARGET,
  ...flagsOf([
    ['all-keys', '', '', 'roll back every key, instead of a PREFIX'],
    ['keep-new', '', '', 'do not delete keys that were created after the point'],
    [
      'delete-leased',
      'IDS',
      '',
      'also delete or overwrite keys that were attached later to these leases, or to all',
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
