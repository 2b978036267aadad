/** The flags and help of `check`. */
import { clusterCommands } from '../../shared/command.js';
import { flagsOf } from '../../shared/flags/flag-table.js';

const checkFlags = (prefix: string) =>
  flagsOf([
    ['load', 'SIZE', 's', 'workload size: s, m, l or xl'],
    ['prefix', 'PREFIX', prefix, 'prefix for the test keys; must be unused'],
    ['auto-compact', '', '', 'compact the history after the check'],
    ['auto-defrag', '', '', 'defragment the endpoints after the check'],
  ]);

export const CHECK_PERF = checkFlags('/etcdctl-check-perf/');

export const CHECK_DATASCALE = checkFlags('/etcdctl-check-datascale/');

declare module '../../shared/flags/flag-table.js' {
  interface FlagTables {
    check: typeof CHECK_PERF | typeof CHECK_DATASCALE;
  }
}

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
