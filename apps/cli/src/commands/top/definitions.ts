/** The flags and help of `top`. */
import { clusterCommands } from '../../shared/command.js';
import { flagsOf } from '../../shared/flags/flag-table.js';

export const TOP = flagsOf([['interval', 'DURATION', '2s', 'refresh interval']]);

declare module '../../shared/flags/flag-table.js' {
  interface FlagTables {
    top: typeof TOP;
  }
}

export const TOP_COMMANDS = clusterCommands('insight', {
  'top [--interval DURATION]': {
    summary: 'Shows the busiest prefixes, clients and watches in real time',
    flags: TOP,
    about: `Press q to quit. If standard output is not a terminal, one sample is printed. With
authentication enabled, prefixes, clients and watches require the root role.`,
    examples: ['top', 'top -w json'],
    load: async () => (await import('./top.js')).topCommand,
  },
});
