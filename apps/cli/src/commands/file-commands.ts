/** Files: the rows of backups, migration, logs and certificates. */
import {
  CERTS,
  FILE_HASH,
  LOG_DUMP,
  MIGRATE_FILES,
  MIGRATE_LIVE,
  MIGRATE_STORAGE,
  RESTORE,
  WRITE_OUT,
} from '../flag-table.js';
import type { Command, Run } from './command.js';

const snapshot = async (): Promise<Run> => {
  const { snapshotCommand } = await import('../snapshot/command.js');
  return (call) => snapshotCommand(call.args.slice(1), call);
};
const migrate = async (): Promise<Run> => {
  const { migrateCommand } = await import('../migrate/command.js');
  const { runStorageMigration } = await import('../etcdutl/file-verbs.js');
  // Etcdutl has a command of this name, which no other flag of ours can mean.
  const isOfStorage = (arg: string): boolean => /^--?target-version(=|$)/.test(arg);
  return (call) =>
    call.program === 'etcdutl' || call.args.some(isOfStorage)
      ? runStorageMigration(call)
      : migrateCommand(call.args.slice(1), call);
};
const certs = async (): Promise<Run> => {
  const { certsCommand } = await import('../certs/command.js');
  return (call) => certsCommand(call.args.slice(1), call);
};
const dump = async (): Promise<Run> => (await import('../log-dump-command.js')).logDumpCommand;

export const FILE_COMMANDS: readonly Command[] = [
  {
    path: 'snapshot save',
    usage: 'FILE',
    summary: "Stores a backup of one member's state in a file",
    group: 'files',
    connects: true,
    about: `Receives it by way of FILE.part, which a second run goes on with; the file is compared by SHA-256 and
durable before it has its name.`,
    examples: ['snapshot save backup.db --endpoints 10.0.0.1:2379'],
    words: ['file', 'none'],
    load: snapshot,
  },
  {
    path: 'snapshot status',
    usage: 'FILE',
    summary: 'Reads all of a backup and tells what is in it',
    group: 'files',
    flags: WRITE_OUT,
    about: `Hash (that of HashKV), revision, total keys, total size, and the version of the program that made it.
The snapshots of an etcd are read, too.`,
    examples: ['snapshot status backup.db -w table'],
    words: ['file', 'none'],
    load: snapshot,
  },
  {
    path: 'snapshot restore',
    usage: 'FILE --data-dir DIR',
    summary: 'Makes the data directory of one member of a new cluster out of a backup',
    group: 'files',
    flags: RESTORE,
    about: 'Every member of the new cluster is restored from the same file.',
    examples: ['snapshot restore backup.db --data-dir /var/lib/conclave'],
    words: ['file', 'none'],
    load: snapshot,
  },
  {
    path: 'hashkv',
    usage: 'FILE',
    summary: 'Prints the hash over all keys and their history in a file',
    group: 'files',
    flags: [...FILE_HASH, ...WRITE_OUT],
    about: `Of a snapshot, or a copy of an etcd's member/snap/db. It prints hash, revision and compacted revision;
endpoint hashkv has the same hash at the same revisions.`,
    examples: ['hashkv backup.db'],
    words: ['file', 'none'],
    load: async () => (await import('../etcdutl/file-verbs.js')).runFileHash,
  },
  {
    path: 'migrate',
    usage: '--from-data-dir DIR --data-dir DIR | --from LIST --to LIST',
    summary: 'Moves an etcd into Conclave, out of its files or while it runs',
    group: 'files',
    flags: [...MIGRATE_FILES, ...MIGRATE_LIVE, ...MIGRATE_STORAGE.slice(1)],
    about: `--from-data-dir makes the data directory of one member of a new cluster out of that of an etcd,
which must not run and is not changed.

--from and --to copy a running etcd or Conclave into a running, empty Conclave, with its revisions,
and follow it until the switch. An etcd as --to has to be started on a snapshot of --from.
Flags of a connection are for both sides; --to-cacert and the like are for one.

With --target-version it is the migrate of etcdutl: the --data-dir of an etcd becomes that of
another release of etcd.`,
    examples: [
      'migrate --from-data-dir /var/lib/etcd --data-dir /var/lib/conclave',
      'migrate --from 10.0.0.1:2379 --to 10.0.0.2:2379',
    ],
    words: [['switch', 'abort'], 'none'],
    load: migrate,
  },
  {
    path: 'migrate switch',
    usage: '--from LIST --to LIST',
    summary: 'Ends a migration: compares both sides and opens the new one',
    group: 'files',
    flags: MIGRATE_LIVE,
    about: `With the flags of migrate. It waits until nobody writes to --from, compares both and lets clients write
to --to.`,
    examples: ['migrate switch --from 10.0.0.1:2379 --to 10.0.0.2:2379 --stop-writes'],
    load: migrate,
  },
  {
    path: 'migrate abort',
    usage: '--to LIST',
    summary: 'Abandons a live migration and empties its target',
    group: 'files',
    flags: MIGRATE_LIVE.filter(({ name }) => name === 'to'),
    about: `Deletes the keys, leases, users and roles that the migration has copied to --to, which then accepts
writes again. It takes the connection flags of migrate, does not contact the source, and changes
nothing if no migration is in progress.`,
    examples: ['migrate abort --to 10.0.0.2:2379'],
    load: migrate,
  },
  {
    path: 'log dump',
    usage: '--data-dir DIR [--from N] [--to N] [--decode] [--all]',
    summary: "Prints the entries of a member's Raft log",
    group: 'files',
    flags: LOG_DUMP,
    about: `One line an entry: index term kind base64, where kind is norm (the bytes are an InternalRaftRequest) or
conf. It changes nothing and needs no lock, so the member may run.`,
    examples: ['log dump --data-dir /var/lib/conclave --decode'],
    load: dump,
  },
  {
    path: 'certs init',
    usage: 'DIR --hosts LIST [--users LIST]',
    summary: 'Makes an authority, and certificates for members, gateways and users',
    group: 'files',
    flags: CERTS,
    about: 'It prints the flags that use them.',
    examples: ['certs init certs --hosts a.example.org,10.0.0.1 --users root,alice'],
    words: ['dir', 'none'],
    load: certs,
  },
  {
    path: 'certs renew',
    usage: 'DIR [--hosts LIST] [--users LIST]',
    summary: 'Makes new certificates of the same authority',
    group: 'files',
    flags: CERTS,
    about:
      'Also for further hosts and users; members and gateways take new files without a restart.',
    words: ['dir', 'none'],
    load: certs,
  },
  {
    path: 'certs revoke',
    usage: 'DIR USER...',
    summary: 'Puts certificates of users into a list of those that count no more',
    group: 'files',
    flags: CERTS.filter(({ name }) => name === 'days'),
    about: 'The file of a certificate may stand for USER.',
    words: ['dir', 'file'],
    load: certs,
  },
];
