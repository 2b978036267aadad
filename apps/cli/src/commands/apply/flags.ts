/** The flags of `apply`. */
import { flagsOf } from '../../shared/flags/flag-table.js';

export const APPLY = flagsOf([
  ['dry-run', '', '', 'print the changes without applying them'],
  ['initial', '', '', 'do nothing if the users and roles of the cluster are already set up'],
  [
    'prune',
    '',
    '',
    'also delete users, passwords, roles, permissions and limits that the file omits',
  ],
]);

declare module '../../shared/flags/flag-table.js' {
  interface FlagTables {
    apply: typeof APPLY;
  }
}
