/** Runs three members under the Kubernetes workload and faults, and collects the violations. */
import { setTimeout as sleep } from 'node:timers/promises';
import { MaintenanceService } from '@conclave/wire';
import type { Cluster } from '../../bench/cluster.js';
import { log, messageOf } from '../../command.js';
import type { Resources } from '../../bench/kubernetes/resources.js';
import {
  API_SERVERS,
  EVENTS_TIMEOUT_MS,
  POD_HEAVY,
  type Updates,
  Workload,
} from '../../bench/kubernetes/workload.js';
import { elapsedMs } from '../../bench/load.js';
import { digits, whole } from '../../bench/page.js';
import { diskMb, residentMib } from '../../bench/resource-usage.js';
import { FAULTS, type FaultName, faultAt } from './faults.js';
import { growthOf } from './growth.js';
import { WriteChecker } from './write-checker.js';

export interface SoakOptions {
  readonly seconds: number;
  readonly rate: number;
  readonly faults: number;
  readonly downSeconds: number;
  readonly compactSeconds: number;
  readonly growthPercent: number;
  /** Growth is only reported in a shorter run, in which the caches and the log are still filling. */
  readonly growthSecondsMin: number;
}

const SAMPLES = 720;
const SAMPLE_MS_MIN = 250;
const VIOLATIONS_MAX = 20;
const SERIES = [
  ['firstMemoryMib', 'memory of the member that is never killed', 'MiB'],
  ['memoryMib', 'memory of the largest member', 'MiB'],
  ['diskMb', 'largest data directory', 'MB'],
] as const;

type Sample = Record<'seconds' | (typeof SERIES)[number][0], number>;

export class Soak {
  readonly violations: string[] = [];
  readonly summary: string[] = [];
  readonly samples: Sample[] = [];
  readonly #cluster: Cluster;
  readonly #options: SoakOptions;
  readonly #faults = new Map<FaultName, number>();
  #hashComparisons = 0;

  constructor(cluster: Cluster, options: SoakOptions) {
    this.#cluster = cluster;
    this.#options = options;
  }

