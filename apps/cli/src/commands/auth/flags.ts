/** The flags of `auth`, `user` and `role`. */
import { flagsOf } from '../../shared/flags/flag-table.js';

export const USER = flagsOf([
  ['new-user-password', 'PASSWORD', '', 'password of the new user'],
  ['no-password', '', '', 'create a user who authenticates only by certificate'],
  ['interactive', '', 'true', 'prompt for the password; if false, read it from standard input'],
  ['detail', '', '', 'also show the permissions of each role'],
]);

export const ROLE = flagsOf([
  ['prefix', '', '', 'apply to all keys with the prefix KEY'],
  ['from-key', '', '', 'apply to all keys greater than or equal to KEY'],
]);

declare module '../../shared/flags/flag-table.js' {
  interface FlagTables {
    auth: typeof USER | typeof ROLE;
  }
}
