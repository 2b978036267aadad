/** The flags of `top`. */
import { flagsOf } from '../../shared/flags/flag-table.js';

export const TOP = flagsOf([['interval', 'DURATION', '2s', 'refresh interval']]);

declare module '../../shared/flags/flag-table.js' {
  interface FlagTables {
    top: typeof TOP;
  }
}
