/** Runs one scenario on a new cluster, within limits on time and memory. */
import { type ChildProcess, execFileSync, fork } from 'node:child_process';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { LeaseService } from '@conclave/wire';
import type { MemberSlot } from '../../../apps/e2e/src/testing/cluster/cluster.js';
import { tool } from '../../../apps/e2e/src/testing/process.js';
import { Cluster, type Program } from '../cluster.js';
import { log, messageOf } from '../../command.js';
import { type Connection, withConnections } from '../connection.js';
import { KeySpace } from '../key-load.js';
import { Load } from '../load.js';
import { residentMib } from '../resource-usage.js';
import { type Figures, GATEWAY, sum } from '../results.js';
import { LEAD_IN_MS } from './aggressors.js';
import { type Cause, MEMORY_MIB_MAX, SYNC_DELAY_MS, TRIAL_MS_MAX } from './report.js';

type TrialOptions = Readonly<Record<'members' | 'seconds' | 'scale', number>>;
type ConnectionAt = (index: number) => Connection;

const WATCHDOG_MS = 100;
const WARM_UP_MS = 5_000;
const QUIET_MS = 3_000;
const SLOW_DISK_MS = 15_000;
/** There are enough clients for a stall of 20 seconds. */
const WRITES = { rate: 500, clients: 10_000 };
const LEASES = 10;
const LEASE_TTL_SECONDS = 5;
const RECOVERY = { windowWrites: 3 * WRITES.rate, stepWrites: WRITES.rate / 10, p99Ratio: 2 };

/** If the trial does not complete, the only figure is `outOfMemory`, `timedOut` or `failed`. */
export function runTrial(program: Program, cause: Cause, options: TrialOptions): Promise<Figures> {
  const setup = {
    members: options.members,
    gateways: program.name === GATEWAY ? 1 : 0,
    ...('slowDisk' in cause && { configure: loadDiskShim }),
  };
  const run = (cluster: Cluster) => new Trial(cluster, cause, options).run();
  return Cluster.run(program, setup, run).catch((error: unknown) => {
    log(`FAILED: ${messageOf(error)}`);
    return { failed: 1 };
  });
}

/** The member's syncs are delayed once the file `DATA_DIR.slow` exists. */
function loadDiskShim(member: MemberSlot): void {
  const shim = path.join(member.dataDir, '../disk-faults.so');
  if (!fs.existsSync(shim)) {
    execFileSync(process.execPath, [...tool('fault-injection/build.ts'), shim]);
  }
  const FAULT_DELAY_FILE = `${member.dataDir}.slow`;
  member.env = { LD_PRELOAD: shim, FAULT_DELAY_MS: String(SYNC_DELAY_MS), FAULT_DELAY_FILE };
}

class Trial {
  readonly #ended = new AbortController();
  #peakMib = 0;
  #token: string | undefined;

  constructor(
    readonly cluster: Cluster,
    readonly cause: Cause,
    readonly options: TrialOptions,
  ) {}

