/** Generates the Kubernetes section of the benchmarks page, its plots and the sizing guide's figures. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { digits, head, machineLine, putPart, row, spread, whole } from '../report/page.cjs';
import { plot } from '../report/plots.cjs';
import {
  type Figures,
  type Spread,
  etcdsOf,
  figureOf,
  ratioOf,
  textOf,
} from '../report/results.cjs';
import { OURS } from '../report/scenarios.cjs';
import { PROFILES } from './profiles.js';
import { type KubernetesResults, type SizedPoint, readResults } from './saved-results.js';

export const BEGIN = '<!-- kubernetes: written by `npm run bench -- kubernetes --from FILE` -->';
export const END = '<!-- end of kubernetes -->';
const NO_RESULTS = ['No results have been recorded.'];

/** `RATE` in a title is replaced with the offered rate of the phase. */
const ROWS: readonly (readonly [phase: string, figure: string, title: string])[] = [
  ['fill', 'perSecond', 'Creates per second'],
  ['update', 'perSecond', 'Updates per second, with watchers, paging and compaction'],
  ['update', 'missingEvents', 'Missing watch events in that run'],
  ['mix', 'perSecond', 'Lease and pod updates per second, of RATE offered'],
  ['mix', 'p99Ms', 'Write latency in that run (p99, ms)'],
  ['mix', 'missingEvents', 'Missing watch events in that run'],
  ['list', 'seconds', 'Full list (s)'],
  ['page', 'pageMs', 'Page of 500 pods, at rest (ms)'],
  ['page', 'countMs', 'Count of all pods, at rest (ms)'],
  ['steady', 'pageMs', 'Page of 500 pods at RATE updates/s (ms)'],
  ['steady', 'countMs', 'Count of all pods at RATE updates/s (ms)'],
  ['steady', 'p99Ms', 'Write latency at RATE updates/s (p99, ms)'],
  ['steady', 'cpuPercent', 'Server CPU at RATE updates/s (% of a core)'],
  ['fill', 'diskMb', 'Data directory after the creates (MB)'],
  ['update', 'diskMb', 'Data directory after the updates (MB)'],
  ['mix', 'diskMb', 'Data directory after the lease and pod updates (MB)'],
  ['peak', 'memoryMib', 'Peak resident memory (MiB)'],
  ['peak', 'stallMs', 'Longest event-loop delay (ms)'],
  ['hash', 'ms', 'HashKV (ms)'],
  ['backup', 'seconds', 'Backup at rest (s)'],
  ['backup-load', 'seconds', 'Backup at RATE updates/s (s)'],
  ['restart', 'seconds', 'Restart after `kill -9` (s)'],
  ['join', 'seconds', 'Catch-up of a new member, at rest (s)'],
  ['join-load', 'seconds', 'Catch-up of a new member at RATE updates/s (s)'],
  ['join-load', 'perSecond', 'Updates per second during that catch-up'],
];

const CURVES = [
  { id: 'memory', figure: 'memoryMib', title: 'Peak memory', unit: 'MiB' },
  { id: 'disk', figure: 'diskMb', title: 'Data directory', unit: 'MB' },
  { id: 'restart', figure: 'restartSeconds', title: 'Restart after kill -9', unit: 'seconds' },
  { id: 'page', figure: 'pageMs', title: 'Page of 500 pods', unit: 'milliseconds' },
  { id: 'count', figure: 'countMs', title: 'Count of all pods', unit: 'milliseconds' },
] as const;
const SIZING_CURVES = CURVES.slice(0, 3);

const numberText = (n: number): string => (n === 0 ? '0' : digits(n));
const sizeText = ({ x, nodes, podBytes }: SizedPoint): string =>
  `${whole(nodes)} nodes, ${whole(x)} pods of ${whole(podBytes)} bytes`;
const growthOf = (results: KubernetesResults, profile: string): SizedPoint[] =>
  results.scenarios[`${profile}/growth`] ?? [];

/** Formats the figures of one run for the progress log. */
export function figuresText(figures: Figures): string {
  const texts = Object.entries(figures).flatMap(([figure, value]) => {
    return value === null ? [] : [`${figure} ${Number.isInteger(value) ? value : digits(value)}`];
  });
  return texts.join(', ');
}

export function cell(value: Spread | null, text: (n: number) => string): string {
  if (value === null) return '';
  return value.min === value.max ? text(value.median) : spread(value, text);
}

