/** The rows of `make-mirror` in the command table. */
import { clusterCommands } from '../../shared/command.js';
import { MIRROR } from './flags.js';

export const MIRROR_COMMANDS = clusterCommands('utility', {
  'make-mirror DESTINATION': {
    summary: 'Continuously mirrors keys to another cluster',
    flags: MIRROR,
    about: `Copies the existing keys, then replicates every change until interrupted. Prints the
number of mirrored keys every 30 seconds. Leases are not copied. Retries while the destination is
unavailable.`,
    examples: ['make-mirror --prefix app/ 10.0.1.1:2379'],
    load: async () => (await import('./make-mirror.js')).mirrorCommand,
  },
});
