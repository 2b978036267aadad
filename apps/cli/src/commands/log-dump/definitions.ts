/** The rows of `log dump` in the command table. */
import { localCommands } from '../../shared/command.js';
import { LOG_DUMP } from './flags.js';

export const LOG_DUMP_COMMANDS = localCommands('files', {
  'log dump --data-dir DIR [--from N] [--to N] [--decode] [--all]': {
    summary: "Prints the entries of a member's Raft log",
    flags: LOG_DUMP,
    about: `Prints one line per entry: index, term, type and base64 data. The type is norm (an
InternalRaftRequest) or conf (a membership change). The command is read-only and takes no lock, so
the member can be running.`,
    examples: ['log dump --data-dir /var/lib/conclave --decode'],
    load: async () => (await import('./log-dump-command.js')).logDumpCommand,
  },
});
