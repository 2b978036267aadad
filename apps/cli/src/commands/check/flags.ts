/** The flags of `check`. */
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
    check: typeof CHECK_PERF;
  }
}
