/** The flags of `compose`. */
import { flagsOf } from '../../shared/flags/flag-table.js';

export const COMPOSE_INIT = flagsOf([
  ['hosts', 'LIST', '', 'comma-separated IPv4 addresses or DNS names of the three hosts'],
  ['image', 'NAME', '', 'name under which the hosts find the Conclave image'],
]);

export const COMPOSE_CREDENTIALS = flagsOf([
  ['uid', 'N', '1000', 'user ID that the service runs as, which owns the files'],
  ['feed', '', '', 'also write the NATS secret, which reads the changes of every key'],
]);

declare module '../../shared/flags/flag-table.js' {
  interface FlagTables {
    compose: typeof COMPOSE_INIT | typeof COMPOSE_CREDENTIALS;
  }
}
