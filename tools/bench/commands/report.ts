/** The rows and the table of the `commands` command. */
import { SUMMARY_PAGE, cell, head, hundredths, row, tablePublication, whole } from '../page.js';
import { BASELINE, OURS, type Results, figureOf, peerOf, ratioOf } from '../results.js';

export const TITLES = {
  get: '`get` of one key',
  lock: '`lock NAME true`',
  save: '`snapshot save`',
  restore: '`snapshot restore`',
  import: '`import`',
  rollback: '`rollback`',
  'validate-large': '`import` of a larger file, which selects no key',
} as const;

export const COMMANDS = tablePublication('commands', SUMMARY_PAGE, table);

export function table(results: Pick<Results, 'scenarios'>): string[] {
  const points = Object.values(results.scenarios).flat();
  const others = [peerOf(results), points.some(({ runs }) => BASELINE in runs) ? BASELINE : null];
  const bases = others.filter((name) => typeof name === 'string');
  const rows = Object.entries(TITLES).flatMap(([id, title]) =>
    (results.scenarios[id] ?? []).map((point) => {
      const ours = (figure: string): string => cell(figureOf(point, OURS, figure), whole);
      const ratios = bases.flatMap((base) =>
        ['ms', 'cpuMs'].map((figure) =>
          cell(ratioOf(point, { system: OURS, figure }, { system: base, figure }), hundredths),
        ),
      );
      const keys = point.x === null ? '' : whole(point.x);
      return row(title, keys, ours('ms'), ours('beyondNodeMs'), ours('peakMib'), ...ratios);
    }),
  );
  const columns = ['Keys', 'Time, ms', 'Beyond the start of Node.js, ms', 'Peak memory, MiB'];
  const ratioColumns = bases.flatMap((base) => [`Time ÷ ${base}`, `CPU ÷ ${base}`]);
  return [...head('Command', ...columns, ...ratioColumns), ...rows];
}
