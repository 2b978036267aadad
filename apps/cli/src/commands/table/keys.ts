/** The rows of the key-value, lease, lock and election subcommands. */
import {
  type CliFlag,
  DEL,
  ELECT,
  GET_COMMAND,
  LEASE_KEEP_ALIVE,
  LEASE_TTL,
  LOCK,
  PUT,
  TXN,
  WATCH,
} from '../../flags/flag-table.js';
import { type Command, loaderFor } from '../command.js';

const leases = loaderFor(() => import('../../lease/lease-commands.js'));

const PATTERNS = `In a pattern, * matches any characters except /, ** matches any characters, ? matches one
character except /, and \\ escapes the next character.`;

export const KEY_COMMANDS: readonly Command[] = [
  {
    path: 'get',
    usage: 'KEY [END]',
    summary: 'Gets a key or a range of keys',
    group: 'keys',
    flags: GET_COMMAND,
    connects: true,
    about: `With END, gets the range [KEY, END). ${PATTERNS}`,
    examples: [
      'get app/config',
      'get --prefix app/',
      "get --glob 'app/*/port' --print-value-only",
      'get --decode /registry/deployments/default/web',
    ],
    words: ['key', 'key'],
    load: async () => (await import('../../keys/get.js')).getCommand,
  },
  {
    path: 'put',
    usage: 'KEY [VALUE]',
    summary: 'Sets the value of a key',
    group: 'keys',
    flags: PUT,
    connects: true,
    about: `If VALUE is omitted, all of standard input is used as the value, unmodified. If KEY or
VALUE begins with a dash, put -- before it.`,
    examples: ['put app/port 8080', 'put app/logo < logo.png', 'put -- app/offset -1'],
    words: ['key', 'none'],
    load: async () => (await import('../../keys/put.js')).putCommand,
  },
  {
    path: 'del',
    usage: 'KEY [END]',
    summary: 'Deletes a key or the range of keys [KEY, END)',
    group: 'keys',
    flags: DEL,
    connects: true,
    examples: ['del app/port', 'del --prefix app/'],
    words: ['key', 'key'],
    load: async () => (await import('../../keys/del.js')).delCommand,
  },
  {
    path: 'txn',
    usage: '',
    summary: 'Runs a transaction read from standard input',
    group: 'keys',
    flags: TXN,
    connects: true,
    about: `The input has three sections, each followed by an empty line: comparisons, requests to
run if all comparisons succeed, and requests to run otherwise. A comparison tests the ver, create,
mod, val or lease of a key with =, !=, < or >. A request is a get, put or del command. Quoted
arguments can contain Go escape sequences. This input creates a key if it does not exist, and reads
it otherwise:

  mod("app/port") = "0"

  put app/port 8080

  get app/port`,
    examples: ['txn < change.txt'],
    words: ['none'],
    load: async () => (await import('../../keys/txn.js')).txnCommand,
  },
  {
    path: 'watch',
    usage: 'KEY [END] [-- COMMAND ARG...]',
    summary: 'Watches a key, range, prefix or pattern for changes',
    group: 'keys',
    flags: WATCH,
    connects: true,
    about: `A KEY that contains * is treated as a pattern. ${PATTERNS}

COMMAND runs for each event, with ETCD_WATCH_KEY, ETCD_WATCH_VALUE, ETCD_WATCH_EVENT_TYPE and
ETCD_WATCH_REVISION in its environment.`,
    examples: ['watch --prefix app/ --rev 100', "watch 'app/*/port'"],
    words: ['key', 'key'],
    load: async () => (await import('../../keys/watch.js')).watchCommand,
  },
  lease('grant', leases('grantCommand'), 'TTL', 'Creates a lease with a TTL in seconds'),
  lease('revoke', leases('revokeCommand'), 'ID', 'Revokes a lease and deletes its keys'),
  lease(
    'timetolive',
    leases('timeToLiveCommand'),
    'ID',
    'Shows the remaining TTL of a lease',
    LEASE_TTL,
  ),
  lease('list', leases('listCommand'), '', 'Lists all active leases'),
  lease(
    'keep-alive',
    leases('keepAliveCommand'),
    'ID',
    'Renews a lease until interrupted',
    LEASE_KEEP_ALIVE,
  ),
  {
    path: 'lock',
    usage: 'NAME [COMMAND ARG...]',
    summary: 'Acquires a named lock',
    group: 'concurrency',
    flags: LOCK,
    connects: true,
    about: `Runs COMMAND while holding the lock, with ETCD_LOCK_KEY and ETCD_LOCK_REV in its
environment, then releases the lock and exits with the command's exit code. If COMMAND has flags,
put -- before it. Without COMMAND, prints the lock key and holds the lock until interrupted.`,
    examples: ['lock jobs/nightly ./backup.sh', 'lock jobs/nightly -- rsync -a data/ host:data/'],
    words: ['key', 'none'],
    load: async () => (await import('../../lock/lock.js')).lockCommand,
  },
  {
    path: 'elect',
    usage: 'NAME [PROPOSAL]',
    summary: 'Campaigns in or observes a leader election',
    group: 'concurrency',
    flags: ELECT,
    connects: true,
    about: 'Once elected, prints the leader key and remains the leader until interrupted.',
    examples: ['elect api/leader host-1', 'elect api/leader --listen'],
    words: ['key', 'none'],
    load: async () => (await import('../../lock/elect.js')).electCommand,
  },
];

function lease(
  name: string,
  load: Command['load'],
  usage: string,
  summary: string,
  flags: readonly CliFlag[] = [],
): Command {
  const path = `lease ${name}`;
  return { path, usage, summary, group: 'keys', flags, connects: true, words: ['none'], load };
}
