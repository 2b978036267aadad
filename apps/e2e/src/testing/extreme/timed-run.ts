/** Runs a shape against three member processes, and measures their CPU time and memory. Linux only. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Random } from '@conclave/base';
import { GrpcChannel } from '@conclave/grpc-client';
import { MaintenanceService, V2Service } from '@conclave/wire';
import { type MemberSlot, TestCluster } from '../cluster/cluster.js';
import { freePorts } from '../ports.js';
import { type Measurement, REQUEST_BYTES_MAX, type Shape, TXN_OPS_MAX, Target } from './shape.js';

const MEMORY_LIMIT_MIB = 256;
/** Detects a hang. */
const TIMEOUT_MS = 180_000;
const MS_PER_CLOCK_TICK = 10;
const PEAK = /VmHWM:\s*(\d+)/;
const FLAGS = [
  `--memory-limit=${MEMORY_LIMIT_MIB}MiB`,
  `--max-request-bytes=${REQUEST_BYTES_MAX}`,
  `--max-txn-ops=${TXN_OPS_MAX}`,
  '--enable-v2',
  '--bcrypt-cost=4',
  // Otherwise a new cluster rejects membership changes for five seconds.
  '--strict-reconfig-check=false',
];

/** Returns a number from a file in /proc, or 0 if the process has exited. */
function readProc({ process }: MemberSlot, file: string, pattern: RegExp): number {
  try {
    const [, ...numbers] = pattern.exec(readFileSync(`/proc/${process.pid}/${file}`, 'utf8')) ?? [];
    return numbers.reduce((sum, text) => sum + Number(text), 0);
  } catch {
    return 0;
  }
}

function cpuMs({ members }: TestCluster): number {
  const ticks = members.map((member) => readProc(member, 'stat', /\) (?:\S+ ){11}(\d+) (\d+)/));
  return ticks.reduce((a, b) => a + b) * MS_PER_CLOCK_TICK;
}

function largestMib({ members }: TestCluster, field: RegExp): number {
  return Math.max(...members.map((member) => readProc(member, 'status', field) >> 10));
}

function withTimeout<T>(work: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error('timed out')), TIMEOUT_MS);
    void work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

export async function timedRun(shape: Shape, n: number, random: Random): Promise<Measurement> {
  const cluster = await TestCluster.start({
    members: 3,
    failover: true,
    flags: FLAGS,
    before: async ({ members, directory }) => {
      for (const one of members)
        one.flags = ['--backup-dir', join(directory, `${one.name}-backups`)];
    },
  });
  const { clientUrl } = random.pick(cluster.members);
  const channel = new GrpcChannel(clientUrl);
  const target = new Target({
    random,
    channel: () => channel,
    endpoint: new URL(clientUrl).host,
    unusedUrl: `http://127.0.0.1:${(await freePorts(1)).join()}`,
  });
  const term = async (): Promise<number> => (await target.call(MaintenanceService.status)).raftTerm;
  const failures: string[] = [];
  const failed = (prefix: string) => (error: Error) =>
    void failures.push(prefix + error.message.slice(0, 300));
  let work = 0;
  const measure = async (): Promise<void> => {
    // A v2 request waits until the new cluster has raised its feature number.
    await target.call(V2Service.do, { method: 'GET' });
    const firstTerm = await term();
    const measured = await shape.prepare(target, n);
    const startMs = cpuMs(cluster);
    await measured().catch(failed(''));
    // The health check is a linearizable read, so every member has applied the requests.
    await cluster.ready();
    work = cpuMs(cluster) - startMs;
    if (!target.movesLeader && (await term()) !== firstTerm) failures.push('election');
  };
  try {
    await withTimeout(measure()).catch(failed(''));
    channel.close();
    for (const { name, process } of cluster.members) {
      if (process.exit !== null) failures.push(`crash of ${name}: ${JSON.stringify(process.exit)}`);
    }
    const peaks = [largestMib(cluster, PEAK)];
    await Promise.all(cluster.members.map(({ process }) => process.stop('SIGKILL')));
    for (const member of cluster.members) cluster.startMember(member);
    await cluster.ready().catch(failed('failed restart: '));
    peaks.push(largestMib(cluster, PEAK));
    const mapped = largestMib(cluster, /RssFile:\s*(\d+)/);
    const detail = `${peaks[0]} MiB, ${peaks[1]} MiB after a restart, including ${mapped} MiB of program files`;
    if (Math.max(...peaks) > MEMORY_LIMIT_MIB) failures.push('memory above the limit');
    return { work, detail, failures, called: target.called };
  } finally {
    await cluster.stop();
  }
}
