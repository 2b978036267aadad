import type { Clock, LogFields, Probe } from '@conclave/base';
import type { BackupDirectory } from './backup-directory.js';

export interface BackupSchedulePorts {
  readonly directory: BackupDirectory;
  readonly clock: Clock;
  readonly probe: Probe;
  isLeader(): boolean;
}

const CHECK_INTERVAL_MS = 1_000;
const RETRY_MS = 60_000;

/**
 * Takes periodic backups on the leader, which has the newest state and needs no coordination with
 * other members. A backup is due when the newest file is as old as the interval. A new leader that
 * shares the directory therefore continues the schedule, and a manual backup postpones the next
 * one.
 *
 * A failure is logged and counted, and never affects serving.
 */
export class BackupSchedule {
  readonly #intervalMs: number;
  readonly #ports: BackupSchedulePorts;
  #nextCheckMs = 0;
  #notBeforeMs = 0;
  #running = false;

  constructor(intervalMs: number, ports: BackupSchedulePorts) {
    this.#intervalMs = intervalMs;
    this.#ports = ports;
  }

  /** Called on every tick of the member. Checks at most once a second. */
  tick(nowMs: number): void {
    const { directory } = this.#ports;
    if (this.#running || nowMs < this.#nextCheckMs) return;
    this.#nextCheckMs = nowMs + CHECK_INTERVAL_MS;
    if (nowMs < this.#notBeforeMs || directory.isTaking || !this.#ports.isLeader()) return;
    this.#running = true;
    this.#takeIfDue()
      .catch((error: unknown) => this.#failed(error))
      .finally(() => {
        this.#running = false;
      });
  }

  async #takeIfDue(): Promise<void> {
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
    directory.recordFailure(error);
    const fields: LogFields = {
      directory: directory.path,
      error: error instanceof Error ? error.message : String(error),
      ...(isFileSystemError(error) ? { advice: DISK_ADVICE } : {}),
    };
    probe.log('error', 'scheduled backup failed', fields);
  }
}

const DISK_ADVICE =
  'check that the parent of --backup-dir exists and is writable by this process; the backup is ' +
  'retried within a minute';

/** File system errors get advice, because their messages do not say what to do. */
function isFileSystemError(error: unknown): boolean {
  return error instanceof Error && 'syscall' in error;
}
