/** The flags of `backup`. */
import {
  ARCHIVE_SOURCE,
  NEW_MEMBER,
  RESTORE_TARGET,
  flagsOf,
} from '../../shared/flags/flag-table.js';
import { RESTORE } from '../snapshot/flags.js';

export const BACKUP_LIST = [
  ...ARCHIVE_SOURCE,
  ...flagsOf([['write-out', 'FORMAT', 'simple', 'output format: simple or json', 'w']]),
];

export const BACKUP_CHECK = [
  ...BACKUP_LIST,
  ...flagsOf([['read-only', '', '', 'check only what a restore needs, and write nothing']]),
];

export const BACKUP_REKEY = BACKUP_LIST.filter(({ name }) => name !== 'timeline');

export const BACKUP_INIT = BACKUP_REKEY;

export const BACKUP_VERIFY = [
  ...BACKUP_LIST,
  ...flagsOf([['latest', '', '', 'verify only the newest full backup and the changes after it']]),
];

export const BACKUP_EXPIRE = [
  ...BACKUP_LIST,
  ...flagsOf([
    ['yes', '', '', 'delete the timeline instead of only printing it', 'y'],
    ['force', '', '', 'delete the timeline even if it holds the latest point'],
  ]),
];

export const REPLAY = flagsOf([
  ['branch', 'N', '', 'side of a fork to restore, 1 or 2, if two clusters wrote to a timeline'],
  ['before-entry', 'INDEX', '', 'stop before a log entry that cannot be applied'],
]);

export const BACKUP_RESTORE = [
  ...BACKUP_LIST,
  ...RESTORE_TARGET,
  ...REPLAY,
  ...flagsOf([['snapshot', 'FILE', '', 'write an etcd snapshot instead of a data directory']]),
  ...NEW_MEMBER,
  ...RESTORE.filter(({ name }) => name === 'wal-dir' || name === 'revision-gap'),
];

declare module '../../shared/flags/flag-table.js' {
  interface FlagTables {
    backup:
      | typeof BACKUP_LIST
      | typeof BACKUP_CHECK
      | typeof BACKUP_VERIFY
      | typeof BACKUP_EXPIRE
      | typeof BACKUP_RESTORE;
  }
}
