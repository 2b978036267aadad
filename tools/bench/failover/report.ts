/** The table of the `failover` command. */
import { SUMMARY_PAGE, head, row, tablePublication, whole } from '../page.js';
import { type Figures, OURS, type Results, median, peerOf, sum } from '../results.js';
import { LOSSES } from './loss.js';

export const FAILOVER = tablePublication('failover', SUMMARY_PAGE, table);

export function table(results: Pick<Results, 'scenarios'>): string[] {
  const rows = Object.entries(LOSSES).flatMap(([kind, { title }]) => {
    const runs = results.scenarios[kind]?.[0]?.runs ?? {};
    const systems = [OURS, peerOf(results) ?? ''].filter((system) => system in runs);
    return systems.map((system, i) => row(i === 0 ? title : '', system, ...cells(runs[system]!)));
  });
  const titles = head(
    'Leader loss',
    'System',
    'Losses',
    'Failed writes',
    'Failed reads',
    'Failed renewals and watches',
    'Slowest request (ms)',
    'Slowest successful request (ms)',
    'Writes lost or applied twice',
  );
  return [...titles, ...rows];
}

function cells(losses: readonly Figures[]): string[] {
  const columns = [
    ['writes'],
    ['reads'],
    ['renewals', 'watches'],
    ['slowestMs'],
    ['slowestSuccessMs'],
  ];
  return outcomeCells(losses, columns);
}

/**
 * Returns the number of runs, the median and the maximum of each column's sum of figures, and the writes
 * that were lost or applied twice.
 */
export function outcomeCells(runs: readonly Figures[], columns: readonly string[][]): string[] {
  const perRun = (...names: string[]): number[] =>
    runs.map((figures) => sum(names.map((name) => figures[name]!)));
  const spread = (names: string[]): string => {
    const values = perRun(...names);
    const max = Math.max(...values);
    return max === 0 ? '0' : `${whole(median(values))} / ${whole(max)}`;
  };
  return [
    whole(runs.length),
    ...columns.map(spread),
    `${whole(sum(perRun('lost', 'duplicated')))} of ${whole(sum(perRun('acknowledged')))}`,
  ];
}
