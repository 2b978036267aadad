/** The measurements that run on a filled store, in order of execution. */
import { setTimeout as sleep } from 'node:timers/promises';
import { median } from '../histogram.cjs';
import type { Figures } from '../report/results.cjs';
import { cpuSeconds } from '../resource-usage.mjs';
import type { Cluster, Member } from './cluster.js';
import { elapsedMs } from './polling.js';
import { backup, count, currentRevision, hashKv, list, readPage } from './requests.js';
import { NAMESPACES } from './resources.js';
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
  readonly joinRate: number;
}

export interface PhaseContext {
  readonly cluster: Cluster;
  readonly member: Member;
  readonly workload: Workload;
  readonly options: PhaseOptions;
  readonly log: (line: string) => void;
}

type Phase = (context: PhaseContext) => Promise<Figures>;

const READ_SAMPLES = 15;
/** Kubernetes reads every page but the first at a revision that is no longer current. */
const PAGE_REVISION_LAG = 100;
/** Writes run for this long before a measurement that competes with them. */
const LEAD_IN_MS = 1_000;

export const PHASES = {
  list: fullList,
  page: pagesAndCounts,
  hash: async ({ member }) => ({ ms: await elapsedMs(() => hashKv(member.channel, 0)) }),
  backup: takeBackup,
  steady: (context) => updates(context, context.options.steadyRate, POD_HEAVY),
  'backup-load': (context) =>
    underWrites(context, context.options.steadyRate, POD_HEAVY, takeBackup),
  update: (context) => updates(context, 0, POD_HEAVY),
  mix: (context) => updates(context, context.options.mixRate, LEASE_HEAVY),
  restart,
  join,
  'join-load': (context) => underWrites(context, context.options.joinRate, LEASE_HEAVY, join),
} satisfies Record<string, Phase>;

export type PhaseName = keyof typeof PHASES;

async function fullList({ member, workload, options }: PhaseContext): Promise<Figures> {
  let ms = 0;
  for (let pass = 0; pass < options.listPasses; pass++) {
    ms = await elapsedMs(async () => {
      for (const resource of workload.resources) {
        expectCount(
          `list of ${resource.name}`,
          await list(member.channel, resource),
          resource.created,
        );
      }
    });
  }
  return { seconds: ms / 1_000 };
}

/** The pages start at evenly spaced keys, because the cost of a page can depend on its position. */
async function pagesAndCounts({ member, workload }: PhaseContext): Promise<Figures> {
  const [{ channel }, pods] = [member, workload.resources[0]];
  const revision = Math.max(1, (await currentRevision(channel)) - PAGE_REVISION_LAG);
  const [pages, counts]: [number[], number[]] = [[], []];
  for (let i = 0; i < READ_SAMPLES; i++) {
    const from = Buffer.from(pods.key(Math.floor((i * NAMESPACES) / READ_SAMPLES)));
    const request = { from, limit: PAGE_OBJECTS, revision };
    pages.push(await elapsedMs(() => readPage(channel, pods, request)));
    counts.push(
      await elapsedMs(async () => expectCount('count', await count(channel, pods), pods.created)),
    );
  }
  return { pageMs: median(pages), countMs: median(counts) };
}

async function takeBackup({ member }: PhaseContext): Promise<Figures> {
  const startMs = performance.now();
  const bytes = await backup(member.channel);
  return { seconds: (performance.now() - startMs) / 1_000, sizeMb: bytes / 1e6 };
}

async function updates(context: PhaseContext, rate: number, mix: UpdateMix): Promise<Figures> {
  const { member, workload, options } = context;
  const { compactSeconds, seconds } = options;
  const load = { rate, mix, compactSeconds, hasReaders: true };
  let cpu: Figures = {};
  const done = await workload.withUpdates(load, async () => {
    const [server, client] = [cpuSeconds(member.pid), cpuSeconds(process.pid)];
    const percent = 100_000 / (await elapsedMs(() => sleep(seconds * 1_000)));
    cpu = {
      cpuPercent: (cpuSeconds(member.pid) - server) * percent,
      clientCpuPercent: (cpuSeconds(process.pid) - client) * percent,
    };
  });
  return {
    ...writeFigures(context, rate, done),
    ...cpu,
    missingEvents: done.missingEvents,
    pageMs: done.pageLatencies.count === 0 ? null : done.pageLatencies.quantile(0.5),
    countMs: done.countLatencies.count === 0 ? null : done.countLatencies.quantile(0.5),
    diskMb: member.diskMb(),
  };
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
  return { ...figures, ...writeFigures(context, rate, done) };
}

function writeFigures({ log }: PhaseContext, rate: number, done: Updates): Figures {
  const { latencies, lastError } = done.writer;
  const errors = done.writer.errors + done.backgroundErrors;
  if (errors > 0) log(`last error: ${lastError || done.lastBackgroundError}`);
  const [p50Ms, p99Ms] = [latencies.quantile(0.5), latencies.quantile(0.99)];
  return { rate, perSecond: done.perSecond, p50Ms, p99Ms, errors };
}

async function restart({ cluster, member, workload }: PhaseContext): Promise<Figures> {
  const pods = workload.resources[0];
  await cluster.kill(member);
  const ms = await elapsedMs(() => cluster.restart(member));
  expectCount('count after the restart', await count(member.channel, pods), pods.created);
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

function expectCount(what: string, actual: number, expected: number): void {
  if (actual !== expected) throw new Error(`${what} returned ${actual} objects, not ${expected}`);
}
