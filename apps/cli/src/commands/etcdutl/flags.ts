/** The flags of the subcommands for etcd's files. */
import { flagsOf } from '../../shared/flags/flag-table.js';

export const FILE_HASH = flagsOf([
  ['rev', 'N', '0', 'highest revision to hash; 0 means the latest'],
]);

/** For `etcdutl migrate`. */
export const MIGRATE_STORAGE = flagsOf([
  ['data-dir', 'DIR', '', 'data directory of a stopped etcd member'],
  ['target-version', 'X.Y', '', 'etcd version to migrate the storage to; 3.5 or later'],
  ['force', '', '', 'downgrade the storage even if the WAL has newer entries'],
]);

declare module '../../shared/flags/flag-table.js' {
  interface FlagTables {
    etcdutl: typeof FILE_HASH | typeof MIGRATE_STORAGE;
  }
}
