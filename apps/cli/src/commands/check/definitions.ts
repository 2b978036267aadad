/** The rows of `check` in the command table. */
import { clusterCommands } from '../../shared/command.js';
import { CHECK_DATASCALE, CHECK_PERF } from './flags.js';

export const CHECK_COMMANDS = clusterCommands('utility', {
  'check perf': {
    summary: 'Checks write throughput and latency for 60 seconds',
    flags: CHECK_PERF,
    about: `The loads s, m, l and xl send 150, 1,000, 8,000 and 15,000 puts per second. The check
fails if a request fails, throughput is 90% of the target or less, a request takes longer than 500
ms, or the standard deviation of latency exceeds 100 ms.`,
    load: async () => (await import('./check.js')).perfCommand,
  },
  'check datascale': {
    summary: 'Measures the memory that the first endpoint uses to store a workload',
    flags: CHECK_DATASCALE,
    about:
      'The loads s, m, l and xl write 10,000, 100,000, 1,000,000 and 3,000,000 key-value pairs of 1 KiB.',
    load: async () => (await import('./check.js')).datascaleCommand,
  },
});
