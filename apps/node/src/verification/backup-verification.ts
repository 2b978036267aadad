/**
 * Proves on a schedule that the continuous backup restores this cluster's state (ADR 21). One follower
 * does the work, or the leader if it is alone.
 */
import { mkdir, rm, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { formatId } from '@conclave/archive';
import { type Probe, formatBytes } from '@conclave/base';
import type { HashResult } from '@conclave/mvcc';
import type { Replica } from '@conclave/replica';
import type { NodeConfig } from '../config/node-config.js';
import { verifyInChildProcess } from './verification-process.js';

/** The longest delay of the first attempt after a start, and of a check whose turn it is. */
const POLL_MS_MAX = 600_000;
/** The longest delay after an attempt that did not succeed. */
const RETRY_MS_MAX = 3_600_000;
const MIB = 1024 * 1024;
/** The restore must leave space for the member's own log and compactions. */
const DISK_FACTOR = 3;
const DISK_BYTES_MIN = 256 * MIB;
/** The restore has its own key index and caches. */
const MEMORY_BYTES_MIN = 512 * MIB;
const RESULTS = ['success', 'failure', 'skipped'] as const;

type Result = (typeof RESULTS)[number];

export class BackupVerification {
  readonly #config: NodeConfig;
  readonly #replica: Replica;
  readonly #probe: Probe;
  readonly #scratch: string;
  readonly #stopped = new AbortController();

  constructor(config: NodeConfig, replica: Replica, probe: Probe) {
    this.#config = config;
    this.#replica = replica;
    this.#probe = probe;
    this.#scratch = join(config.dataDir, 'verification');
    for (const result of RESULTS)
      probe.count('conclave_archive_verifications_total', 0, { result });
    // Only `stop` ends it.
    this.#run().catch(() => undefined);
  }

  stop(): void {
    this.#stopped.abort();
  }

  async #run(): Promise<void> {
    const { backupVerifyIntervalMs: intervalMs } = this.#config;
    const { signal } = this.#stopped;
    await this.#removeScratch();
    for (let dueMs = 0; ;) {
      await pause(Math.min(intervalMs, POLL_MS_MAX), undefined, { signal, ref: false });
      if (performance.now() < dueMs || !this.#isOwnTurn()) continue;
      const startMs = performance.now();
      const result = await this.#verify().catch((error: Error) => this.#failed(error));
      await this.#removeScratch();
      this.#probe.count('conclave_archive_verifications_total', 1, { result });
      dueMs = startMs + (result === 'success' ? intervalMs : Math.min(intervalMs, RETRY_MS_MAX));
    }
  }

  /** Members are sorted by ID, so all of them choose the same one. */
  #isOwnTurn(): boolean {
    const replica = this.#replica;
    const { machine, leaderId, memberId } = replica;
    const follower = machine.members.find(({ id }) => id !== leaderId && replica.isConnected(id));
    const isReady = leaderId !== 0n && machine.archive.isOpen && machine.importPhase === 'none';
    return isReady && (follower?.id ?? leaderId) === memberId;
  }

  async #verify(): Promise<Result> {
    const { backupUrl: url, backupKeyFile } = this.#config;
    const { machine } = this.#replica;
    const shortage = await this.#findShortage();
    if (shortage !== null) return this.#skipped(shortage);
    await mkdir(this.#scratch, { mode: 0o700 });
    const own = await new Promise<HashResult>((done) => machine.store.hashKv(0, done));
    if (!own.ok) return this.#skipped(`cannot hash the state: ${own.code}`);
    const { hashRevision: revision, compactRevision, hash } = own;
    const live = {
      timelineId: formatId(machine.archive.timelineId),
      revision,
      compactRevision,
      hash,
    };
    const timeMs = Date.now();
    const request = { url, keyFile: backupKeyFile || null, live };
    if (!(await verifyInChildProcess(request, this.#scratch, this.#stopped.signal))) {
      return this.#skipped('the history was compacted at the same moment');
    }
    this.#probe.gauge('conclave_archive_verified_revision', revision);
    this.#probe.gauge('conclave_archive_verified_timestamp_seconds', timeMs / 1_000);
    const took = `${((Date.now() - timeMs) / 1_000).toFixed(3)}s`;
    this.#probe.log('info', 'verified the backup by restoring it', { revision, took });
    return 'success';
  }

  /** Returns why a restore could endanger the member, or null. */
  async #findShortage(): Promise<string | null> {
    const { dataDir, memoryLimit } = this.#config;
    const { bavail, bsize } = await statfs(dataDir);
    const diskBytes = DISK_BYTES_MIN + DISK_FACTOR * this.#replica.engine.sizeBytes().total;
    if (bavail * bsize < diskBytes) return `it needs ${formatBytes(diskBytes)} of free disk space`;
    const rss = process.memoryUsage.rss();
    const memoryBytes = rss + Math.max(rss, MEMORY_BYTES_MIN);
    return memoryLimit.bytes < memoryBytes
      ? `it needs a memory limit of ${formatBytes(memoryBytes)}`
      : null;
  }

  #skipped(reason: string): Result {
    const advice = 'run `conclavectl backup verify --latest` on another machine';
    this.#probe.log('warn', 'skipped the verification of the backup', { reason, advice });
    return 'skipped';
  }

  #failed({ message }: Error): Result {
    this.#stopped.signal.throwIfAborted();
    this.#probe.gauge('conclave_archive_verification_failed_timestamp_seconds', Date.now() / 1_000);
    this.#probe.log('error', 'the verification of the backup failed', {
      error: message,
      advice: 'take a backup with `conclavectl snapshot save`, and run `conclavectl backup verify`',
    });
    return 'failure';
  }

  /** If this fails, so does the next attempt to create the directory, which is reported. */
  #removeScratch(): Promise<void> {
    return rm(this.#scratch, { recursive: true, force: true }).catch(() => undefined);
  }
}
