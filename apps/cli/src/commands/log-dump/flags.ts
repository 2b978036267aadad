/** The flags of `log dump`. */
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
