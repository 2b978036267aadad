/** The rows of `snapshot` in the command table. */
import { loaderFor, localCommands } from '../../shared/command.js';
import { WRITE_OUT } from '../../shared/flags/flag-table.js';
import { RESTORE } from './flags.js';

const snapshot = loaderFor(() => import('./snapshot-commands.js'));

export const SNAPSHOT_COMMANDS = localCommands('files', {
  'snapshot save FILE': {
    summary: 'Saves a backup of the cluster to a file',
    connects: true,
    about: `Downloads a snapshot from one member to FILE.part, verifies its SHA-256 checksum, syncs
it to disk and renames it to FILE. If the download is interrupted, run the command again to resume
it.`,
    examples: ['snapshot save backup.db --endpoints 10.0.0.1:2379'],
    words: ['file', 'none'],
    load: snapshot('snapshotSave'),
  },
  'snapshot status FILE': {
    summary: 'Verifies a backup and prints a summary',
    flags: WRITE_OUT,
    about: `Prints the hash, revision, total keys, total size and version of a Conclave backup or
etcd snapshot.`,
    examples: ['snapshot status backup.db -w table'],
    words: ['file', 'none'],
    load: snapshot('snapshotStatus'),
  },
  'snapshot restore FILE --data-dir DIR': {
    summary: 'Restores a backup into a new data directory',
    flags: RESTORE,
    about: `Creates one member of a new cluster. Restore every member from the same file. If root runs
the command, the files get the owner of DIR, or of its nearest existing parent. New writes skip the
revisions that lost writes may have used, unless the program is called as etcdctl or etcdutl.`,
    examples: ['snapshot restore backup.db --data-dir /var/lib/conclave'],
    words: ['file', 'none'],
    load: snapshot('snapshotRestore'),
  },
});
