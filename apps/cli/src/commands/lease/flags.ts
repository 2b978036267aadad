/** The flags of `lease`. */
import { flagsOf } from '../../shared/flags/flag-table.js';

export const LEASE_TTL = flagsOf([['keys', '', '', 'also list the keys attached to the lease']]);

export const LEASE_KEEP_ALIVE = flagsOf([['once', '', '', 'renew the lease once and exit']]);

declare module '../../shared/flags/flag-table.js' {
  interface FlagTables {
    lease: typeof LEASE_TTL | typeof LEASE_KEEP_ALIVE;
  }
}
