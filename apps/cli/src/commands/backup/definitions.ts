/** The rows of `backup` in the command table. */
import { loaderFor, localCommands } from '../../shared/command.js';
import {
  BACKUP_CHECK,
  BACKUP_EXPIRE,
  BACKUP_INIT,
  BACKUP_LIST,
  BACKUP_REKEY,
  BACKUP_RESTORE,
  BACKUP_VERIFY,
} from './flags.js';

const backup = loaderFor(() => import('./backup-commands.js'));

const backupStore = loaderFor(() => import('./store-commands.js'));

export const BACKUP_COMMANDS = localCommands('files', {
  'backup list --from URL': {
    summary: 'Lists the points that a continuous backup can restore',
    flags: BACKUP_LIST,
    about: `Prints the restorable ranges of each timeline. Exits with code 1 if an object is missing.
URL is the --backup-url of the members. For S3, the standard AWS_* variables provide the
credentials, the region and the endpoint. To save a single backup file instead, use snapshot save.`,
    examples: ['backup list --from s3://backups/prod'],
    load: backup('backupList'),
  },
  'backup init --from URL': {
    summary: 'Marks a backup URL as new, for the first start of a cluster',
    flags: BACKUP_INIT,
    about: `Members whose --restore-from equals their --backup-url create an empty cluster only if the URL
has this mark. They remove it when they do, and it expires after an hour. The command refuses a URL
that has a backup. Run it once, by hand: in a start script, it would let a missing volume start an
empty cluster.`,
    examples: ['backup init --from s3://backups/prod'],
    load: backupStore('backupInit'),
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
});
