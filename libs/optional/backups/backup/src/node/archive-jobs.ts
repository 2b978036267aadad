/** Runs the member's jobs on the continuous backup, within the disk space and memory that are free. */
import { mkdir, mkdtemp, rm, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { formatBytes } from '@conclave/base';
import type { Member } from '@conclave/member';
import type { AssembledNode, NodeConfig } from '@conclave/node';
import {
  type JobInput,
  type JobName,
  type JobOutcome,
  JobSkipped,
  runInChildProcess,
} from './archive-process.js';
import { MemoryGuard } from './memory-guard.js';
import type { VerificationStatus } from './verification-status.js';

const MIB = 1024 * 1024;
/** A restore must leave space for the member's own log and compactions. */
const DISK_FACTOR = 3;
const DISK_BYTES_MIN = 256 * MIB;

export class ArchiveJobs {
  /** Emptied at startup. */
  readonly directory: string;

  readonly member: Member;
  readonly verifications: VerificationStatus;
  readonly #config: NodeConfig;
  readonly #home: AssembledNode['opened']['home'];
  readonly #guard: MemoryGuard;
  readonly #stopped = new AbortController();
  /** Settles when the last job has ended. */
  #queue: Promise<unknown>;
  #verification: AbortController | null = null;

  constructor({ config, member, opened }: AssembledNode, verifications: VerificationStatus) {
    this.#home = opened.home;
    this.#config = config;
    this.member = member;
    this.verifications = verifications;
    this.#guard = new MemoryGuard(config.memoryLimit.bytes);
    void verifications.follow(this.stopped);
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
  run<Name extends JobName>(name: Name, input: JobInput<Name>): Promise<JobOutcome<Name>> {
    const own = new AbortController();
    const signal = AbortSignal.any([this.stopped, own.signal]);
    if (name === 'list') return this.#start(name, input, this.directory, signal);
    if (name === 'verify') this.#verification = own;
    else this.#verification?.abort();
    const result: Promise<JobOutcome<Name>> = this.#queue.then(
      async (): Promise<JobOutcome<Name>> => {
        await this.#home.checkInPlace();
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

  #start<Name extends JobName>(
    name: Name,
    input: JobInput<Name>,
    scratch: string,
    signal: AbortSignal,
  ): Promise<JobOutcome<Name>> {
    const { backupUrl: url, backupKeyFile } = this.#config;
    const job = { name, source: { url, keyFile: backupKeyFile || null }, input };
    return runInChildProcess(job, scratch, signal, this.#guard);
  }

  async #requireDiskSpace(): Promise<void> {
    const { bavail, bsize } = await statfs(this.#config.dataDir);
    const neededBytes = DISK_BYTES_MIN + DISK_FACTOR * this.member.replica.engine.sizeBytes().total;
    if (bavail * bsize >= neededBytes) return;
    throw new JobSkipped(`a restore needs ${formatBytes(neededBytes)} of free disk space`);
  }
}

/** A leftover is removed at the next start. */
export function remove(path: string): Promise<void> {
  return rm(path, { recursive: true, force: true }).catch(() => undefined);
}
