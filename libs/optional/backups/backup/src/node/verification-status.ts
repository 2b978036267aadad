/** Reports when any member last verified the backup, even if this member runs no test restores. */
import { setTimeout as pause } from 'node:timers/promises';
import { TaskSlot, type LastVerification } from '@conclave/archive';
import type { Probe } from '@conclave/base';

const SYNC_MS_MIN = 1_000;
const SYNC_MS_MAX = 600_000;
/** The backup is overdue after two intervals, or after two days if test restores are disabled. */
const DISABLED_INTERVAL_MS = 86_400_000;
const OVERDUE_MS_MIN = 60_000;

export class VerificationStatus {
  readonly record: LastVerification;
  readonly #overdueMs: number;
  readonly #probe: Probe;

  constructor(record: LastVerification, intervalMs: number, probe: Probe) {
    this.record = record;
    this.#overdueMs = Math.max(2 * (intervalMs || DISABLED_INTERVAL_MS), OVERDUE_MS_MIN);
    this.#probe = probe;
  }

  /** The delay doubles, so that the status is known soon after a start. */
  async follow(stopped: AbortSignal): Promise<void> {
    for (let delayMs = SYNC_MS_MIN; ; delayMs = Math.min(2 * delayMs, SYNC_MS_MAX)) {
      await pause(delayMs, undefined, { ref: false });
      if (stopped.aborted) return;
      await this.sync();
    }
  }

  /** Ignores a failure of the store, which the uploader reports. */
  async sync(): Promise<void> {
    await new Promise((done) => new TaskSlot().start(this.record.sync(Date.now()), done));
    const { last, unverifiedSinceMs: sinceMs } = this.record;
    if (sinceMs === null) return;
    const deadlineMs = sinceMs + this.#overdueMs;
    this.#probe.gauge(
      'conclave_archive_verification_deadline_timestamp_seconds',
      deadlineMs / 1_000,
    );
    if (last === null) return;
    this.#probe.gauge('conclave_archive_verified_revision', last.revision);
    this.#probe.gauge('conclave_archive_verified_timestamp_seconds', last.timeMs / 1_000);
  }
}
