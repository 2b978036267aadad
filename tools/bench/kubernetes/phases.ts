/** The measurements that run on a filled store, in order of execution. */
import { setTimeout as sleep } from 'node:timers/promises';
import { KvService, MaintenanceService } from '@conclave/wire';
import { httpGet } from '../../../apps/e2e/src/testing/process.js';
import type { Cluster, Member } from '../cluster.js';
import { log } from '../../command.js';
import { download } from '../connection.js';
import { elapsedMs } from '../load.js';
import { figuresText } from '../page.js';
import { cpuMeter, diskMb, mainThreadSeconds } from '../resource-usage.js';
import { type Figures, median } from '../results.js';
import { NAMESPACES, type Resource } from './resources.js';
import {
  LEASE_HEAVY,
  PAGE_OBJECTS,
  POD_HEAVY,
  type UpdateMix,
  type Updates,
  type Workload,
} from './workload.js';

export interface PhaseOptions {
  readonly seconds: number;
  readonly compactSeconds: number;
  readonly listPasses: number;
  readonly steadyRate: number;
  readonly mixRate: number;
  readonly mixLowRate: number;
  readonly overloadRuns: number;
  readonly joinRate: number;
}

export interface PhaseContext {
  readonly cluster: Cluster;
  readonly member: Member;
  readonly workload: Workload;
  readonly options: PhaseOptions;
}

type Phase = (context: PhaseContext) => Promise<Figures>;

const READ_SAMPLES = 15;
/** Kubernetes reads every page but the first at a revision that is no longer current. */
const PAGE_REVISION_LAG = 100;
/** Writes run for this long before a measurement that competes with them. */
const LEAD_IN_MS = 1_000;
/** More updates per second than any member sustains. */
const OVERLOAD_RATE = 100_000;

export const PHASES = {
  list: (context) => fullList(context, context.options.listPasses),
  stream: streamedList,
  page: pagesAndCounts,
  hash: async ({ member }) => ({
    ms: await elapsedMs(() => member.connection.call(MaintenanceService.hashKV)),
  }),
  backup: takeBackup,
  steady: (context) => updates(context, context.options.steadyRate, POD_HEAVY),
  'backup-load': (context) =>
    underWrites(context, context.options.steadyRate, POD_HEAVY, takeBackup),
  update: (context) => updates(context, 0, POD_HEAVY),
  mix: (context) => updates(context, context.options.mixRate, LEASE_HEAVY),
  'mix-low': (context) => updates(context, context.options.mixLowRate, LEASE_HEAVY),
  overload,
  restart,
  'first-list': async (context) => {
    await restart(context);
    return fullList(context, 1);
  },
  join,
  'join-load': (context) => underWrites(context, context.options.joinRate, LEASE_HEAVY, join),
} satisfies Record<string, Phase>;

/** Measures the duration of `work`, and the CPU seconds of the member and of this client. */
async function timed({ cluster, member }: PhaseContext, work: () => Promise<unknown>) {
  const pids = [member.process.pid];
  const [server, client] = [cpuMeter(pids), cpuMeter([process.pid])];
  const mainThread = cpuMeter(pids, mainThreadSeconds);
  return {
    seconds: (await elapsedMs(work)) / 1_000,
    cpuSeconds: server(),
    mainThreadSeconds: cluster.program.isConclave ? mainThread() : null,
    clientSeconds: client(),
  };
}

async function fullList(context: PhaseContext, passes: number): Promise<Figures> {
  if (passes > 1) await fullList(context, passes - 1);
  return timed(context, async () => {
    for (const resource of context.workload.resources) {
      await expectCount(resource.list(context.member.connection), resource);
    }
  });
}

/** Each resource is one RangeStream call, whose messages are received and discarded. */
function streamedList(context: PhaseContext): Promise<Figures> {
  return timed(context, async () => {
    for (const { range } of context.workload.resources) {
      await download(context.cluster, KvService.rangeStream, range);
    }
  });
}

/** The pages start at evenly spaced keys, because the cost of a page can depend on its position. */
async function pagesAndCounts({ member, workload }: PhaseContext): Promise<Figures> {
  const [{ connection }, pods] = [member, workload.resources[0]];
  const revision = Math.max(1, (await connection.revision()) - PAGE_REVISION_LAG);
  const [pages, counts]: [number[], number[]] = [[], []];
  for (let i = 0; i < READ_SAMPLES; i++) {
    const key = Buffer.from(pods.key(Math.floor((i * NAMESPACES) / READ_SAMPLES)));
    pages.push(await elapsedMs(() => pods.page(connection, PAGE_OBJECTS, { key, revision })));
    counts.push(await elapsedMs(() => expectCount(connection.count(pods.range), pods)));
  }
  return { pageMs: median(pages), countMs: median(counts) };
}

async function takeBackup(context: PhaseContext): Promise<Figures> {
  let bytes = 0;
  const figures = await timed(context, async () => {
    bytes = await download(context.cluster, MaintenanceService.snapshot, {});
  });
  return { ...figures, sizeMb: bytes / 1e6 };
}

