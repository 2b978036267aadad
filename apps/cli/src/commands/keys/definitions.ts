/** The flags and help of `get`, `put`, `del`, `txn` and `watch`. */
import { clusterCommands } from '../../shared/command.js';
import { flagsOf, PREFIX, SHOW_SECRETS } from '../../shared/flags/flag-table.js';

const GLOB = 'treat KEY as a glob pattern';

export const GET = flagsOf([
  PREFIX,
  ['from-key', '', '', 'select all keys greater than or equal to KEY'],
  ['glob', '', '', GLOB],
  ['rev', 'N', '0', 'revision to read; 0 means the latest'],
  ['limit', 'N', '0', 'maximum number of keys; 0 means no limit'],
  ['order', 'ORDER', '', 'sort order: ASCEND or DESCEND'],
  ['sort-by', 'FIELD', 'KEY', 'sort by CREATE, KEY, MODIFY, VALUE or VERSION'],
  ['keys-only', '', '', 'print only the keys'],
  ['count-only', '', '', 'print only the number of keys; requires --write-out fields'],
  ['print-value-only', '', '', 'print only the values; requires --write-out simple'],
  ['min-mod-rev', 'N', '0', 'minimum modification revision'],
  ['max-mod-rev', 'N', '0', 'maximum modification revision; 0 means no limit'],
  ['min-create-rev', 'N', '0', 'minimum creation revision'],
  ['max-create-rev', 'N', '0', 'maximum creation revision; 0 means no limit'],
  ['stream', '', '', 'stream the response to save server memory (Conclave, or etcd 3.7 and later)'],
  ['consistency', 'l|s', 'l', 'linearizable (l) or serializable (s) read'],
]);

/** The flags of the `get` subcommand. A `get` in a transaction has only `GET`. */
export const GET_COMMAND = [
  ...GET,
  ...flagsOf([['decode', '', '', 'print Kubernetes objects as YAML; requires --write-out simple']]),
  ...SHOW_SECRETS,
];

export const PUT = flagsOf([
  ['lease', 'ID', '0', 'lease ID, in hexadecimal, to attach the key to'],
  ['prev-kv', '', '', 'also print the previous key-value pair'],
  ['ignore-value', '', '', 'keep the current value of the key'],
  ['ignore-lease', '', '', 'keep the current lease of the key'],
]);

export const DEL = flagsOf([
  PREFIX,
  ['from-key', '', '', 'select all keys greater than or equal to KEY'],
  ['range', '', '', 'delete the range [KEY, END) without the warning and delay'],
  ['prev-kv', '', '', 'also print the previous key-value pair'],
]);

export const TXN = flagsOf([
  ['interactive', '', '', 'prompt for each section of the transaction', 'i'],
]);

export const WATCH = flagsOf([
  ['interactive', '', '', 'read watch and progress commands from standard input', 'i'],
  PREFIX,
  ['glob', '', { computed: 'true if KEY contains *' }, GLOB],
  ['rev', 'N', '0', 'revision to start from; 0 means new events only'],
  ['prev-kv', '', '', 'also print the previous key-value pair'],
  ['progress-notify', '', '', 'receive periodic progress notifications when there are no events'],
]);

declare module '../../shared/flags/flag-table.js' {
  interface FlagTables {
    keys: typeof GET | typeof GET_COMMAND | typeof PUT | typeof DEL | typeof TXN | typeof WATCH;
  }
}

const PATTERNS = `In a pattern, * matches any characters except /, ** matches any characters, ? matches one
character except /, and \\ escapes the next character.`;

export const KEYS_COMMANDS = clusterCommands('keys', {
  'get KEY [END]': {
    summary: 'Gets a key or a range of keys',
    flags: GET_COMMAND,
    about: `With END, gets the range [KEY, END). ${PATTERNS}`,
    examples: [
      'get app/config',
      'get --prefix app/',
      "get --glob 'app/*/port' --print-value-only",
      'get --decode /registry/deployments/default/web',
    ],
    words: ['key', 'key', 'none'],
    load: async () => (await import('./get.js')).getCommand,
  },
  'put KEY [VALUE]': {
    summary: 'Sets the value of a key',
    flags: PUT,
    about: `If VALUE is omitted, all of standard input is used as the value, unmodified. If KEY or
VALUE begins with a dash, put -- before it.`,
    examples: ['put app/port 8080', 'put app/logo < logo.png', 'put -- app/offset -1'],
    words: ['key', 'none'],
    load: async () => (await import('./put.js')).putCommand,
  },
  'del KEY [END]': {
    summary: 'Deletes a key or the range of keys [KEY, END)',
    flags: DEL,
    examples: ['del app/port', 'del --prefix app/'],
    words: ['key', 'key', 'none'],
    load: async () => (await import('./del.js')).delCommand,
  },
  txn: {
    summary: 'Runs a transaction read from standard input',
    flags: TXN,
    about: `The input has three sections, each followed by an empty line: comparisons, requests to
run if all comparisons succeed, and requests to run otherwise. A comparison tests the ver, create,
mod, val or lease of a key with =, !=, < or >. A request is a get, put or del command. Quoted
arguments can contain Go escape sequences. This input creates a key if it does not exist, and reads
it otherwise:

  mod("app/port") = "0"

  put app/port 8080

  get app/port`,
    examples: ['txn < change.txt'],
    load: async () => (await import('./txn.js')).txnCommand,
  },
  'watch KEY [END] [-- COMMAND ARG...]': {
    summary: 'Watches a key, range, prefix or pattern for changes',
    flags: WATCH,
    about: `A KEY that contains * is treated as a pattern. ${PATTERNS}

COMMAND runs for each event, with ETCD_WATCH_KEY, ETCD_WATCH_VALUE, ETCD_WATCH_EVENT_TYPE and
ETCD_WATCH_REVISION in its environment.`,
    examples: ['watch --prefix app/ --rev 100', "watch 'app/*/port'"],
    words: ['key', 'key', 'none'],
    load: async () => (await import('./watch.js')).watchCommand,
  },
});
