/** The tables of the `report` and `recovery` commands. */
import {
  DETAILS_PAGE,
  type Publication,
  cell,
  digits,
  head,
  hundredths,
  machineLine,
  paragraphs,
  row,
  tablePublication,
  whole,
} from '../page.js';
import { GATEWAY, OURS, type Point, type Results, figureOf, peerOf, ratioOf } from '../results.js';
import { RECOVERY_ROWS, REPORT_ROWS, REPORT_SCENARIOS, type Row } from './scenarios.js';
import { PEER, baselineOf } from './stage.js';

/** Smaller failure rates are artifacts of stopping a run and are not reported. */
const FAILED_PART_MIN = 0.002;

const nameOf = (results: Results, system: string): string =>
  system === PEER ? (peerOf(results) ?? PEER) : system;

/** Returns the rows that were measured, with their formatted figures and the ratio to their base. */
function compare(results: Results, rows: readonly Row[]) {
  return rows.flatMap((one) => {
    const point = results.scenarios[one.scenario]?.at(-1);
    const [ours, base] = [one, one.base ?? { system: PEER, figure: one.figure }].map((series) => {
      const system = nameOf(results, series.system);
      const value = figureOf(point, system, series.figure)?.median;
      const format = (n: number) =>
        one.unit === '/s' ? `${whole(n)}/s` : `${digits(n)} ${one.unit}`;
      return { system, figure: series.figure, text: value === undefined ? '' : format(value) };
    });
    const [ratio, inverse] = [ratioOf(point, ours!, base!), ratioOf(point, base!, ours!)];
    // Above 1 if Conclave is better.
    const advantage = one.unit === '/s' ? ratio : inverse;
    const texts = [ours!.text, base!.text, cell(ratio, hundredths)];
    return ours!.text === '' ? [] : [{ ...one, ours: ours!, base: base!, texts, advantage }];
  });
}

/** A system is named as better only if it won every pair of runs. */
function comparisonTable(results: Results, rows: readonly Row[]): string[] {
  const peer = nameOf(results, PEER);
  const lines = compare(results, rows).map(({ title, texts, advantage }) => {
    if (advantage === null) return row(title, ...texts, '');
    const better = advantage.min > 1 ? OURS : advantage.max < 1 ? '**etcd**' : 'within noise';
    return row(title, ...texts, better);
  });
  return [...head('Measurement', OURS, peer, `${OURS} / ${peer}`, 'Better'), ...lines];
}

/** Compares with another build. The ratio is inverted for costs, so that above 1 is always better. */
export function baselineTable(results: Results, rows: readonly Row[]): string[] {
  // Builds that share a saturated load generator have similar rates, whatever they cost.
  const withCosts = rows.flatMap((one) =>
    one.figure === 'perSecond'
      ? [one, { ...one, title: '... CPU per 100,000 requests', figure: 'cpu', unit: 's' }]
      : [one],
  );
  const paired = withCosts.map((one) => ({
    ...one,
    base: { ...one, system: baselineOf(one.system) },
  }));
  const lines = compare(results, paired).map(({ title, ours, base, advantage }) =>
    row(title, ours.text, base.text, cell(advantage, hundredths)),
  );
  return [...head('Measurement', 'This build', 'Baseline', 'Relative performance'), ...lines];
}

function loadTable(results: Results): string[] {
  const lines = Object.entries(REPORT_SCENARIOS).flatMap(([id, { title }]) => {
    const point = results.scenarios[id]?.[0];
    const systems = [OURS, GATEWAY, nameOf(results, PEER)];
    const measured = systems.filter((system) => title && figureOf(point, system, 'p999'));
    return measured.map((system, i) => {
      const of = (figure: string): number => figureOf(point, system, figure)!.median;
      const cells = ['p50', 'p99', 'p999', 'cpu'].map(of).map(digits);
      return row(i === 0 ? title! : '', system, ...cells, whole(of('memoryMib')));
    });
  });
  const latencies = ['p50 (ms)', 'p99 (ms)', 'p99.9 (ms)'];
  const titles = head(
    'Load',
    'System',
    ...latencies,
    'CPU per 100,000 requests (s)',
    'Memory (MiB)',
  );
  return lines.length === 0 ? [] : [...titles, ...lines];
}

/** A member has one event loop, so its time per request limits throughput on any number of cores. */
function ceilingTable({ scenarios }: Results): string[] {
  const lines = ['put-1000', 'get-1000', 'keepalive'].flatMap((id) => {
    const us = figureOf(scenarios[id]?.[0], OURS, 'mainThreadUs');
    if (us === null) return [];
    const ceiling = whole(Number((1e6 / us.median).toPrecision(2)));
    return [row(REPORT_SCENARIOS[id]!.title!, cell(us, digits), ceiling)];
  });
  const titles = head(
    'Load',
    'Main-thread CPU per request (µs)',
    'Ceiling per member (requests/s)',
  );
  return lines.length === 0 ? [] : [...titles, ...lines];
}

/** Reports failed and unsent requests, because the figures exclude them. */
function failures({ scenarios }: Results): string[] {
  return Object.entries(scenarios).flatMap(([id, points]) =>
    points.flatMap((point) =>
      Object.keys(point.runs).flatMap((system) => {
        const most = figureOf(point, system, 'failedPart')?.max ?? 0;
        return most > FAILED_PART_MIN
          ? [`${id}, ${system}: up to ${digits(100 * most)} % failed.`]
          : [];
      }),
    ),
  );
}

export const REPORT: Publication<Point> = {
  name: 'results',
  sections(results) {
    const tables = [
      comparisonTable(results, REPORT_ROWS),
      loadTable(results),
      ceilingTable(results),
      failures(results),
    ];
    return [{ marker: 'report', lines: paragraphs(machineLine(results), ...tables) }];
  },
};

export const RECOVERY = tablePublication('recovery', DETAILS_PAGE, (results) =>
  comparisonTable(results, RECOVERY_ROWS),
);
