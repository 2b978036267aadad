/** The profiles of the Kubernetes workload, their tables, and the sizing guide's figures. */
import {
  type Publication,
  cell,
  digits,
  head,
  hundredths,
  machineLine,
  paragraphs,
  row,
  whole,
} from '../page.js';
import { OURS, type Point, type Results, figureOf, peerOf, ratioOf, sum } from '../results.js';
import type { ClusterSize } from './resources.js';

/** A scenario is one phase of one profile, such as `5k-nodes/list`. `x` is the number of pods. */
export interface SizedPoint extends Point {
  x: number;
  nodes: number;
  podBytes: number;
}
type KubernetesResults = Results<SizedPoint>;

interface Profile extends ClusterSize {
  readonly rounds: number;
  readonly seconds: number;
  readonly listPasses: number;
  /** Pod counts at which the fill pauses to measure the cost of that size. */
  readonly steps: readonly number[];
  readonly phases: readonly string[];
  /** Whether the clients use mutual TLS. */
  readonly tls?: true;
}

const SMALL: Profile = {
  pods: 150_000,
  nodes: 5_000,
  podBytes: 4_096,
  rounds: 3,
  seconds: 15,
  listPasses: 2,
  steps: [],
  phases: 'list stream page hash backup steady backup-load update first-list'.split(' '),
};
const LARGE: Profile = {
  pods: 1_000_000,
  nodes: 100_000,
  podBytes: 4_096,
  rounds: 1,
  seconds: 30,
  listPasses: 1,
  steps: [250_000, 500_000, 750_000],
  phases: ['list', 'mix', 'mix-low', 'restart', 'join', 'join-load', 'stall'],
};

export const PROFILES: Readonly<Record<string, Profile>> = {
  '5k-nodes': SMALL,
  '5k-nodes-tls': { ...SMALL, tls: true },
  '100k-nodes': LARGE,
  '100k-nodes-tls': { ...LARGE, tls: true, steps: [], phases: ['list', 'mix', 'mix-low', 'stall'] },
  '10m-keys': {
    pods: 10_000_000,
    nodes: 5_000,
    podBytes: 3_000,
    rounds: 1,
    seconds: 30,
    listPasses: 1,
    steps: [2_500_000, 5_000_000, 7_500_000],
    phases: ['steady', 'restart', 'stall'],
  },
};

