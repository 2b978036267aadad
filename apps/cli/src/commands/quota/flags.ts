/** The flags of `quota`. */
import { flagsOf } from '../../shared/flags/flag-table.js';
import { MEMBER } from '../cluster/flags.js';

export const QUOTA_SET = flagsOf([
  ['bytes', 'SIZE', '', 'limit on the total size of keys and values, such as 512MiB, or none'],
  ['keys', 'N', '', 'limit on the number of keys, or none'],
  ['writes-per-second', 'N', '', 'limit on the rate of requests that put keys, or none'],
  ['priority', 'high|normal|low|none', '', 'priority under overload and when space is low'],
]);

export const QUOTA_LIST = MEMBER.filter(({ name }) => name === 'consistency');

declare module '../../shared/flags/flag-table.js' {
  interface FlagTables {
    quota: typeof QUOTA_SET | typeof QUOTA_LIST;
  }
}
