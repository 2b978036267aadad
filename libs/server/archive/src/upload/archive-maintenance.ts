/** Schedules the leader's full backups and retention passes, independently of the change stream. */
import type { Index } from '@conclave/base';
import type { UploadContext } from './ports.js';
import { applyRetention } from './retention.js';
import { readObject } from './steps.js';
import { TaskBackoff } from './task-backoff.js';
import { type Steps, TaskFailure, TaskSlot } from './task.js';
import type { TimelineCursor } from './timeline-cursor.js';
import { uploadFullBackup } from './upload-full-backup.js';

const DELAYS = { delayMsMin: 1_000, delayMsMax: 60_000 } as const;

export interface MaintenanceEvents {
  /** The stream must reach `index`, even if the entries before it changed nothing. */
  flush(index: Index): void;
  /** The timeline was deleted from the store. */
  timelineLost(): void;
}

export class ArchiveMaintenance {
  readonly #context: UploadContext;
  readonly #events: MaintenanceEvents;
  readonly #fullBackup = new TaskSlot();
  readonly #fullBackupBackoff: TaskBackoff;
  readonly #retention = new TaskSlot();
  readonly #retentionBackoff: TaskBackoff;
  /** The Unix time of the next retention pass. */
  #retentionMs = 0;

  constructor(context: UploadContext, events: MaintenanceEvents) {
    this.#context = context;
    this.#events = events;
    for (const result of ['success', 'failure']) {
      context.probe.count('conclave_archive_full_backups_total', 0, { result });
    }
    this.#fullBackupBackoff = new TaskBackoff(
      { ...DELAYS, level: 'error', message: 'cannot upload a full backup' },
      context.probe,
    );
    this.#retentionBackoff = new TaskBackoff(
      { ...DELAYS, level: 'warn', message: 'cannot delete expired backup objects' },
      context.probe,
    );
  }

  /** Call this while the stream is working. */
  poll(nowMs: number, cursor: TimelineCursor, lastChangeIndex: Index): void {
    const { clock, options } = this.#context;
    const wallMs = clock.wallMs();
    const { full } = cursor;
    // A backup that is dated in the future must not postpone the next one indefinitely.
    const isOld = full === null || Math.abs(wallMs - full.timeMs) >= options.fullBackupIntervalMs;
    const isDue = !cursor.isRestorable || (isOld && lastChangeIndex > (full?.index ?? 0));
    if (isDue && !this.#fullBackup.isBusy && nowMs >= this.#fullBackupBackoff.notBeforeMs) {
      this.#startFullBackup(cursor);
    }
    if (options.maxAgeMs === 0 || wallMs < this.#retentionMs || this.#retention.isBusy) return;
    if (nowMs >= this.#retentionBackoff.notBeforeMs) this.#startRetention(cursor);
  }

  /** Cancels the work in progress. */
  reset(): void {
    this.#fullBackup.cancel();
    this.#retention.cancel();
    this.#fullBackupBackoff.reset();
    this.#retentionMs = 0;
  }

  #startFullBackup(cursor: TimelineCursor): void {
    const { probe, clock } = this.#context;
    this.#fullBackup.start(this.#takeFullBackup(cursor), (failure) => {
      const result = failure === null ? 'success' : 'failure';
      probe.count('conclave_archive_full_backups_total', 1, { result });
      if (failure === null) {
        this.#fullBackupBackoff.reset();
        this.#retentionMs = 0;
      } else this.#fullBackupBackoff.failed(clock.monotonicMs(), failure.message);
      if (failure instanceof TimelineLost) this.#events.timelineLost();
    });
  }

  *#takeFullBackup(cursor: TimelineCursor): Steps {
    const { name } = cursor.timeline;
    if ((yield* readObject(this.#context, name)) === null) {
      throw new TimelineLost(`backup object ${name} is missing; creating it again`);
    }
    yield* uploadFullBackup(this.#context, cursor, (index) => this.#events.flush(index));
  }

  #startRetention(cursor: TimelineCursor): void {
    this.#retention.start(this.#applyRetention(cursor), (failure) => {
      if (failure === null) return this.#retentionBackoff.reset();
      this.#retentionMs = 0;
      this.#retentionBackoff.failed(this.#context.clock.monotonicMs(), failure.message);
    });
  }

  *#applyRetention({ timeline }: TimelineCursor): Steps {
    this.#retentionMs = Number.POSITIVE_INFINITY;
    const nextMs = yield* applyRetention(this.#context, timeline);
    // A full backup that finished meanwhile has requested another pass.
    this.#retentionMs = Math.min(this.#retentionMs, nextMs);
  }
}

class TimelineLost extends TaskFailure {}
