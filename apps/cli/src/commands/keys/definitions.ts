/** The rows of `get`, `put`, `del`, `txn` and `watch` in the command table. */
import { clusterCommands } from '../../shared/command.js';
import { DEL_COMMAND, GET_COMMAND, PUT, TXN, WATCH } from './flags.js';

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
    summary: 'Deletes a key, a prefix or a range of keys',
    flags: DEL_COMMAND,
    about: `END requires --range, and KEY must not be empty. Keys with a lease are deleted too.

If a member has too little memory to delete a range at once, add --batch-and-compact. That delete
is not atomic, and you can repeat it after a failure.`,
    examples: ['del app/port', 'del --prefix app/', 'del --range app/a app/m'],
    words: ['key', 'key', 'none'],
    load: async () => (await import('./del.js')).delCommand,
  },
  txn: {
    summary: 'Runs a transaction read from standard input',
    flags: TXN,
    about: `The input has three sections, each followed by an empty line: comparisons, requests to
run if all comparisons succeed, and requests to run otherwise. A comparison tests the ver, create,
mod, val or lease of a key with =, !=, < or >. A request is a get, put or del command. Each line has
one comparison or request, and nothing else. Quoted arguments can contain Go escape sequences. This
input creates a key if it does not exist, and reads it otherwise:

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
