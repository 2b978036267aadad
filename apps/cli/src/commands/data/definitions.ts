/** The rows of `ls`, `diff`, `history`, `edit`, `export` and `import` in the command table. */
import { clusterCommands } from '../../shared/command.js';
import { SHOW_SECRETS } from '../../shared/flags/flag-table.js';
import { DIFF, EXPORT, IMPORT, LS } from './flags.js';

export const DATA_COMMANDS = clusterCommands('insight', {
  'ls [PREFIX]': {
    summary: 'Lists the keys and folders on one level of a prefix',
    group: 'keys',
    flags: LS,
    about: `Keys that have the delimiter after PREFIX are grouped into folders, whose names end with
it. To list the contents of a folder, include its delimiter in PREFIX.`,
    examples: ['ls', 'ls app/', 'ls user: --delimiter :'],
    words: ['key', 'none'],
    load: async () => (await import('./ls.js')).lsCommand,
  },
  'diff --rev A [--rev B] [KEY [--prefix]]': {
    summary: 'Shows the keys that were added, changed or deleted between two revisions',
    flags: DIFF,
    about:
      'If KEY is omitted, compares all keys. If B is omitted, compares A with the latest revision.',
    examples: ['diff --rev 120 --rev 135 app/ --prefix', 'diff --rev 120 --keys-only'],
    words: ['key', 'none'],
    load: async () => (await import('./diff.js')).diffCommand,
  },
  'history KEY': {
    summary: 'Shows the changes to a key, with their author and time',
    flags: SHOW_SECRETS,
    about: `Lists changes oldest first, including deletions, back to the last compaction. Each
change shows its time, user and client address if a member still has the revision metadata. etcd
does not record these.`,
    examples: ['history app/config'],
    words: ['key', 'none'],
    load: async () => (await import('./history.js')).historyCommand,
  },
  'edit KEY': {
    summary: 'Edits the value of a key in your editor',
    group: 'keys',
    about: `Opens the value in $VISUAL, $EDITOR or vi, and saves it only if the key has not changed
in the meantime. Otherwise, it shows the other change, which you can merge or overwrite.
Unsaved edits are kept in a temporary file. Use --hex to edit a binary value.`,
    examples: ['edit app/config'],
    words: ['key', 'none'],
    load: async () => (await import('./edit.js')).editCommand,
  },
  'export [KEY [--prefix]]': {
    summary: 'Exports keys and values as JSON Lines',
    group: 'files',
    flags: EXPORT,
    about: `Writes the keys to standard output, as of a single revision. If KEY is omitted, exports all
keys. With -w yaml, writes a file for apply, which also has the users, roles and quotas.`,
    examples: ['export app/ --prefix > app.jsonl'],
    words: ['key', 'none'],
    load: async () => (await import('./export.js')).exportCommand,
  },
  'import FILE|-': {
    summary: 'Imports keys from a Conclave, etcdctl or Consul export',
    group: 'files',
    flags: IMPORT,
    about: `Reads the output of conclavectl export, etcdctl get -w json or consul kv export, in
UTF-8, or in UTF-16 with a byte order mark. Use - to read standard input. The whole input is
validated first. Keys that already have the same value are skipped, so you can run the command again
to resume an interrupted import. A key with a lease, in the file or in the cluster, is never
created, overwritten or deleted.`,
    examples: [
      'import app.jsonl --dry-run',
      'import app.jsonl --prefix app/ --dest-prefix copy/',
      'import app.jsonl --delete-others',
    ],
    words: ['file', 'none'],
    load: async () => (await import('./import.js')).importCommand,
  },
});
