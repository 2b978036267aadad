/** The table of the `service` command. */
import { outcomeCells } from '../failover/report.js';
import { SUMMARY_PAGE, head, row, tablePublication } from '../page.js';
import { OURS, type Results, peerOf } from '../results.js';
import { EVENTS } from './deployment.js';

export const SERVICE = tablePublication('service', SUMMARY_PAGE, table);

const CLIENTS = { sdk: 'SDK', go: 'Go' };
const COLUMNS = {
  writes: 'Failed writes',
  reads: 'Failed reads',
  locks: 'Failed lock calls',
  watches: 'Failed watches',
  slowestMs: 'Slowest request (ms)',
};

export function table(results: Pick<Results, 'scenarios'>): string[] {
  const columns = Object.keys(COLUMNS).map((name) => [name]);
  const rows = Object.entries(EVENTS).flatMap(([event, { title }]) =>
    Object.entries(CLIENTS)
      .flatMap(([client, name]) => {
        const runs = results.scenarios[`${event}.${client}`]?.[0]?.runs ?? {};
        const systems = [OURS, peerOf(results) ?? ''].filter((system) => system in runs);
        return systems.map((system) => [name, system, ...outcomeCells(runs[system]!, columns)]);
      })
      .map((cells, i) => row(i === 0 ? title : '', ...cells)),
  );
  const titles = ['Event', 'Client', 'System', 'Runs', ...Object.values(COLUMNS)];
  return [...head(...titles, 'Writes lost or applied twice'), ...rows];
}
