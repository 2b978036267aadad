/** The rows of `lock` and `elect` in the command table. */
import { clusterCommands, localCommands } from '../../shared/command.js';
import { ELECT, GUARD_COMMAND, LOCK } from './flags.js';

export const LOCK_COMMANDS = clusterCommands('concurrency', {
  'lock NAME [COMMAND ARG...]': {
    summary: 'Acquires a named lock',
    flags: LOCK,
    about: `Runs COMMAND while holding the lock, then releases the lock and exits with the command's exit
code. COMMAND receives ETCD_LOCK_KEY and the fencing token ETCD_LOCK_REV in its environment. If it
has flags, put -- before it. If the lock is lost or a signal arrives, stops all processes of COMMAND
and fails. Without COMMAND, prints the lock key and holds the lock until interrupted.`,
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

export const GUARD_COMMANDS = localCommands('concurrency', {
  [GUARD_COMMAND]: {
    summary: 'Ends the command of a lock if its parent process is killed or stopped',
    hidden: true,
    load: async () => (await import('./guard.js')).runGuard,
  },
});
