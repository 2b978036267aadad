/** Limits the CPU time of processes, each in its own cgroup of version 1 or 2. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { UsageError, messageOf } from '../../command.js';

/** The default period of 100 ms would stall a server for most of a heartbeat interval. */
const PERIOD_US = 20_000;
/** The kernel's smallest quota is 1 ms. */
const PERCENT_MIN = 5;
const REMOVE_TIMEOUT_MS = 5_000;

export class CpuLimit {
  readonly #groups: string[] = [];
  readonly #isV2: boolean;
  readonly #quotaUs: number;

  /** Creates `count` cgroups, which are removed when this process exits. */
  constructor(count: number, percent: number, root = '/sys/fs/cgroup') {
    if (percent < PERCENT_MIN)
      throw new UsageError(`--cpu-percent must be at least ${PERCENT_MIN}, got ${percent}`);
    this.#quotaUs = Math.round((PERIOD_US * percent) / 100);
    this.#isV2 = fs.existsSync(path.join(root, 'cgroup.controllers'));
    process.once('exit', () => this.#remove());
    try {
      for (let i = 0; i < count; i++) {
        const group = path.join(
          root,
          this.#isV2 ? '' : 'cpu',
          `conclave-storm-${process.pid}-${i}`,
        );
        fs.mkdirSync(group);
        this.#groups.push(group);
        if (!this.#isV2) write(group, 'cpu.cfs_period_us', PERIOD_US);
        // The generator must not take a server's share.
        write(group, this.#isV2 ? 'cpu.weight' : 'cpu.shares', this.#isV2 ? 10_000 : 102_400);
      }
      this.#setQuota(null);
    } catch (error) {
      throw new UsageError(
        `cannot limit the servers' CPU time: ${messageOf(error)}; run as root on Linux, with ` +
          `${root}/cpu mounted (cgroup v1) or cpu enabled in ${root}/cgroup.subtree_control (v2)`,
      );
    }
  }

  /** Limits each of `pids` while `work` runs. */
  async during<T>(pids: readonly number[], work: () => Promise<T>): Promise<T> {
    this.assign(pids);
    this.#setQuota(this.#quotaUs);
    return work().finally(() => this.#setQuota(null));
  }

  /** Moves each of `pids` into its cgroup. */
  assign(pids: readonly number[]): void {
    for (const [i, pid] of pids.entries()) write(this.#groups[i]!, 'cgroup.procs', pid);
  }

  #setQuota(us: number | null): void {
    for (const group of this.#groups) {
      if (this.#isV2) write(group, 'cpu.max', `${us ?? 'max'} ${PERIOD_US}`);
      else write(group, 'cpu.cfs_quota_us', us ?? -1);
    }
  }

  /** After an interrupt, a cgroup is busy until its killed server has exited. */
  #remove(): void {
    const endMs = performance.now() + REMOVE_TIMEOUT_MS;
    for (const group of this.#groups) {
      while (fs.existsSync(group)) {
        try {
          fs.rmdirSync(group);
        } catch (error) {
          if (performance.now() > endMs) return console.error(messageOf(error));
        }
      }
    }
  }
}

function write(group: string, file: string, value: string | number): void {
  fs.writeFileSync(path.join(group, file), String(value));
}