async function updates(context: PhaseContext, rate: number, mix: UpdateMix): Promise<Figures> {
  const { member, workload, options } = context;
  const { compactSeconds, seconds } = options;
  let cpu: Figures = {};
  const done = await workload.withUpdates(
    { rate, mix, compactSeconds, hasReaders: true },
    async ({ writes }) => {
      const used = await timed(context, () => sleep(seconds * 1_000));
      const [percent, perWrite] = [100 / used.seconds, 1e6 / writes.succeeded];
      cpu = {
        cpuPercent: used.cpuSeconds * percent,
        clientCpuPercent: used.clientSeconds * percent,
        cpuUs: used.cpuSeconds * perWrite,
        mainThreadUs: used.mainThreadSeconds && used.mainThreadSeconds * perWrite,
        clientUs: used.clientSeconds * perWrite,
      };
    },
  );
  return {
    ...writeFigures(workload, rate, done),
    ...cpu,
    missingEvents: done.missingEvents,
    canceledWatchers: done.watchers.filter(({ compactRevision }) => compactRevision > 0).length,
    pageMs: median(done.pageLatenciesMs) || null,
    countMs: median(done.countLatenciesMs) || null,
    diskMb: diskMb(member.dataDir),
  };
}

/** Fails if a watcher is canceled or misses an event in any run. */
async function overload(context: PhaseContext): Promise<Figures> {
  const runs = context.options.overloadRuns;
  for (let run = 1; run <= runs; run++) {
    const figures = await updates(context, OVERLOAD_RATE, run % 2 === 0 ? POD_HEAVY : LEASE_HEAVY);
    log(`overloaded run ${run}: ${figuresText(figures)}`);
    if (figures.canceledWatchers !== 0 || figures.missingEvents !== 0) {
      throw new Error(`a watcher fell behind in run ${run}`);
    }
  }
  return { runs };
}

async function underWrites(
  context: PhaseContext,
  rate: number,
  mix: UpdateMix,
  phase: Phase,
): Promise<Figures> {
  const load = { rate, mix, compactSeconds: context.options.compactSeconds, hasReaders: false };
  let figures: Figures = {};
  const done = await context.workload.withUpdates(load, async () => {
    await sleep(LEAD_IN_MS);
    figures = await phase(context);
  });
  return { ...figures, ...writeFigures(context.workload, rate, done) };
}

function writeFigures({ errors, lastError }: Workload, rate: number, { writes }: Updates): Figures {
  if (errors > 0) log(`last error: ${lastError}`);
  const [p50Ms, p99Ms] = [writes.latencyMs(50), writes.latencyMs(99)];
  return { rate, perSecond: writes.perSecond, p50Ms, p99Ms, errors };
}

async function restart({ cluster, member, workload }: PhaseContext): Promise<Figures> {
  const pods = workload.resources[0];
  await cluster.kill(member);
  const ms = await elapsedMs(() => cluster.restart(member));
  await expectCount(member.connection.count(pods.range), pods);
  return { seconds: ms / 1_000 };
}

async function join({ cluster }: PhaseContext): Promise<Figures> {
  const { member, id } = await cluster.addLearner();
  try {
    return { seconds: (await elapsedMs(() => cluster.caughtUp(member))) / 1_000 };
  } finally {
    await cluster.remove(member, id);
  }
}

async function expectCount(read: Promise<number>, { name, created }: Resource): Promise<void> {
  const found = await read;
  if (found !== created) throw new Error(`the member returned ${found} ${name}, not ${created}`);
}

const DELAY_SUM = /^conclave_event_loop_delay_seconds_sum (\S+)$/m;
const DELAY_BUCKET = /^conclave_event_loop_delay_seconds_bucket\{le="([^"]+)"\} (\d+)$/gm;

/**
 * Finds the longest event-loop delay of a Conclave member. The member's histogram has one sample per
 * second, which is the maximum of that second. Its buckets are coarse, so this monitor reads the histogram
 * once per second and also uses the increase of its sum. The result is an upper bound of the samples.
 */
export class StallMonitor {
  /** Null until the member has reported the metric. */
  longestMs: number | null = null;
  readonly #timer = setInterval(() => void this.poll(), 1_000);
  #last = { pid: 0, sum: 0, counts: [] as number[] };

  constructor(readonly cluster: Cluster) {}

  async poll(): Promise<void> {
    const { first: member, harness } = this.cluster;
    const { pid } = member.process;
    const { body } = await httpGet(`${member.clientUrl}/metrics`, harness.tls);
    const sum = Number(DELAY_SUM.exec(body)?.[1]);
    const last = pid === this.#last.pid ? this.#last : { sum: 0, counts: [] };
    if (!(sum >= last.sum) || pid !== member.process.pid) return;
    const buckets = [...body.matchAll(DELAY_BUCKET)];
    const counts = buckets.map(([, , count]) => Number(count));
    const added = counts.map((count, i) => count - (last.counts[i] ?? 0));
    // The buckets are cumulative. The bound of the last one, +Inf, is parsed as NaN.
    const bound = Number(buckets[added.indexOf(added.at(-1)!)]![1]) || Infinity;
    this.longestMs = Math.max(this.longestMs ?? 0, 1_000 * Math.min(bound, sum - last.sum));
    this.#last = { pid, sum, counts };
  }

  close(): void {
    clearInterval(this.#timer);
  }
}
