/** The rows of `lock` and `elect` in the command table. */
import { clusterCommands } from '../../shared/command.js';
import { ELECT, LOCK } from './flags.js';

export const LOCK_COMMANDS = clusterCommands('concurrency', {
  'lock NAME [COMMAND ARG...]': {
    summary: 'Acquires a named lock',
    flags: LOCK,
    about: `Runs COMMAND while holding the lock, then releases the lock and exits with the command's exit
code. COMMAND receives ETCD_LOCK_KEY, ETCD_LOCK_REV and the fencing token CONCLAVE_LOCK_TOKEN in its
environment. If it has flags, put -- before it. Without COMMAND, prints the lock key and holds the
lock until interrupted.`,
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