/** `RATE` in a title is replaced with the offered rate of the phase. */
const ROWS: readonly (readonly [phase: string, figure: string, title: string])[] = [
  ['fill', 'perSecond', 'Creates per second'],
  ['update', 'perSecond', 'Updates per second, with watchers, paging and compaction'],
  ['update', 'missingEvents', 'Missing watch events in that run'],
  ['update', 'cpuUs', 'CPU per update in that run, all threads (µs)'],
  ['update', 'mainThreadUs', 'CPU per update in that run, main thread (µs)'],
  ['mix', 'perSecond', 'Lease and pod updates per second, of RATE offered'],
  ['mix', 'p99Ms', 'Write latency in that run (p99, ms)'],
  ['mix', 'missingEvents', 'Missing watch events in that run'],
  ['mix', 'canceledWatchers', 'Canceled watchers in that run'],
  ['mix', 'cpuUs', 'CPU per write in that run, all threads (µs)'],
  ['mix', 'mainThreadUs', 'CPU per write in that run, main thread (µs)'],
  ['mix', 'clientUs', 'CPU per write in that run, client (µs)'],
  ['mix-low', 'p99Ms', 'Write latency at RATE lease and pod updates/s (p99, ms)'],
  ['first-list', 'seconds', 'First full list after a restart (s)'],
  ['list', 'seconds', 'Full list (s)'],
  ['stream', 'seconds', 'Full list by RangeStream, after that list (s)'],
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

const BULK_READS = {
  'first-list': 'First full list',
  list: 'Full list',
  stream: 'RangeStream',
  backup: 'Backup at rest',
};

const SIZING_FIGURES = ['memoryMib', 'diskMb', 'restartSeconds'];

const numberText = (n: number): string => (n === 0 ? '0' : digits(n));
const sizeText = ({ x, nodes, podBytes }: SizedPoint): string =>
  `${whole(nodes)} nodes, ${whole(x)} pods of ${whole(podBytes)} bytes`;

/** Returns the heading and the table of one profile, or no lines if it was not measured. */
export function profileTable(results: KubernetesResults, profile: string): string[] {
  const own = Object.entries(results.scenarios).filter(([id]) => id.startsWith(`${profile}/`));
  const filled = results.scenarios[`${profile}/fill`]?.[0];
  if (filled === undefined) return [];
  // A phase that an earlier run measured at another size does not belong under this heading.
  const current = own.filter(([, points]) => sizeText(points.at(-1)!) === sizeText(filled));
  const scenarios = Object.fromEntries(current);
  const etcd = peerOf({ scenarios });
  const systems = etcd === undefined ? [OURS] : [OURS, etcd];
  const ratioTitle = etcd === undefined ? [] : [`${OURS} / ${etcd}`];
  const heading = `### ${sizeText(filled)}${PROFILES[profile]?.tls ? ', mutual TLS' : ''}`;
  const lines = [heading, '', ...head('Measurement', ...systems, ...ratioTitle)];
  for (const [phase, figure, title] of ROWS) {
    const point = scenarios[`${profile}/${phase}`]?.[0];
    const cells = systems.map((system) => cell(figureOf(point, system, figure), numberText));
    if (cells.every((text) => text === '')) continue;
    if (etcd !== undefined) {
      const ratio = ratioOf(point, { system: OURS, figure }, { system: etcd, figure });
      cells.push(cell(ratio, hundredths));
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
  return [...lines, ...cpuTable(scenarios, profile, systems), ...failures];
}

/** Shows where the bulk reads spend their CPU time, which bounds their duration. */
function cpuTable(scenarios: KubernetesResults['scenarios'], profile: string, systems: string[]) {
  const columns = systems.flatMap((system) => [
    { system, figure: 'cpuSeconds', title: system },
    ...(system === OURS ? [{ system, figure: 'mainThreadSeconds', title: 'Its main thread' }] : []),
    { system, figure: 'clientSeconds', title: 'Its client' },
  ]);
  const rows = Object.entries(BULK_READS).flatMap(([phase, title]) => {
    const point = scenarios[`${profile}/${phase}`]?.[0];
    const cells = columns.map(({ system, figure }) =>
      cell(figureOf(point, system, figure), numberText),
    );
    return cells.every((text) => text === '') ? [] : [row(title, ...cells)];
  });
  if (rows.length === 0) return [];
  return ['', ...head('CPU seconds', ...columns.map(({ title }) => title)), ...rows];
}

/** Returns the measured sizes of a profile, and the cost of a million pods as a least-squares slope. */
export function sizingTable(results: KubernetesResults, profile: string): string[] {
  const points = (results.scenarios[`${profile}/growth`] ?? []).filter(({ runs }) => OURS in runs);
  if (points.length < 2) return [];
  const columns = SIZING_FIGURES.map((figure) =>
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
  const meanX = sum(xs) / xs.length;
  const weighted = (values: readonly number[]) => sum(xs.map((x, i) => (x - meanX) * values[i]!));
  return weighted(ys) / weighted(xs);
}

export const KUBERNETES: Publication<SizedPoint> = {
  name: 'kubernetes',
  sections(results) {
    const profiles = Object.keys(PROFILES);
    const tables = profiles.map((profile) => profileTable(results, profile));
    const sizing = profiles.map((profile) => sizingTable(results, profile));
    const [marker, hardware] = ['kubernetes', machineLine(results)];
    return [
      { marker, lines: paragraphs(hardware, ...tables) },
      { marker, lines: paragraphs(hardware, ...sizing), page: 'docs/guides/operators/sizing.md' },
    ];
  },
};
