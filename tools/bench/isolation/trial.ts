/** Runs one scenario on a new cluster, within limits on time and memory. */
import { type ChildProcess, fork } from 'node:child_process';
import * as path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Gateway } from '../fleet.mjs';
import { Channel } from '../kubernetes/channel.js';
import { Cluster, type Member, type Program } from '../kubernetes/cluster.js';
import { messageOf } from '../kubernetes/polling.js';
import { status } from '../kubernetes/requests.js';
import type { Figures } from '../report/results.cjs';
import { residentMib } from '../resource-usage.mjs';
import type { AggressorOptions } from './aggressors.js';
import { type Cause, MEMORY_MIB_MAX, TRIAL_MS_MAX } from './scenarios.js';
import { SLOW_DISK_MS, recoverySeconds, slowDown, withDiskShim } from './slow-disk.js';
import { LEAD_IN_MS, observe, p99Of } from './steady-client.js';

export interface TrialOptions extends Omit<AggressorOptions, 'port'> {
  readonly members: number;
  readonly hasGateway: boolean;
  readonly log: (line: string) => void;
}

const WATCHDOG_MS = 100;
const WARM_UP_MS = 5_000;
const QUIET_MS = 3_000;

export class Trial {
  readonly #cluster: Cluster;
  readonly #cause: Cause;
  readonly #options: TrialOptions;
  #channels: Channel[] = [];
  #gateway: Gateway | null = null;
  #aggressor: ChildProcess | null = null;
  #peakMib = 0;

  /** `stop` removes `directory`. */
  constructor(directory: string, program: Program, cause: Cause, options: TrialOptions) {
    const shimmed = 'slowDisk' in cause ? withDiskShim(program, directory) : program;
    this.#cluster = new Cluster(directory, shimmed);
    this.#cause = cause;
    this.#options = options;
  }

  /** If the trial does not complete, the only figure is `outOfMemory`, `timedOut` or `failed`. */
  async run(): Promise<Figures> {
    const endMs = performance.now() + TRIAL_MS_MAX;
    let timer: NodeJS.Timeout | undefined;
    const watchdog = new Promise<Figures>((resolve, reject) => {
      timer = setInterval(() => {
        try {
          this.#sampleMemory();
        } catch (error) {
          reject(error);
        }
        if (this.#peakMib > MEMORY_MIB_MAX) resolve({ outOfMemory: 1 });
        if (performance.now() > endMs) resolve({ timedOut: 1 });
      }, WATCHDOG_MS);
    });
    try {
      return await Promise.race([this.#measure(), watchdog]);
    } catch (error) {
      this.#options.log(`FAILED: ${messageOf(error)}`);
      return { failed: 1 };
    } finally {
      clearInterval(timer);
    }
  }

  async stop(): Promise<void> {
    this.#aggressor?.kill('SIGKILL');
    for (const channel of this.#channels) channel.close();
    await this.#cluster.stop();
  }

  async #measure(): Promise<Figures> {
    await this.#start();
    const quiet = await observe(this.#channels, WARM_UP_MS, () => sleep(QUIET_MS));
    const quietP99Ms = p99Of(quiet.latencies);
    const disturb = await this.#prepare();
    const { term } = await this.#leadership();
    this.#peakMib = 0;
    let figures: Figures = {};
    const seen = await observe(this.#channels, LEAD_IN_MS, async () => (figures = await disturb()));
    if (seen.errors > 0) this.#options.log(`last error: ${seen.lastError}`);
    if ('slowDisk' in this.#cause) {
      figures.recoverySeconds = recoverySeconds(seen.latencies, quietP99Ms);
    }
    const p99Ms = p99Of(seen.latencies);
    return {
      errors: seen.errors,
      lostLeases: seen.lostLeases,
      elections: (await this.#leadership()).term - term,
      quietP99Ms,
      p99Ms,
      p99Ratio: p99Ms / quietP99Ms,
      longestMs: seen.latencies.reduce((longest, ms) => Math.max(longest, ms), 0),
      memoryMib: this.#peakMib,
      ...figures,
    };
  }

  async #start(): Promise<void> {
    await this.#cluster.bootstrap(this.#options.members);
    if (this.#options.hasGateway) this.#gateway = await this.#cluster.startGateway();
    const ports = this.#cluster.members.map(({ address }) => address.port);
    this.#channels = (this.#gateway ? [this.#gateway.port] : ports).map((at) => new Channel(at));
  }

  /** Returns the function that runs the disturbance. */
  async #prepare(): Promise<() => Promise<Figures>> {
    const cause = this.#cause;
    const { leader } = await this.#leadership();
    if ('slowDisk' in cause) {
      const follower = this.#cluster.members.find((member) => member !== leader)!;
      return () => {
        slowDown(cause.slowDisk === 'leader' ? leader : follower);
        return sleep(SLOW_DISK_MS, {});
      };
    }
    const { seconds, scale } = this.#options;
    const options = { port: this.#gateway?.port ?? leader.address.port, seconds, scale };
    const args = [path.join(__dirname, 'aggressor-main.ts'), cause.aggressor];
    const child = fork(path.join(__dirname, '../../run.cjs'), [...args, JSON.stringify(options)]);
    this.#aggressor = child;
    await nextMessage(child);
    return () => {
      child.send({});
      return nextMessage(child).finally(() => child.kill('SIGKILL'));
    };
  }

  #leadership(): Promise<{ leader: Member; term: number }> {
    const { members } = this.#cluster;
    return this.#cluster.retry('finding the leader', async () => {
      const statuses = await Promise.all(members.map(({ channel }) => status(channel)));
      const leader = members[statuses.findIndex((one) => one.id === one.leader)];
      if (leader === undefined) throw new Error('no member is the leader');
      return { leader, term: Math.max(...statuses.map(({ term }) => term)) };
    });
  }

  /** Throws if a server has exited. */
  #sampleMemory(): void {
    const servers = [...this.#cluster.members, ...(this.#gateway ? [this.#gateway] : [])];
    for (const { child } of servers) {
      if (child.ended !== null)
        throw new Error(`a server exited (${child.ended}): ${child.output}`);
      try {
        this.#peakMib = Math.max(this.#peakMib, residentMib(child.process.pid!));
      } catch {
        // The process is exiting. The next sample reports that, with its output.
      }
    }
  }
}

function nextMessage(child: ChildProcess): Promise<Figures> {
  return new Promise((resolve, reject) => {
    child.once('message', (figures) => resolve(figures as Figures));
    child.once('exit', (code, signal) => {
      reject(new Error(`the aggressor exited (${signal ?? code})`));
    });
  });
}
