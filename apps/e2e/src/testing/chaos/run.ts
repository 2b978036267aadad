/** Runs a chaos test: starts a cluster, injects a fault repeatedly, and reports the result. */
import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { Random } from '@conclave/base';
import {
  Shims,
  clockFault,
  diskError,
  diskStall,
  fullFileSystem,
  powerLoss,
  slowDisk,
} from './disk-faults.js';
import { type FaultInjector, PLAIN_FAULTS } from './faults.js';
import { membership } from './membership.js';
import { type ChaosTotals, ChaosCluster } from './chaos-cluster.js';
import { percentile } from '../cluster/load.js';

export interface ChaosOptions {
  /** Injected in turn. */
  readonly faults: readonly string[];
  readonly minutes: number;
  /** Maximum number of injections. */
  readonly rounds?: number;
  readonly seed: number;
  /** Default 3. */
  readonly members?: number;
  /** Pause between healing a fault and the next injection. */
  readonly restMs?: number;
  /** Pause between two requests of one client. */
  readonly pauseMs?: number;
  log(line: string): void;
}

export interface ChaosReport extends ChaosTotals {
  readonly rounds: number;
  readonly gapsMs: ReadonlyMap<string, readonly number[]>;
  readonly notes: readonly string[];
}

/** Small limits, so that log segments are recycled and snapshots are sent. */
const FLAGS = ['--log-segment-bytes', '1048576', '--snapshot-count', '2000'];
const SMALL_FS = 'small-fs';
/** Not part of `mixed`, because it changes the set of members. */
const MEMBERSHIP = 'membership';
const SMALL_FS_BYTES = '256m';

export const FAULT_NAMES: readonly string[] = [
  ...Object.keys(PLAIN_FAULTS),
  'disk-eio',
  'disk-enospc',
  'short-write',
  'power-loss',
  'slow-disk',
  'disk-stall',
  'clock',
  SMALL_FS,
  MEMBERSHIP,
  'mixed',
];

function systemFaults(shims: Shims): Readonly<Record<string, FaultInjector>> {
  return {
    'disk-eio': diskError(shims, 'EIO', false),
    'disk-enospc': diskError(shims, 'ENOSPC', false),
    'short-write': diskError(shims, 'ENOSPC', true),
    'power-loss': powerLoss(shims),
    'slow-disk': slowDisk(shims),
    'disk-stall': diskStall(shims),
    clock: clockFault(shims),
    [SMALL_FS]: fullFileSystem,
  };
}

/** Returns the reason why this machine cannot inject the fault, or null if it can. */
function unsupportedReason(fault: string, shims: Shims): string | null {
  if (fault in PLAIN_FAULTS || fault === 'mixed' || fault === MEMBERSHIP) return null;
  if (fault !== SMALL_FS) return shims.missing;
  if (process.getuid?.() !== 0) return 'mounting a file system requires root';
  return null;
}

/** Mounts a small file system and returns its path. */
function mountSmall(seed: number): string {
  const directory = join(tmpdir(), `conclave-small-fs-${process.pid}-${seed}`);
  mkdirSync(directory, { recursive: true });
  const args = ['-t', 'tmpfs', '-o', `size=${SMALL_FS_BYTES},mode=0700`, 'tmpfs', directory];
  const mounted = spawnSync('mount', args, { encoding: 'utf8' });
  if (mounted.status !== 0) throw new Error(`mount: ${mounted.stderr}`);
  return directory;
}

