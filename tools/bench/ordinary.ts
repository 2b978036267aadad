/** The `ordinary` command: the cost of three members at the write rates of most clusters. */
import { setTimeout as sleep } from 'node:timers/promises';
import { KvService } from '@conclave/wire';
import { type Options, defineCommand, log } from '../command.js';
import { Cluster, type Program, SERVER_FLAGS, programsOf } from './cluster.js';
import { newResources } from './kubernetes/resources.js';
import { Workload } from './kubernetes/workload.js';
import { Load } from './load.js';
import {
  RESULT_FLAGS,
  SUMMARY_PAGE,
  cell,
  digits,
  figuresText,
  head,
  hundredths,
  measureOrPublish,
  row,
  tablePublication,
} from './page.js';
import { passesOf } from './report/stage.js';
import { cpuMeter, residentMib, threadSeconds } from './resource-usage.js';
import {
  type Figures,
  BASELINE,
  OURS,
  type Results,
  type ResultsFile,
  figureOf,
  median,
  peerOf,
  ratioOf,
} from './results.js';
import { Watcher } from './watcher.js';

const FLAGS = {
  rounds: [5, 'Rounds, which alternate between the stores'],
  seconds: [10, 'Duration of each rate in a round'],
  warmUp: [30, 'Seconds at 500 writes per second before the first round'],
  peer: ['', 'Also measure this etcd'],
  against: ['', 'Compare with this conclave-node bundle instead'],
  ...SERVER_FLAGS,
  ...RESULT_FLAGS,
} as const;

const SIZE = { pods: 2_000, nodes: 1, podBytes: 4_096 };
const RATES = [20, 200];
const WARM_UP_RATE = 500;
/** Few enough that a slow machine falls behind the rate instead of timing out. */
const CLIENTS = 32;
/** A member writes its code cache, and V8 shrinks its heap, within this time after the start. */
const SETTLE_MS = 12_000;

const ROWS = [
  ['CPU when idle (% of a core, all members)', '0', 'cpuPercent'],
  ['CPU at 20 writes/s', '20', 'cpuPercent'],
  ['CPU at 200 writes/s', '200', 'cpuPercent'],
  ['Write p50 at 20 writes/s (ms)', '20', 'p50Ms'],
  ['Write p50 at 200 writes/s (ms)', '200', 'p50Ms'],
  ['Write p99 at 200 writes/s (ms)', '200', 'p99Ms'],
  ['Memory of a new, idle member (MiB)', 'idle', 'memoryMib'],
  ['Memory of a member at 200 writes/s (MiB)', '200', 'memoryMib'],
] as const;

export const ORDINARY = tablePublication('ordinary', SUMMARY_PAGE, table);

export const ordinary = defineCommand(
  'Measure three members at low write rates',
  FLAGS,
  (options) => measureOrPublish(ORDINARY, options, (file) => measure(options, file)),
);

async function measure(options: Options<typeof FLAGS>, file: ResultsFile): Promise<string[]> {
  const { against } = options;
  const programs = programsOf(options);
  const passes = passesOf(against);
  const rounds = Math.ceil(options.rounds / passes.length);
  for (const isSwapped of passes) {
    await measurePass(isSwapped ? programs.toReversed() : programs, { ...options, rounds }, file);
  }
  return table(file.results, against ? BASELINE : undefined);
}

/** The clusters run side by side, so that each is warmed up once. An idle one takes little CPU. */
async function measurePass(programs: Program[], options: Options<typeof FLAGS>, file: ResultsFile) {
  const clusters: Cluster[] = [];
  for (const program of programs) clusters.push(await Cluster.start(program, { members: 3 }));
  const record = ({ program }: Cluster, scenario: string, figures: Figures): void => {
    log(`${program.name}, ${scenario}: ${figuresText(figures)}`);
    file.record(scenario, { x: null }, program.name, figures);
  };
  await sleep(SETTLE_MS);
  for (const cluster of clusters) record(cluster, 'idle', { memoryMib: memoryMib(cluster) });
  for (let round = 0; round < options.rounds; round++) {
    const meters = clusters.map((cluster) => cpuMeter(pidsOf(cluster), threadSeconds));
    await sleep(1_000 * options.seconds);
    for (const [i, cluster] of clusters.entries()) {
      record(cluster, '0', { cpuPercent: (100 * meters[i]!()) / options.seconds });
    }
  }
  const workloads = clusters.map((cluster) => new Workload(cluster, newResources(SIZE)));
  for (const [i, workload] of workloads.entries()) {
    await workload.fill(SIZE.pods);
    await update(clusters[i]!, workload, WARM_UP_RATE, options.warmUp);
    const { revision, connections } = workload;
    await connections[0]!.call(KvService.compact, { revision, physical: true });
  }
  for (let round = 0; round < options.rounds; round++) {
    for (const rate of RATES) {
      for (const [i, cluster] of clusters.entries()) {
        record(cluster, String(rate), await update(cluster, workloads[i]!, rate, options.seconds));
      }
    }
  }
  for (const workload of workloads) workload.close();
  await Promise.all(clusters.map((cluster) => cluster.stop()));
}

/** Updates the pods in turn while one API server watches them. */
async function update(cluster: Cluster, workload: Workload, rate: number, seconds: number) {
  const [pods] = workload.resources;
  const cpuSeconds = cpuMeter(pidsOf(cluster), threadSeconds);
  const watcher = new Watcher(workload.connect(0), pods.range, workload.revision);
  const first = workload.revision;
  const load = new Load({ clients: CLIENTS, rate, seconds }, (_client, n) =>
    workload.write(pods, (first + n) % SIZE.pods, () => workload.errors > 0),
  );
  await load.checked().finally(() => watcher.close());
  return {
    cpuPercent: (100 * cpuSeconds()) / seconds,
    p50Ms: load.latencyMs(50),
    p99Ms: load.latencyMs(99),
    memoryMib: memoryMib(cluster),
  };
}

const pidsOf = ({ members }: Cluster): number[] => members.map((member) => member.process.pid);
const memoryMib = (cluster: Cluster): number =>
  median(pidsOf(cluster).map((pid) => residentMib(pid)));

function table(results: Pick<Results, 'scenarios'>, baseline?: string): string[] {
  const peer = baseline ?? peerOf(results) ?? 'etcd';
  const rows = ROWS.map(([title, scenario, figure]) => {
    const point = results.scenarios[scenario]?.[0];
    const value = (system: string): string => {
      const spread = figureOf(point, system, figure);
      return spread === null ? '' : digits(spread.median);
    };
    const ratio = ratioOf(point, { system: OURS, figure }, { system: peer, figure });
    return row(title, value(OURS), value(peer), cell(ratio, hundredths));
  });
  return [...head('Measurement', OURS, peer, `${OURS} / ${baseline ?? 'etcd'}`), ...rows];
}
