/** The rows of the key-value, lease, lock and election subcommands. */
import {
  DEL,
  ELECT,
  GET_COMMAND,
  LEASE_KEEP_ALIVE,
  LEASE_TTL,
  LOCK,
  PUT,
  REGISTER,
  TXN,
  WATCH,
} from '../../flags/flag-table.js';
import { clusterCommands, loaderFor } from '../command.js';

const leases = loaderFor(() => import('../../lease/lease-commands.js'));

const PATTERNS = `In a pattern, * matches any characters except /, ** matches any characters, ? matches one
character except /, and \\ escapes the next character.`;

export const KEY_COMMANDS = clusterCommands('keys', {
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
    load: async () => (await import('../../keys/get.js')).getCommand,
  },
  'put KEY [VALUE]': {
    summary: 'Sets the value of a key',
    flags: PUT,
    about: `If VALUE is omitted, all of standard input is used as the value, unmodified. If KEY or
VALUE begins with a dash, put -- before it.`,
    examples: ['put app/port 8080', 'put app/logo < logo.png', 'put -- app/offset -1'],
    words: ['key', 'none'],
    load: async () => (await import('../../keys/put.js')).putCommand,
  },
  'del KEY [END]': {
    summary: 'Deletes a key or the range of keys [KEY, END)',
    flags: DEL,
    examples: ['del app/port', 'del --prefix app/'],
    words: ['key', 'key', 'none'],
    load: async () => (await import('../../keys/del.js')).delCommand,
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
    load: async () => (await import('../../keys/txn.js')).txnCommand,
  },
  'watch KEY [END] [-- COMMAND ARG...]': {
    summary: 'Watches a key, range, prefix or pattern for changes',
    flags: WATCH,
    about: `A KEY that contains * is treated as a pattern. ${PATTERNS}

COMMAND runs for each event, with ETCD_WATCH_KEY, ETCD_WATCH_VALUE, ETCD_WATCH_EVENT_TYPE and
ETCD_WATCH_REVISION in its environment.`,
    examples: ['watch --prefix app/ --rev 100', "watch 'app/*/port'"],
    words: ['key', 'key', 'none'],
    load: async () => (await import('../../keys/watch.js')).watchCommand,
  },
  'lease grant TTL': {
    summary: 'Creates a lease',
    about: 'TTL is a number of seconds, or a duration such as 90s or 10m.',
    load: leases('grantCommand'),
  },
  'lease revoke ID': {
    summary: 'Revokes a lease and deletes its keys',
    load: leases('revokeCommand'),
  },
  'lease timetolive ID': {
    summary: 'Shows the remaining TTL of a lease',
    flags: LEASE_TTL,
    load: leases('timeToLiveCommand'),
  },
  'lease list': { summary: 'Lists all active leases', load: leases('listCommand') },
  'lease keep-alive ID': {
    summary: 'Renews a lease until interrupted',
    flags: LEASE_KEEP_ALIVE,
    load: leases('keepAliveCommand'),
  },
  'lock NAME [COMMAND ARG...]': {
    summary: 'Acquires a named lock',
    group: 'concurrency',
    flags: LOCK,
    about: `Runs COMMAND while holding the lock, with ETCD_LOCK_KEY and ETCD_LOCK_REV in its
environment, then releases the lock and exits with the command's exit code. If COMMAND has flags,
put -- before it. Without COMMAND, prints the lock key and holds the lock until interrupted.`,
    examples: ['lock jobs/nightly ./backup.sh', 'lock jobs/nightly -- rsync -a data/ host:data/'],
    words: ['key', 'none'],
    load: async () => (await import('../../lock/lock.js')).lockCommand,
  },
  'register KEY VALUE [-- COMMAND ARG...]': {
    summary: 'Keeps a key while a service is healthy',
    group: 'concurrency',
    flags: REGISTER,
    about: `Writes KEY on a lease while the health checks pass. Deletes it when a check fails, and
writes it again when they pass. Runs until interrupted, and then deletes the key.

With COMMAND, also deletes the key when the command exits, and exits with its exit code. SIGINT,
SIGTERM and SIGHUP delete the key, and are then forwarded to the command.`,
    examples: [
      'register web/1 10.0.0.7:80 --http http://10.0.0.7/health',
      'register db/1 10.0.0.7:6379 --tcp 10.0.0.7:6379 -- redis-server',
    ],
    words: ['key', 'none'],
    load: async () => (await import('../../register/register.js')).registerCommand,
  },
  'elect NAME [PROPOSAL]': {
    summary: 'Campaigns in or observes a leader election',
    group: 'concurrency',
    flags: ELECT,
    about: 'Once elected, prints the leader key and remains the leader until interrupted.',
    examples: ['elect api/leader host-1', 'elect api/leader --listen'],
    words: ['key', 'none'],
    load: async () => (await import('../../lock/elect.js')).electCommand,
  },
});
