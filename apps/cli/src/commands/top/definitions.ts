/** The rows of `top` in the command table. */
import { clusterCommands } from '../../shared/command.js';
import { TOP } from './flags.js';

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