  async run(): Promise<Figures> {
    if ('hasAuth' in this.cause) this.#token = await this.cluster.login();
    const gateway = this.cluster.harness.gateways[0];
    const urls = gateway ? [gateway.clientUrl] : this.cluster.urls;
    const measured = withConnections({ urls, token: this.#token }, urls.length, (at) =>
      this.#measure(at),
    );
    return Promise.race([measured, this.#watchdog()]).finally(() => this.#ended.abort());
  }

  async #watchdog(): Promise<Figures> {
    const { members, gateways } = this.cluster.harness;
    for (const endMs = performance.now() + TRIAL_MS_MAX; performance.now() < endMs;) {
      await sleep(WATCHDOG_MS, undefined, { signal: this.#ended.signal });
      this.cluster.assertRunning();
      const sizes = [...members, ...gateways].map((server) => residentMib(server.process.pid));
      this.#peakMib = Math.max(this.#peakMib, ...sizes);
      if (this.#peakMib > MEMORY_MIB_MAX) return { outOfMemory: 1 };
    }
    return { timedOut: 1 };
  }

  async #measure(at: ConnectionAt): Promise<Figures> {
    const quietP99Ms = p99Of((await observe(at, WARM_UP_MS, () => sleep(QUIET_MS, {}))).latencies);
    const disturb = await this.#prepare();
    const { term } = await this.cluster.leadership();
    this.#peakMib = 0;
    const { latencies, figures } = await observe(at, LEAD_IN_MS, disturb);
    const p99Ms = p99Of(latencies);
    return {
      ...figures,
      elections: (await this.cluster.leadership()).term - term,
      quietP99Ms,
      p99Ms,
      p99Ratio: p99Ms / quietP99Ms,
      longestMs: Math.max(...latencies),
      memoryMib: this.#peakMib,
      ...('slowDisk' in this.cause && { recoverySeconds: recoverySeconds(latencies, quietP99Ms) }),
    };
  }

  /** Returns the function that runs the disturbance. */
  async #prepare(): Promise<() => Promise<Figures>> {
    const { cause, cluster } = this;
    const { leader } = await cluster.leadership();
    if ('slowDisk' in cause) {
      const follower = cluster.members.find((member) => member !== leader)!;
      return () => {
        fs.writeFileSync(`${(cause.slowDisk === 'leader' ? leader : follower).dataDir}.slow`, '');
        return sleep(SLOW_DISK_MS, {});
      };
    }
    const urls = [(cluster.harness.gateways[0] ?? leader).clientUrl];
    const [loader, file] = tool('bench/isolation/aggressors.ts') as [string, string];
    const args = [
      file,
      cause.aggressor,
      JSON.stringify({ ...this.options, urls, token: this.#token }),
    ];
    const child = fork(loader, args, { signal: this.#ended.signal, killSignal: 'SIGKILL' });
    await nextMessage(child);
    return () => {
      child.send({});
      return nextMessage(child).finally(() => child.kill('SIGKILL'));
    };
  }
}

function nextMessage(child: ChildProcess): Promise<Figures> {
  return new Promise((resolve, reject) => {
    child.once('message', resolve).once('error', reject);
    child.once('exit', (code, signal) =>
      reject(new Error(`the aggressor exited (${signal ?? code})`)),
    );
  });
}

/**
 * Runs the well-behaved client, which writes in an open loop, renews leases and never retries. It starts
 * `leadInMs` before `during`. Returns the later latencies, in the order in which the writes were due.
 */
async function observe(at: ConnectionAt, leadInMs: number, during: () => Promise<Figures>) {
  const grant = () => at(0).call(LeaseService.leaseGrant, { TTL: LEASE_TTL_SECONDS });
  const leases = await Promise.all(Array.from({ length: LEASES }, grant));
  const lost = new Set<bigint>();
  // Each lease is always renewed on the same connection, as on a keepalive stream.
  const renew = async (_: number, index: number): Promise<void> => {
    const { ID } = leases[index % LEASES]!;
    const response = await at(index % LEASES).send(LeaseService.leaseKeepAlive, { ID });
    if (LeaseService.leaseKeepAlive.response.decode(response).TTL <= 0) lost.add(ID);
  };
  const keys = new KeySpace(1_000, 256, '/steady/', 7);
  const answered: number[] = [];
  const writes = new Load(WRITES, (_, index, dueMs) =>
    keys
      .put(at(index), index % keys.count)
      .finally(() => (answered[index] = performance.now() - dueMs)),
  );
  const loads = [writes, new Load({ ...WRITES, rate: LEASES }, renew)];
  const figures = await sleep(leadInMs)
    .then(during)
    .finally(() => loads.forEach((load) => void load.finish()));
  loads.push(new Load({ clients: LEASES, total: LEASES, seconds: 1 }, renew));
  for (const load of loads) await load.done;
  for (const { ID } of leases)
    at(0)
      .send(LeaseService.leaseRevoke, { ID })
      .catch(() => undefined);
  for (const { failed, lastError } of loads) if (failed > 0) log(`last error: ${lastError}`);
  const latencies = Array.from({ length: writes.sent }, (_, index) => {
    return answered[index] ?? performance.now() - writes.startMs - (1_000 * index) / WRITES.rate;
  });
  const errors = sum(loads.map(({ failed }) => failed));
  return {
    latencies: latencies.slice((leadInMs * WRITES.rate) / 1_000),
    figures: { errors, lostLeases: lost.size, ...figures },
  };
}

function p99Of(latencies: readonly number[]): number {
  return latencies.toSorted((a, b) => a - b)[Math.ceil(0.99 * latencies.length) - 1]!;
}

/** Returns the start of the first window whose p99 is acceptable, or null if there is none. */
export function recoverySeconds(latencies: readonly number[], quietP99Ms: number): number | null {
  const { windowWrites, stepWrites, p99Ratio } = RECOVERY;
  for (let from = 0; from + windowWrites <= latencies.length; from += stepWrites) {
    const p99Ms = p99Of(latencies.slice(from, from + windowWrites));
    if (p99Ms <= p99Ratio * quietP99Ms) return from / WRITES.rate;
  }
  return null;
}
