/** Beyond etcdctl: the rows of what looks into a cluster, and of keys as files and in an editor. */
import { DIFF, DOCTOR, EXPORT, IMPORT, TOP } from '../flag-table.js';
import type { Command, Run } from './command.js';

type Name = Exclude<keyof typeof import('./insight-run.js'), 'default'>;

const load =
  (name: Name): (() => Promise<Run>) =>
  async () =>
    (await import('./insight-run.js'))[name];

export const INSIGHT_COMMANDS: readonly Command[] = [
  {
    path: 'doctor',
    usage: '',
    summary: 'Asks a cluster what is wrong with it, and says what to do',
    group: 'insight',
    flags: DOCTOR,
    connects: true,
    about: `Looks at every member, by --endpoints and by the cluster's own list, and changes nothing. Each
finding has what it is, why it matters and what helps.

Exit codes are those of checks for Nagios: 0 nothing to do, 1 warnings, 2 trouble, 3 it could not
look.`,
    examples: ['doctor --endpoints 10.0.0.1:2379', 'doctor -w json'],
    words: ['none'],
    load: load('runDoctorCall'),
  },
  {
    path: 'top',
    usage: '[--interval D]',
    summary: 'Shows the busiest prefixes, clients and watches, live',
    group: 'insight',
    flags: TOP,
    connects: true,
    about: `Press q to quit. If standard output is not a terminal, one sample is printed. With authentication
enabled, prefixes, clients and watches require the root role.`,
    examples: ['top', 'top -w json'],
    words: ['none'],
    load: load('runTopCall'),
  },
  {
    path: 'diff',
    usage: '--rev A [--rev B] [KEY [--prefix]]',
    summary: 'Tells which keys were added, changed and deleted between two revisions',
    group: 'insight',
    flags: DIFF,
    connects: true,
    about: 'Without a KEY it compares all keys, without a second --rev with the newest revision.',
    examples: ['diff --rev 120 --rev 135 app/ --prefix', 'diff --rev 120 --keys-only'],
    words: ['key', 'none'],
    load: load('runDiffCall'),
  },
  {
    path: 'history',
    usage: 'KEY',
    summary: 'Shows every kept revision of a key, and what changed in each',
    group: 'insight',
    connects: true,
    about: `Lists changes oldest first, including deletions, back to the last compaction. Each change shows its
time, user and client address if a member still has them in its audit log. etcd does not record these.`,
    examples: ['history app/config'],
    words: ['key', 'none'],
    load: load('runHistoryCall'),
  },
  {
    path: 'edit',
    usage: 'KEY',
    summary: 'Opens a value in your editor, and stores it if nobody else has changed it',
    group: 'keys',
    connects: true,
    about: `The editor is $VISUAL or $EDITOR. If somebody else was quicker, you see what they changed and may edit
again. What you typed is kept in a file if it cannot be stored. A value that is no text is edited as
hexadecimal digits, with --hex.`,
    examples: ['edit app/config'],
    words: ['key', 'none'],
    load: load('runEditCall'),
  },
  {
    path: 'export',
    usage: '[KEY [--prefix]]',
    summary: 'Writes keys and values as lines of JSON',
    group: 'files',
    flags: EXPORT,
    connects: true,
    about: 'All are of one revision. Without a KEY all keys are written.',
    examples: ['export app/ --prefix > app.jsonl'],
    words: ['key', 'none'],
    load: load('runExportCall'),
  },
  {
    path: 'import',
    usage: 'FILE|-',
    summary: 'Stores the keys of a file that export has written',
    group: 'files',
    flags: IMPORT,
    connects: true,
    about: `Only what is not there yet is written, so it may be done again, also after it broke off. Keys get no
lease.`,
    examples: [
      'import app.jsonl --dry-run',
      'import app.jsonl --prefix app/ --dest-prefix copy/',
      'import app.jsonl --delete-others',
    ],
    words: ['file', 'none'],
    load: load('runImportCall'),
  },
];