/** Returns the heading and the table of one profile, or no lines if it was not measured. */
export function profileTable(results: KubernetesResults, profile: string): string[] {
  const own = Object.entries(results.scenarios).filter(([id]) => id.startsWith(`${profile}/`));
  const filled = results.scenarios[`${profile}/fill`]?.[0];
  if (filled === undefined) return [];
  // A phase that an earlier run measured at another size does not belong under this heading.
  const current = own.filter(([, points]) => sizeText(points.at(-1)!) === sizeText(filled));
  const scenarios = Object.fromEntries(current);
  const [etcd] = etcdsOf({ ...results, scenarios });
  const systems = etcd === undefined ? [OURS] : [OURS, etcd];
  const ratioTitle = etcd === undefined ? [] : [`${OURS} / ${etcd}`];
  const lines = [`### ${sizeText(filled)}`, '', ...head('Measurement', ...systems, ...ratioTitle)];
  for (const [phase, figure, title] of ROWS) {
    const point = scenarios[`${profile}/${phase}`]?.[0];
    const cells = systems.map((system) => cell(figureOf(point, system, figure), numberText));
    if (cells.every((text) => text === '')) continue;
    if (etcd !== undefined) {
      const isDefined = (figureOf(point, etcd, figure)?.min ?? 0) > 0 && cells[0] !== '';
      const ratio = ratioOf(point, { system: OURS, figure }, { system: etcd, figure });
      cells.push(isDefined ? cell(ratio, (n) => n.toFixed(2)) : '');
    }
    const rate = Object.values(point!.runs)[0]?.[0]?.rate ?? 0;
    lines.push(row(title.replace('RATE', whole(rate)), ...cells));
  }
  const failures = current.flatMap(([id, [point]]) =>
    systems.flatMap((system) => {
      const errors = figureOf(point, system, 'errors')?.max ?? 0;
      return errors === 0 ? [] : ['', `${id}, ${system}: up to ${whole(errors)} requests failed.`];
    }),
  );
  return [...lines, ...failures];
}

function plotsOf(results: KubernetesResults, profile: string) {
  const points = growthOf(results, profile);
  if (points.length < 2) return [];
  const systems = [OURS, ...etcdsOf(results).slice(0, 1)];
  return CURVES.map(({ id, figure, title, unit }) => {
    const lines = systems
      .map((name) => ({ name, values: points.map((point) => figureOf(point, name, figure)) }))
      .filter(({ values }) => values.some((value) => value !== null));
    const xs = points.map(({ x }) => whole(x));
    const xTitle = `pods of ${whole(points[0]!.podBytes)} bytes`;
    const file = `benchmarks/kubernetes-${profile}-${id}.svg`;
    return {
      file,
      link: `![${title}: ${unit}](${file})`,
      svg: plot({ title, unit, xTitle, xs, lines }),
    };
  });
}

/** Returns the measured sizes of a profile, and the cost of a million pods as a least-squares slope. */
export function sizingTable(results: KubernetesResults, profile: string): string[] {
  const points = growthOf(results, profile).filter(({ runs }) => OURS in runs);
  if (points.length < 2) return [];
  const columns = SIZING_CURVES.map(({ figure }) =>
    points.map((point) => figureOf(point, OURS, figure)!.median),
  );
  const millions = points.map(({ x }) => x / 1e6);
  const { nodes, podBytes } = points[0]!;
  const catchUps = ['join', 'join-load'].flatMap((phase) => {
    const point = results.scenarios[`${profile}/${phase}`]?.[0];
    const seconds = figureOf(point, OURS, 'seconds');
    if (point === undefined || seconds === null) return [];
    const rate = figureOf(point, OURS, 'rate');
    const load = rate === null ? 'at rest' : `at ${whole(rate.median)} updates per second`;
    return [`${digits((seconds.median * 1e6) / point.x)} s per million pods ${load}`];
  });
  return [
    `### Pods of ${whole(podBytes)} bytes, with ${whole(nodes)} nodes`,
    '',
    ...head('Pods', 'Peak memory (MiB)', 'Data directory (MB)', 'Restart (s)'),
    ...points.map(({ x }, i) => row(whole(x), ...columns.map((values) => digits(values[i]!)))),
    row(
      '**Each additional million**',
      ...columns.map((ys) => numberText(Math.max(0, slope(millions, ys)))),
    ),
    ...(catchUps.length === 0
      ? []
      : ['', `A new member catches up in ${catchUps.join(', and in ')}.`]),
  ];
}

function slope(xs: readonly number[], ys: readonly number[]): number {
  const meanX = xs.reduce((sum, x) => sum + x, 0) / xs.length;
  const weighted = (values: readonly number[]): number =>
    xs.reduce((sum, x, i) => sum + (x - meanX) * values[i]!, 0);
  return weighted(ys) / weighted(xs);
}

/** Merges `measured` into the results that the manual in `docs` stores, and rewrites its pages. */
export function publish(measured: KubernetesResults, docs: string): void {
  const stored = path.join(docs, 'reference/benchmarks/kubernetes.json');
  const earlier = fs.existsSync(stored) ? readResults(stored).scenarios : {};
  const results = { ...measured, scenarios: { ...earlier, ...measured.scenarios } };
  fs.mkdirSync(path.dirname(stored), { recursive: true });
  fs.writeFileSync(stored, textOf(results));
  const profiles = Object.keys(PROFILES);
  const tables = profiles.flatMap((profile) => {
    const plots = plotsOf(results, profile);
    for (const { file, svg } of plots) fs.writeFileSync(path.join(docs, 'reference', file), svg);
    return [profileTable(results, profile), plots.map(({ link }) => link)];
  });
  const write = (page: string, blocks: string[][]): void => {
    const lines = blocks.flatMap((block) => (block.length === 0 ? [] : ['', ...block]));
    const part = lines.length === 0 ? NO_RESULTS : [machineLine(results), ...lines];
    const file = path.join(docs, page);
    fs.writeFileSync(file, putPart(fs.readFileSync(file, 'utf8'), part, BEGIN, END));
  };
  write('reference/benchmarks.md', tables);
  write(
    'guides/operators/sizing.md',
    profiles.map((profile) => sizingTable(results, profile)),
  );
}
