/** The rows of the backup, migration, log and certificate subcommands. */
import {
  BACKUP_CHECK,
  BACKUP_EXPIRE,
  BACKUP_LIST,
  BACKUP_REKEY,
  BACKUP_RESTORE,
  BACKUP_VERIFY,
  CERTS,
  CERTS_INSTALL,
  CERTS_ROTATE_CA,
  FILE_HASH,
  LOG_DUMP,
  MIGRATE_FILES,
  MIGRATE_LIVE,
  MIGRATE_STORAGE,
  RESTORE,
  WRITE_OUT,
} from '../../flags/flag-table.js';
import { type Command, loaderFor, localCommands } from '../command.js';

const backupStore = loaderFor(() => import('../../backup/store-commands.js'));
const snapshot = loaderFor(() => import('../../snapshot/snapshot-commands.js'));
const backup = loaderFor(() => import('../../backup/backup-commands.js'));
const certsFiles = loaderFor(() => import('../../certs/certs-install.js'));
const migrate: Command['load'] = async () =>
  (await import('../../migrate/migrate-command.js')).migrateCommand;
const certs: Command['load'] = async () =>
  (await import('../../certs/certs-command.js')).certsCommand;

export const FILE_COMMANDS = localCommands('files', {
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
the command, the files get the owner of DIR, or of its nearest existing parent.`,
    examples: ['snapshot restore backup.db --data-dir /var/lib/conclave'],
    words: ['file', 'none'],
    load: snapshot('snapshotRestore'),
  },
  'backup list --from URL': {
    summary: 'Lists the points that a continuous backup can restore',
    flags: BACKUP_LIST,
    about: `Prints the restorable ranges of each timeline. Exits with code 1 if an object is missing.
URL is the --backup-url of the members. For S3, the standard AWS_* variables provide the
credentials, the region and the endpoint. To save a single backup file instead, use snapshot save.`,
    examples: ['backup list --from s3://backups/prod'],
    load: backup('backupList'),
  },
  'backup check --from URL [--read-only]': {
    summary: 'Checks the permissions, listings and keys of a backup URL',
    flags: BACKUP_CHECK,
    about: `Writes, reads, lists and deletes small objects under checks/, and decrypts the latest point.
Exits with code 1 if a check fails.`,
    examples: ['backup check --from s3://backups/prod --backup-key-file backup.key'],
    load: backupStore('backupCheck'),
  },
  'backup rekey --from URL --backup-key-file FILE': {
    summary: 'Encrypts a continuous backup again with the first key of the file',
    flags: BACKUP_REKEY,
    about: `Replaces each object that uses another key of the file. Once a run replaces no object, the
other keys can be removed. The members must already encrypt with the first key.`,
    examples: ['backup rekey --from s3://backups/prod --backup-key-file backup.key'],
    load: backupStore('backupRekey'),
  },
  'backup verify --from URL [--latest]': {
    summary: 'Verifies a continuous backup by restoring it',
    flags: BACKUP_VERIFY,
    about: `Restores every full backup under $TMPDIR, replays the changes after it, and compares the
results with the hashes that the cluster recorded. Prints the ranges that were restored. Exits with
code 1 if an object is missing or damaged.`,
    examples: ['backup verify --from s3://backups/prod --backup-key-file backup.key'],
    load: backup('backupVerify'),
  },
  'backup restore --from URL [--to-revision N | --to-time TIME] --data-dir DIR': {
    summary: 'Restores a point of a continuous backup',
    flags: BACKUP_RESTORE,
    about: `Creates one member of a new cluster, or with --snapshot an etcd snapshot file. The default
point is the latest. Restore every member to the same point before you start any of them. A restore
that fails or is interrupted leaves nothing behind.`,
    examples: [
      'backup restore --from s3://backups/prod --to-time 10m --data-dir /var/lib/conclave',
      'backup restore --from file:///backups --to-revision 1200 --snapshot point.db',
    ],
    load: backup('backupRestore'),
  },
  'backup expire --from URL --timeline N [--yes]': {
    summary: 'Deletes one timeline of a continuous backup',
    flags: BACKUP_EXPIRE,
    about: `Prints the timeline's restorable ranges, and with --yes deletes its objects. First stop any
cluster that uploads to the timeline, or it creates the timeline again.`,
    examples: ['backup expire --from s3://backups/prod --timeline 2 --yes'],
    load: backup('backupExpire'),
  },
  'hashkv FILE': {
    summary: 'Prints the hash of the key-value history in a snapshot file',
    flags: [...FILE_HASH, ...WRITE_OUT],
    about: `FILE is a snapshot or a copy of etcd's member/snap/db. Prints the hash, the hash
revision and the compact revision. The hash matches the output of endpoint hashkv if both revisions
are the same.`,
    examples: ['hashkv backup.db'],
    words: ['file', 'none'],
    load: async () => (await import('../../etcdutl/etcdutl-commands.js')).runFileHash,
  },
  'migrate --from-data-dir DIR --data-dir DIR | --from LIST --to LIST': {
    summary: 'Migrates an etcd cluster to Conclave, offline or live',
    flags: [...MIGRATE_FILES, ...MIGRATE_LIVE, ...MIGRATE_STORAGE.slice(1)],
    unusedFlags: ['stop-writes', 'skip-v2-keys', 'source-lost'],
    about: `Offline: --from-data-dir converts the data directory of a stopped etcd member into the
data directory of one member of a new Conclave cluster. The source is not modified.

Live: --from and --to copy a running etcd or Conclave cluster into an empty Conclave cluster,
preserving revisions, and then replicate changes until you run migrate switch. If the target is
etcd, it must have been restored from a snapshot of the source. Connection flags such as --cacert
apply to both clusters; add the prefix from- or to-, as in --to-cacert, to set one for a single
cluster.

With --target-version, runs etcdutl migrate: changes the storage version of the etcd data directory
given by --data-dir.`,
    examples: [
      'migrate --from-data-dir /var/lib/etcd --data-dir /var/lib/conclave',
      'migrate --from 10.0.0.1:2379 --to 10.0.0.2:2379',
    ],
    words: [['switch', 'abort'], 'none'],
    load: migrate,
  },
  'migrate switch --from LIST --to LIST': {
    summary: 'Completes a live migration and enables writes on the target',
    flags: MIGRATE_LIVE,
    unusedFlags: ['start-over', 'temp-dir'],
    about: `Waits until writes to the source have stopped, verifies that both clusters have the same
data, and then enables client writes on the target. Between Conclave clusters, it also copies quotas
and v2 keys. It first lists what it does not copy. Accepts the same connection flags as migrate.`,
    examples: ['migrate switch --from 10.0.0.1:2379 --to 10.0.0.2:2379 --stop-writes'],
    load: migrate,
  },
  'migrate abort --to LIST': {
    summary: 'Abandons a live migration and empties its target',
    flags: MIGRATE_LIVE.filter(({ name }) => name === 'to'),
    about: `Deletes the keys, leases, users and roles that the migration has copied to --to, which
then accepts writes again. It takes the connection flags of migrate, does not contact the source,
and changes nothing if no migration is in progress.`,
    examples: ['migrate abort --to 10.0.0.2:2379'],
    load: migrate,
  },
  'migrate kubeadm IMAGE': {
    summary: "Moves kubeadm's etcd pod from etcd to Conclave, or back",
    about: `Run it as root on the control plane node of the only member. It copies the data to a pod
with IMAGE, pauses the API server, compares the hashes, and restarts the etcd pod with IMAGE and the
API server. It keeps the previous data, and records IMAGE in the ConfigMap kubeadm-config.`,
    examples: ['migrate kubeadm registry.example.org/conclave/etcd:0.3.0'],
    load: async () => (await import('../../migrate/kubeadm/migrate-kubeadm.js')).migrateKubeadm,
  },
  'log dump --data-dir DIR [--from N] [--to N] [--decode] [--all]': {
    summary: "Prints the entries of a member's Raft log",
    flags: LOG_DUMP,
    about: `Prints one line per entry: index, term, type and base64 data. The type is norm (an
InternalRaftRequest) or conf (a membership change). The command is read-only and takes no lock, so
the member can be running.`,
    examples: ['log dump --data-dir /var/lib/conclave --decode'],
    load: async () => (await import('../../log-dump/log-dump-command.js')).logDumpCommand,
  },
  'certs init DIR --hosts LIST [--users LIST]': {
    summary: 'Creates a CA and certificates for members, gateways and users',
    flags: CERTS,
    about:
      'Prints the flags that configure each program to use the files. The CA is valid for 10 years.',
    examples: ['certs init certs --hosts a.example.org,10.0.0.1 --users root,alice'],
    words: ['dir', 'none'],
    load: certs,
  },
  'certs install DIR NAME...': {
    summary: 'Installs certificates on this host, for systemd and for conclavectl',
    flags: CERTS_INSTALL,
    about: `NAME is member, gateway, discovery or user-USER. Copies its certificate and key, ca.crt and any
revocation list from DIR, and writes the TLS settings to NAME.env. The systemd units read that file
from /etc/conclave, and a shell can source a user's. Run it again to install renewed certificates.
It changes nothing if DIR/ca.crt or the installed ca.crt does not verify a certificate, or if an
unexpired CA or a revocation would be lost.`,
    examples: ['certs install pki member user-root'],
    words: ['dir', ['member', 'gateway', 'discovery', 'user-root']],
    load: certsFiles('certsInstall'),
  },
  'certs export DIR USER': {
    summary: "Exports a user's certificate for a browser",
    about: `Writes DIR/user-USER.p12 in the PKCS #12 format, and prints its random password. A browser needs
it to open the console of a member or gateway that requires client certificates.`,
    examples: ['certs export pki root'],
    words: ['dir', 'none'],
    load: certsFiles('certsExport'),
  },
  'certs renew DIR [--hosts LIST] [--users LIST]': {
    summary: 'Reissues all certificates with the existing CA',
    flags: CERTS,
    about:
      '--hosts replaces the list of hosts, and --users adds users. Members and gateways load the new files without a restart.',
    words: ['dir', 'none'],
    load: certs,
  },
  'certs rotate-ca DIR --stage STAGE': {
    summary: 'Replaces the CA without downtime, in three stages',
    flags: CERTS_ROTATE_CA,
    about: `Run the stages in this order, and deploy DIR to every server and client after each:
  trust   creates a new CA and adds it to ca.crt
  issue   reissues all certificates with the new CA, and keeps the previous keys in DIR/old-ca
  retire  removes the old CA from ca.crt
A stage can be repeated, also after an interruption. A stage that is out of order changes nothing.`,
    examples: ['certs rotate-ca pki --stage trust'],
    words: ['dir', 'none'],
    load: async () => (await import('../../certs/ca-rotation.js')).certsRotateCa,
  },
  'certs revoke DIR USER...': {
    summary: 'Revokes the client certificates of users',
    flags: CERTS.filter(({ name }) => name === 'days'),
    about:
      'Adds each certificate to DIR/revoked.crl. USER can also be the path of a certificate file.',
    words: ['dir', 'file'],
    load: certs,
  },
});
