/** The rows of `rollback` in the command table. */
import { clusterCommands } from '../../shared/command.js';
import { ROLLBACK } from './flags.js';

export const ROLLBACK_COMMANDS = clusterCommands('files', {
  'rollback PREFIX --to-revision N | --to-time TIME [--from URL]': {
    summary: 'Returns the keys with a prefix to an earlier state',
    flags: ROLLBACK,
    about: `Shows the changes, asks for confirmation, and writes them as new revisions. It uses the
cluster's history or, if that has been compacted, the continuous backup at --from.

Keys that were created after the point are deleted. A key that was attached to a lease after the
point is left to its owner, and a key whose lease has expired is not restored. A key that changes
after the preview is not overwritten; it is reported, and the exit code is 3.`,
    examples: [
      'rollback app/ --to-revision 120 --dry-run',
      'rollback app/ --to-time 10m',
      'rollback app/ --to-time 2026-03-01T09:30:00Z --from s3://backups/production',
    ],
    words: ['key', 'none'],
    load: async () => (await import('./rollback.js')).rollbackCommand,
  },
});
