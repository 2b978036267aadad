/** The rows of `lease` in the command table. */
import { clusterCommands, loaderFor } from '../../shared/command.js';
import { LEASE_KEEP_ALIVE, LEASE_TTL } from './flags.js';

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
