/** The flags of `register`. */
import { flagsOf } from '../../shared/flags/flag-table.js';

export const REGISTER = flagsOf([
  ['http', 'URL', '', 'keep the key only while a GET of this URL returns a 2xx status'],
  ['tcp', 'HOST:PORT', '', 'keep the key only while this address accepts connections'],
  ['interval', 'DURATION', '2s', 'time between health checks'],
  ['check-timeout', 'DURATION', '2s', 'time after which a health check fails'],
  ['failure-threshold', 'N', '1', 'consecutive failed checks after which the key is deleted'],
  ['ttl', 'TTL', '15', 'seconds, or a duration, after which an unrenewed key is deleted'],
]);

declare module '../../shared/flags/flag-table.js' {
  interface FlagTables {
    register: typeof REGISTER;
  }
}
