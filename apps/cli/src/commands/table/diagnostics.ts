/** The rows of the diagnostic and data subcommands, which etcdctl does not have. */
import {
  DIFF,
  DOCTOR,
  EXPORT,
  IMPORT,
  ROLLBACK,
  SHOW_SECRETS,
  TOP,
} from '../../flags/flag-table.js';
import { clusterCommands } from '../command.js';

export const DIAGNOSTIC_COMMANDS = clusterCommands('insight', {
  doctor: {
    summary: 'Diagnoses cluster problems and recommends fixes',
    flags: DOCTOR,
    about: `Checks the given endpoints and every member in the member list, without changing any
data. Each finding describes the problem, its impact and the recommended action.

If the cluster has no quorum or its history has forked, compares the running members, each
--data-dir and the continuous backup at --from. It shows the newest copy, what each choice would
lose, and the commands to run.

It finishes within 15 seconds, plus the time that --hash and --data-dir take. A --command-timeout
above 5s extends that limit in proportion.

Exit codes follow the Nagios convention: 0 healthy, 1 warning, 2 critical, 3 the check could not
run.`,
    examples: [
      'doctor --endpoints 10.0.0.1:2379',
      'doctor -w json',
      'doctor --data-dir /var/lib/conclave --from s3://backups/production',
    ],
    load: async () => (await import('../../doctor/doctor.js')).doctorCommand,
  },
  'top [--interval DURATION]': {
    summary: 'Shows the busiest prefixes, clients and watches in real time',
    flags: TOP,
    about: `Press q to quit. If standard output is not a terminal, one sample is printed. With
authentication enabled, prefixes, clients and watches require the root role.`,
    examples: ['top', 'top -w json'],
    load: async () => (await import('../../top/top.js')).topCommand,
  },
  'diff --rev A [--rev B] [KEY [--prefix]]': {
    summary: 'Shows the keys that were added, changed or deleted between two revisions',
    flags: DIFF,
    about:
      'If KEY is omitted, compares all keys. If B is omitted, compares A with the latest revision.',
    examples: ['diff --rev 120 --rev 135 app/ --prefix', 'diff --rev 120 --keys-only'],
    words: ['key', 'none'],
    load: async () => (await import('../../data/diff.js')).diffCommand,
  },
  'history KEY': {
    summary: 'Shows the changes to a key, with their author and time',
    flags: SHOW_SECRETS,
    about: `Lists changes oldest first, including deletions, back to the last compaction. Each
change shows its time, user and client address if a member still has them in its audit log. etcd
does not record these.`,
    examples: ['history app/config'],
    words: ['key', 'none'],
    load: async () => (await import('../../data/history.js')).historyCommand,
  },
  'rollback PREFIX --to-revision N | --to-time TIME [--from URL]': {
    summary: 'Returns the keys with a prefix to an earlier state',
    group: 'files',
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
    load: async () => (await import('../../rollback/rollback.js')).rollbackCommand,
  },
  'edit KEY': {
    summary: 'Edits the value of a key in your editor',
    group: 'keys',
    about: `Opens the value in $VISUAL, $EDITOR or vi, and saves it only if the key has not changed
in the meantime. On a conflict, shows the other change and lets you edit again or overwrite it.
Unsaved edits are kept in a temporary file. Use --hex to edit a binary value.`,
    examples: ['edit app/config'],
    words: ['key', 'none'],
    load: async () => (await import('../../data/edit.js')).editCommand,
  },
  'export [KEY [--prefix]]': {
    summary: 'Exports keys and values as JSON Lines',
    group: 'files',
    flags: EXPORT,
    about:
      'Writes the keys to standard output, as of a single revision. If KEY is omitted, exports all keys.',
    examples: ['export app/ --prefix > app.jsonl'],
    words: ['key', 'none'],
    load: async () => (await import('../../data/export.js')).exportCommand,
  },
  'import FILE|-': {
    summary: 'Imports keys from a Conclave, etcdctl or Consul export',
    group: 'files',
    flags: IMPORT,
    about: `Reads the output of conclavectl export, etcdctl get -w json or consul kv export, in
UTF-8 or UTF-16. Use - to read standard input. Keys that already have the same value are skipped, so
you can run the command again to resume an interrupted import. Leases are not imported.`,
    examples: [
      'import app.jsonl --dry-run',
      'import app.jsonl --prefix app/ --dest-prefix copy/',
      'import app.jsonl --delete-others',
    ],
    words: ['file', 'none'],
    load: async () => (await import('../../data/import.js')).importCommand,
  },
});
