/** The flags and help of `lease`. */
import { clusterCommands, loaderFor } from '../../shared/command.js';
import { flagsOf } from '../../shared/flags/flag-table.js';

export const LEASE_TTL = flagsOf([['keys', '', '', 'also list the keys attached to the lease']]);

export const LEASE_KEEP_ALIVE = flagsOf([['once', '', '', 'renew the lease once and exit']]);

declare module '../../shared/flags/flag-table.js' {
  interface FlagTables {
    lease: typeof LEASE_TTL | typeof LEASE_KEEP_ALIVE;
  }
}

const leases = loaderFor(() => import('./lease-commands.js'));

export const LEASE_COMMANDS = clusterCommands('keys', {
  'lease grant TTL': {
    summary: 'Creates a lease',
    about: 'TTL is a number of seconds, or a duration such as 90s or 10m.',
    load: leases('grantCommand'),
  },
  'lease revoke ID': {
    summary: 'Revokes a lease and deletes its keys',
    load: leases('revokeCommand'),
  },
  'lease timetolive ID': {
    summary: 'Shows the remaining TTL of a lease',
    flags: LEASE_TTL,
    load: leases('timeToLiveCommand'),
  },
  'lease list': { summary: 'Lists all active leases', load: leases('listCommand') },
  'lease keep-alive ID': {
    summary: 'Renews a lease until interrupted',
    flags: LEASE_KEEP_ALIVE,
    load: leases('keepAliveCommand'),
  },
});
