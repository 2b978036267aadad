/** The flags and help of `log dump`. */
import { localCommands } from '../../shared/command.js';
import { flagsOf } from '../../shared/flags/flag-table.js';

export const LOG_DUMP = flagsOf([
  ['data-dir', 'DIR', '', 'data directory of the member'],
  ['from', 'N', { computed: 'oldest entry' }, 'first index to print'],
  ['to', 'N', { computed: 'latest entry' }, 'last index to print, inclusive'],
  ['decode', '', '', 'print the request type and ID instead of base64'],
  ['all', '', '', 'include entries that a later leader overwrote'],
]);

declare module '../../shared/flags/flag-table.js' {
  interface FlagTables {
    'log-dump': typeof LOG_DUMP;
  }
}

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
