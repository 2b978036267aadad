import type { Clock, LogFields, Probe } from '@conclave/base';
import type { BackupDirectory } from './backup-directory.js';

export interface BackupSchedulePorts {
  readonly directory: BackupDirectory;
  readonly clock: Clock;
  readonly probe: Probe;
  /** Whether it is this member's turn. */
  isLeader(): boolean;
}

const LOOK_MS = 1_000;
const RETRY_MS = 60_000;

/**
 * Backups at intervals into a directory, by the member that leads: there is at most one, it has the newest
 * state, and nobody must agree on anything. In a directory that the members share, a new leader sees the
 * files of the one before and waits until the newest is as old as the interval; so does a backup that
 * somebody asked for put off the next.
 *
 * Whatever fails is a log line and a metric: serving never depends on it.
 */
export class BackupSchedule {
  readonly #intervalMs: number;
  readonly #ports: BackupSchedulePorts;
  #nextLookMs = 0;
  #notBeforeMs = 0;
  #running = false;

  constructor(intervalMs: number, ports: BackupSchedulePorts) {
    this.#intervalMs = intervalMs;
    this.#ports = ports;
  }

  /** From the heartbeat; looks once a second. */
  tick(nowMs: number): void {
    const { directory } = this.#ports;
    if (this.#running || nowMs < this.#nextLookMs) return;
    this.#nextLookMs = nowMs + LOOK_MS;
    if (nowMs < this.#notBeforeMs || directory.isTaking || !this.#ports.isLeader()) return;
    this.#running = true;
    this.#turn()
      .catch((error: unknown) => this.#failed(error))
      .finally(() => {
        this.#running = false;
      });
  }

  async #turn(): Promise<void> {
    const { directory, clock } = this.#ports;
    const ageMs = await directory.ageMs(this.#intervalMs);
    if (ageMs < this.#intervalMs) {
      this.#notBeforeMs = clock.monotonicMs() + Math.min(this.#intervalMs - ageMs, RETRY_MS);
      return;
    }
    if (!directory.isTaking) await directory.takeNow('saved scheduled backup');
  }

  #failed(error: unknown): void {
    const { clock, probe, directory } = this.#ports;
    this.#notBeforeMs = clock.monotonicMs() + Math.min(this.#intervalMs, RETRY_MS);
    directory.failed(error);
    const fields: LogFields = {
      directory: directory.path,
      error: error instanceof Error ? error.message : String(error),
      ...(isOfDisk(error) ? { advice: DISK_ADVICE } : {}),
    };
    probe.log('error', 'scheduled backup failed', fields);
  }
}

const DISK_ADVICE =
  'check that the parent of --backup-dir exists and is writable by this process; the backup is ' +
  'retried within a minute';

/** An error of the file system tells what it is, but not what to do. */
function isOfDisk(error: unknown): boolean {
  return error instanceof Error && 'syscall' in error;
}
