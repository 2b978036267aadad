/** The rows of `register` in the command table. */
import { clusterCommands } from '../../shared/command.js';
import { REGISTER } from './flags.js';

export const REGISTER_COMMANDS = clusterCommands('concurrency', {
  'register KEY VALUE [-- COMMAND ARG...]': {
    summary: 'Keeps a key while a service is healthy',
    flags: REGISTER,
    about: `Writes KEY on a lease while the health checks pass. Deletes it when a check fails, and
writes it again when they pass. Runs until interrupted, and then deletes the key.

With COMMAND, also deletes the key when the command exits, and exits with its exit code. SIGINT and
SIGTERM delete the key, and are then forwarded to the command. Other signals, such as SIGHUP, are
only forwarded.`,
    examples: [
      'register web/1 10.0.0.7:80 --http http://10.0.0.7/health',
      'register db/1 10.0.0.7:6379 --tcp 10.0.0.7:6379 -- redis-server',
    ],
    words: ['key', 'none'],
    load: async () => (await import('./register.js')).registerCommand,
  },
});
