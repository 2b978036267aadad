/** Runs the member's jobs on the continuous backup, within the disk space and memory that are free. */
import { mkdir, mkdtemp, rm, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { formatBytes } from '@conclave/base';
import type { NodeConfig } from '../config/node-config.js';
import {
  type JobInput,
  type JobName,
  type JobResult,
  runInChildProcess,
} from './archive-process.js';

const MIB = 1024 * 1024;
/** A restore must leave space for the member's own log and compactions. */
const DISK_FACTOR = 3;
const DISK_BYTES_MIN = 256 * MIB;
/** A restore has its own key index and caches. */
const MEMORY_BYTES_MIN = 512 * MIB;

/** The job did not run or was interrupted, which says nothing about the backup. */
export class JobSkipped extends Error {}

export class ArchiveJobs {
  /** Emptied at startup. */
  readonly directory: string;
  readonly #config: NodeConfig;
  readonly #stateBytes: () => number;
  readonly #stopped = new AbortController();
  /** Settles when the last job has ended. */
  #queue: Promise<unknown>;
  #verification: AbortController | null = null;

  constructor(config: NodeConfig, stateBytes: () => number) {
    this.#config = config;
    this.#stateBytes = stateBytes;
    this.directory = join(config.dataDir, 'backup-scratch');
    this.#queue = remove(this.directory);
  }

  get stopped(): AbortSignal {
    return this.#stopped.signal;
  }

  stop(): void {
    this.#stopped.abort();
  }

  /** Restores run one at a time. A user's restore interrupts a verification, which can take hours. */
  run<Name extends JobName>(name: Name, input: JobInput<Name>): Promise<JobResult<Name>> {
    const own = new AbortController();
    const signal = AbortSignal.any([this.stopped, own.signal]);
    if (name === 'list') return this.#start(name, input, this.directory, signal);
    if (name === 'verify') this.#verification = own;
    else this.#verification?.abort();
    const result: Promise<JobResult<Name>> = this.#queue.then(
      async (): Promise<JobResult<Name>> => {
        await this.#requireDiskSpace();
        await mkdir(this.directory, { recursive: true, mode: 0o700 });
        const scratch = await mkdtemp(join(this.directory, 'restore-'));
        try {
          return await this.#start(name, input, scratch, signal);
        } finally {
          await remove(scratch);
        }
      },
    );
    this.#queue = result.catch(() => undefined);
    return result;
  }

  async #start<Name extends JobName>(
    name: Name,
    input: JobInput<Name>,
    scratch: string,
    signal: AbortSignal,
  ): Promise<JobResult<Name>> {
    const { backupUrl: url, backupKeyFile, memoryLimit } = this.#config;
    const rss = process.memoryUsage.rss();
    const neededBytes = rss + Math.max(rss, MEMORY_BYTES_MIN);
    if (memoryLimit.bytes < neededBytes) {
      throw new JobSkipped(
        `reading the backup needs a memory limit of ${formatBytes(neededBytes)}`,
      );
    }
    const job = { name, source: { url, keyFile: backupKeyFile || null }, input };
    return runInChildProcess(job, scratch, signal).catch((error: unknown) => {
      throw signal.aborted ? new JobSkipped('it was interrupted') : error;
    });
  }

  async #requireDiskSpace(): Promise<void> {
    const { bavail, bsize } = await statfs(this.#config.dataDir);
    const neededBytes = DISK_BYTES_MIN + DISK_FACTOR * this.#stateBytes();
    if (bavail * bsize >= neededBytes) return;
    throw new JobSkipped(`a restore needs ${formatBytes(neededBytes)} of free disk space`);
  }
}

/** A leftover is removed at the next start. */
export function remove(path: string): Promise<void> {
  return rm(path, { recursive: true, force: true }).catch(() => undefined);
}
