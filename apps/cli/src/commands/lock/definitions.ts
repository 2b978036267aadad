/** The flags and help of `lock` and `elect`. */
import { clusterCommands } from '../../shared/command.js';
import { flagsOf } from '../../shared/flags/flag-table.js';

export const LOCK = flagsOf([
  ['ttl', 'TTL', '10', 'seconds, or a duration, after which an unrenewed lock is released'],
]);

export const ELECT = flagsOf([
  ['listen', '', '', 'observe the election instead of campaigning', 'l'],
]);

declare module '../../shared/flags/flag-table.js' {
  interface FlagTables {
    lock: typeof LOCK | typeof ELECT;
  }
}

export const LOCK_COMMANDS = clusterCommands('concurrency', {
  'lock NAME [COMMAND ARG...]': {
    summary: 'Acquires a named lock',
    flags: LOCK,
    about: `Runs COMMAND while holding the lock, with ETCD_LOCK_KEY and ETCD_LOCK_REV in its
environment, then releases the lock and exits with the command's exit code. If COMMAND has flags,
put -- before it. Without COMMAND, prints the lock key and holds the lock until interrupted.`,
    examples: ['lock jobs/nightly ./backup.sh', 'lock jobs/nightly -- rsync -a data/ host:data/'],
    words: ['key', 'none'],
    load: async () => (await import('./lock.js')).lockCommand,
  },
  'elect NAME [PROPOSAL]': {
    summary: 'Campaigns in or observes a leader election',
    flags: ELECT,
    about: 'Once elected, prints the leader key and remains the leader until interrupted.',
    examples: ['elect api/leader host-1', 'elect api/leader --listen'],
    words: ['key', 'none'],
    load: async () => (await import('./elect.js')).electCommand,
  },
});
