/** The rows of the subcommands for etcd's files in the command table. */
import { localCommands } from '../../shared/command.js';
import { WRITE_OUT } from '../../shared/flags/flag-table.js';
import { FILE_HASH } from './flags.js';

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
