/** The flags of `apply`. */
import { flagsOf } from '../../shared/flags/flag-table.js';

export const APPLY = flagsOf([
  ['dry-run', '', '', 'print the changes without applying them'],
  ['initial', '', '', 'do nothing if the users and roles of the cluster are already set up'],
  [
    'prune',
    '',
    '',
    'delete the users, roles and limits that the file omits; --prune=false keeps them',
  ],
]);

declare module '../../shared/flags/flag-table.js' {
  interface FlagTables {
    apply: typeof APPLY;
  }
}
