/** The tables and the chart of the `storm` command. */
import {
  type Format,
  type Publication,
  head,
  machineLine,
  paragraphs,
  row,
  whole,
} from '../page.js';
import { linePlots } from '../plot.js';
import { type Figures, OURS, type Point, type Results } from '../results.js';
import { scenariosOf } from './scenarios.js';

const CHART = { file: 'storm.svg', title: 'Served against offered load' };

export const STORM: Publication<Point> = {
  name: 'storm',
  sections(all) {
    if (measured(all).length === 0) return [];
    const image = [`![${CHART.title}](results/${CHART.file})`];
    return [{ marker: 'storm', lines: paragraphs(image, machineLine(all), tables(all)) }];
  },
  plots: (all) => (measured(all).length === 0 ? {} : { [CHART.file]: chart(all) }),
};

const tenths: Format = (n) => n.toFixed(1);
const COLUMNS: readonly [title: string, figure: string, format: Format, absent?: string][] = [
  ['Capacity/s', 'capacity', whole],
  ['Offered/s', 'offered', whole],
  ['Served/s', 'served', whole],
  ['Leases lost', 'leasesLost', whole],
  ['Elections', 'elections', whole],
  ['Bystanders served', 'bystanderPercent', (n) => `${Math.floor(n)}%`],
  ['Failed health checks', 'failedHealthChecks', whole],
  ['Watch delay (s)', 'watchDelaySeconds', tenths],
  ['Recovery (s)', 'recoverySeconds', tenths, 'not recovered'],
  ['Peak memory (MiB)', 'peakMib', whole],
];

type Scenarios = Pick<Results, 'scenarios'>;

function measured({ scenarios }: Scenarios) {
  return scenariosOf().flatMap(({ id, title }) => {
    const steps = (scenarios[id] ?? []).flatMap(({ x, runs }) =>
      Object.entries(runs).flatMap(([system, all]) => all.map((run) => ({ x, system, run }))),
    );
    steps.sort((a, b) => a.system.localeCompare(b.system, 'en'));
    return steps.length === 0 ? [] : [{ title, steps }];
  });
}

function cells(run: Figures): string[] {
  const values = COLUMNS.map(([, figure, format, absent = '']) => {
    return typeof run[figure] === 'number' ? format(run[figure]) : absent;
  });
  const errors = Object.entries(run).flatMap(([name, count]) => {
    return name.startsWith('errors.') ? [`${name.split('.')[1]}: ${whole(count!)}`] : [];
  });
  return [...values, errors.join('; ')];
}

export function tables(results: Scenarios): string[] {
  const titles = head('System', 'Load', ...COLUMNS.map(([title]) => title), 'Errors');
  const blocks = measured(results).map(({ title, steps }) => {
    const rows = steps.map(({ x, system, run }) =>
      row(system, `${x}x${run['invalid'] ? ' (invalid)' : ''}`, ...cells(run)),
    );
    return [`### ${title}`, '', ...titles, ...rows];
  });
  return paragraphs(...blocks);
}

/** Returns the scenarios in which Conclave has at least three valid steps, or all if there are none. */
function plotted(results: Scenarios): ReturnType<typeof measured> {
  const all = measured(results);
  const curves = all.filter(({ steps }) => {
    return steps.filter(({ system, run }) => system === OURS && !run['invalid']).length > 2;
  });
  return curves.length > 0 ? curves : all;
}

function chart(results: Scenarios): string {
  const all = plotted(results);
  const names = [...new Set(all.flatMap(({ steps }) => steps.map(({ system }) => system)))].sort();
  const panels = all.map(({ title, steps }) => ({
    label: title,
    lines: names.map((name) =>
      steps
        .filter(({ system, run }) => system === name && !run['invalid'])
        .map(({ run }) => ({ x: run['offered']!, y: run['served']! })),
    ),
  }));
  const unit =
    'Requests per second: offered (horizontal) and served in time (vertical). Higher is better.';
  return linePlots(CHART.title, unit, names, panels);
}