  /** Never rejects: a failure to finish is a violation. */
  async run(resources: Resources): Promise<void> {
    const checker = new WriteChecker(resources, API_SERVERS, this.#report);
    const workload = new Workload({ urls: this.#cluster.urls }, resources, checker);
    await this.#runWorkload(workload, checker).catch((error) => this.#report(messageOf(error)));
    workload.close();
  }

  async #runWorkload(workload: Workload, checker: WriteChecker): Promise<void> {
    const { rate, compactSeconds } = this.#options;
    await workload.fill(workload.resources[0].count);
    log(`created ${whole(workload.objects)} objects`);
    checker.watchFrom(await this.#cluster.first.connection.revision());
    const load = { rate, mix: POD_HEAVY, compactSeconds, hasReaders: true };
    const updates = await workload.withUpdates(load, (running) => this.#injectFaults(running));
    if (updates.missingEvents > 0) {
      const when = `${EVENTS_TIMEOUT_MS / 1_000} s after the last write`;
      this.#report(`watch delay: ${whole(updates.missingEvents)} events had not arrived ${when}`);
    }
    checker.checkEvents(updates.endRevision);
    for (const { name, connection } of this.#cluster.members) {
      for (const resource of workload.resources) {
        const found = await resource.list(connection, (one) =>
          checker.checkStored(name, resource, one),
        );
        if (found === resource.count) continue;
        this.#report(`lost write: ${name} has ${found} ${resource.name}, not ${resource.count}`);
      }
    }
    await this.#compareHashes();
    this.#cluster.assertRunning();
    this.#summarize(updates, workload.errors, checker);
    this.#checkGrowth();
  }

  /** Spreads the faults evenly over the run. Ends early after a violation. */
  async #injectFaults(updates: Updates): Promise<void> {
    const { seconds, faults, downSeconds } = this.#options;
    const startMs = performance.now();
    const elapsed = (): number => (performance.now() - startMs) / 1_000;
    const sampleMs = Math.max(SAMPLE_MS_MIN, (1_000 * seconds) / SAMPLES);
    const timer = setInterval(() => this.#sample(elapsed()), sampleMs);
    try {
      for (let i = 0; i <= faults; i++) {
        while (elapsed() < (seconds * (i + 1)) / (faults + 1) && this.violations.length === 0) {
          this.#cluster.assertRunning();
          await sleep(SAMPLE_MS_MIN);
        }
        if (i === faults || this.violations.length > 0) return;
        const name = faultAt(i, faults);
        let target = '';
        const ms = await elapsedMs(async () => {
          target = await FAULTS[name](this.#cluster, () => sleep(downSeconds * 1_000));
        });
        this.#faults.set(name, (this.#faults.get(name) ?? 0) + 1);
        // Hashes are comparable only between two compactions.
        updates.isCompactionPaused = true;
        await this.#compareHashes();
        updates.isCompactionPaused = false;
        const { memoryMib = 0, diskMb = 0 } = this.samples.at(-1) ?? {};
        const usage = `${memoryMib} MiB of memory, ${whole(diskMb)} MB of disk`;
        const writes = whole(updates.writes.succeeded);
        log(`${name} (${target}) took ${digits(ms / 1_000)} s; ${writes} updates, ${usage}`);
      }
    } finally {
      clearInterval(timer);
    }
  }

  #sample(seconds: number): void {
    const { members } = this.#cluster;
    if (members[0]!.process.exit !== null) return;
    const memory = members.map(({ process }) => residentMib(process.pid));
    const [firstMemoryMib, memoryMib] = [memory[0]!, Math.max(...memory)];
    const largestMb = Math.max(...members.map(({ dataDir }) => diskMb(dataDir)));
    this.samples.push({ seconds, firstMemoryMib, memoryMib, diskMb: largestMb });
  }

  async #compareHashes(): Promise<void> {
    const { members } = this.#cluster;
    const { revision, hashes } = await this.#cluster.retry('comparing hashes', async () => {
      const at = await members[0]!.connection.revision();
      const all = await Promise.all(
        members.map(async ({ connection }) => {
          // A linearizable read waits until the member has applied the revision.
          await connection.revision();
          return connection.call(MaintenanceService.hashKV, { revision: at });
        }),
      );
      if (new Set(all.map(({ compactRevision }) => compactRevision)).size > 1) {
        throw new Error('the members have different compaction revisions');
      }
      return { revision: at, hashes: all.map(({ hash }) => hash) };
    });
    this.#hashComparisons++;
    if (new Set(hashes).size === 1) return;
    const each = members.map(({ name }, i) => `${name} ${hashes[i]}`).join(', ');
    this.#report(`HashKV differs at revision ${revision}: ${each}`);
  }

  #summarize({ writes, watchers }: Updates, errors: number, checker: WriteChecker): void {
    const faults = [...this.#faults].map(([name, count]) => `${name} ${count}`);
    for (const { compactRevision } of watchers) {
      if (compactRevision > 0)
        this.#report(`a watch was canceled by compaction ${compactRevision}`);
    }
    this.summary.push(
      `updates: ${whole(writes.succeeded)} acknowledged, ${whole(writes.perSecond)} per second ` +
        `of ${whole(this.#options.rate)} offered; ${whole(errors)} attempts failed and were retried`,
      `write latency, including outages: p50 ${digits(writes.latencyMs(50))} ms, ` +
        `p99 ${digits(writes.latencyMs(99))} ms, maximum ${digits(writes.latencyMs(100))} ms`,
      `events per API server: ${checker.events.map(whole).join('; ')}`,
      `faults: ${faults.join(', ') || 'none'}`,
      `HashKV comparisons: ${this.#hashComparisons}`,
    );
  }

  #checkGrowth(): void {
    const { seconds, growthPercent, growthSecondsMin } = this.#options;
    if (this.samples.length < 4) return;
    const isChecked = seconds >= growthSecondsMin;
    for (const [figure, title, unit] of SERIES) {
      const values = this.samples.map((sample) => sample[figure]);
      const { early, late, isFlat } = growthOf(values, growthPercent);
      const text = `${title}: ${whole(early)} ${unit} in the second quarter, ${whole(late)} in the last`;
      this.summary.push(isChecked ? text : `${text} (too short to check)`);
      if (isChecked && !isFlat) this.#report(`growth above ${growthPercent}%: ${text}`);
    }
  }

  readonly #report = (violation: string): void => {
    if (this.violations.length < VIOLATIONS_MAX) this.violations.push(violation);
  };
}