/** Throws if a check fails. Returns a reason instead of a report if the fault is not supported. */
export async function runChaos(options: ChaosOptions): Promise<ChaosReport | string> {
  const random = new Random(options.seed);
  const shims = new Shims();
  const [reason] = options.faults.flatMap((fault) => unsupportedReason(fault, shims) ?? []);
  let small: string | null = null;
  let chaos: ChaosCluster | null = null;
  try {
    if (reason !== undefined) return reason;
    if (options.faults.includes(SMALL_FS)) small = mountSmall(options.seed);
    const firstDataDir = small === null ? {} : { firstDataDir: join(small, 'm1') };
    chaos = await ChaosCluster.start(
      { flags: FLAGS, members: options.members ?? 3, ...firstDataDir },
      random,
      options.pauseMs,
    );
    return await rounds(chaos, options, shims);
  } catch (error) {
    if (chaos !== null) printLogs(chaos, options);
    throw error;
  } finally {
    await chaos?.stop();
    if (small !== null) spawnSync('umount', [small]);
    shims.remove();
  }
}

function pickFault(name: string, shims: Shims, random: Random): [string, FaultInjector] {
  if (name === MEMBERSHIP) return [name, membership];
  const below = systemFaults(shims);
  const known: Readonly<Record<string, FaultInjector>> = { ...PLAIN_FAULTS, ...below };
  if (name !== 'mixed') return [name, known[name] as FaultInjector];
  const excluded = new Set([SMALL_FS, 'slow-disk', 'clock', 'partition-one-way']);
  const names = Object.keys(shims.missing === null ? known : PLAIN_FAULTS);
  const picked = random.pick(names.filter((one) => !excluded.has(one)));
  return [picked, known[picked] as FaultInjector];
}

async function rounds(
  chaos: ChaosCluster,
  options: ChaosOptions,
  shims: Shims,
): Promise<ChaosReport> {
  const endMs = performance.now() + options.minutes * 60_000;
  let count = 0;
  await pause(500);
  while (count < (options.rounds ?? Infinity) && performance.now() < endMs) {
    const wanted = options.faults[count % options.faults.length] as string;
    const [name, fault] = pickFault(wanted, shims, chaos.random);
    count++;
    const startMs = performance.now();
    try {
      await fault(chaos);
      await chaos.settle();
    } catch (error) {
      throw new Error(`round ${count}, ${name}: ${(error as Error).message}`, { cause: error });
    }
    const tookMs = Math.round(performance.now() - startMs);
    options.log(`round ${count}: ${name}, ${tookMs} ms, at revision ${chaos.checker.head}`);
    await pause(options.restMs ?? 500);
  }
  const totals = await chaos.finish();
  return { ...totals, rounds: count, gapsMs: chaos.gapsMs, notes: chaos.notes };
}

/** Prints the end of each process's log. */
function printLogs(chaos: ChaosCluster, options: ChaosOptions): void {
  for (const p of [...chaos.cluster.members, ...chaos.cluster.gateways]) {
    options.log(`--- ${p.name} (${JSON.stringify(p.process.exit)})`);
    // Omit the health checks with which the test polls the process.
    const lines = p.process.output.split('\n').filter((line) => !line.includes('/health'));
    options.log(lines.join('\n').slice(-4_000));
  }
}

export function reportLines(options: ChaosOptions, report: ChaosReport): string[] {
  const ms = (list: readonly number[], share: number): string =>
    `${Math.round(percentile(list, share))} ms`;
  return [
    `${options.faults.join()}, seed ${options.seed}: ${report.rounds} rounds, nothing lost`,
    `${report.writes} writes, ${report.reads} reads, ${report.keepalives} keepalives checked, ` +
      `to revision ${report.revision}`,
    report.history.length > 0
      ? `Porcupine found ${report.history.length} operations linearizable`
      : 'Porcupine did not run; .ci/run builds it',
    ...[...report.gapsMs].map(
      ([kind, list]) =>
        `writes back, ${kind} (${list.length}): p50 ${ms(list, 0.5)}, p99 ${ms(list, 0.99)}, ` +
        `max ${ms(list, 1)}`,
    ),
    ...report.notes,
    ...[...report.errors]
      .sort((a, b) => b[1] - a[1])
      .slice(0, 8)
      .map(([text, n]) => `${n} times ${text}`),
  ];
}
