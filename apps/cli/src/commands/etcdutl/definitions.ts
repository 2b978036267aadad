/** The flags and help of the subcommands for etcd's files. */
import { localCommands } from '../../shared/command.js';
import { flagsOf, WRITE_OUT } from '../../shared/flags/flag-table.js';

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

export const ETCDUTL_COMMANDS = localCommands('files', {
  'hashkv FILE': {
    summary: 'Prints the hash of the key-value history in a snapshot file',
    flags: [...FILE_HASH, ...WRITE_OUT],
    about: `FILE is a snapshot or a copy of etcd's member/snap/db. Prints the hash, the hash
revision and the compact revision. The hash matches the output of endpoint hashkv if both revisions
are the same.`,
    examples: ['hashkv backup.db'],
    words: ['file', 'none'],
    load: async () => (await import('./etcdutl-commands.js')).runFileHash,
  },
});
