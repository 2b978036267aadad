/** The flags of `lock` and `elect`. */
import { flagsOf } from '../../shared/flags/flag-table.js';

export const LOCK = flagsOf([
  ['ttl', 'TTL', '10', 'seconds, or a duration, after which an unrenewed lock is released'],
]);

/** The hidden subcommand that `lock` starts beside its command. */
export const GUARD_COMMAND = '__lock-guard';

export const ELECT = flagsOf([
  ['listen', '', '', 'observe the election instead of campaigning', 'l'],
]);

declare module '../../shared/flags/flag-table.js' {
  interface FlagTables {
    lock: typeof LOCK | typeof ELECT;
  }
}
