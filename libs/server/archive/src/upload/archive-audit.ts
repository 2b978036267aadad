/**
 * Checks on the leader that the objects of the latest point still exist, so that the status does not rest
 * on past uploads alone. It reads only listings, and runs in an idle cluster too.
 */
import {
  ARCHIVE_MARKER,
  type FullBackupName,
  fullBackupName,
  partName,
} from '../format/object-names.js';
import type { TimelineCursor } from './open-timeline.js';
import type { UploadContext } from './ports.js';
import { type Steps, TaskBackoff, TaskSlot, forEachSegment, listAll } from './task.js';

/** A loss is reported within a minute, including the time for the listings. */
const INTERVAL_MS = 30_000;

export class ArchiveAudit {
  readonly #context: UploadContext;
  readonly #recordLost: () => void;
  readonly #task = new TaskSlot();
  readonly #backoff: TaskBackoff;
  #nextMs: number | null = null;

  /** `recordLost` is called if the timeline has to be opened again, which creates its records. */
  constructor(context: UploadContext, recordLost: () => void) {
    this.#context = context;
    this.#recordLost = recordLost;
    this.#backoff = new TaskBackoff(
      { delayMsMin: 1_000, delayMsMax: 5_000, level: 'error', message: 'cannot list the backup' },
      context.probe,
    );
    context.probe.count('conclave_archive_losses_total', 0);
  }

  /** Whether the last audit could not list the store. */
  get isFailing(): boolean {
    return this.#backoff.failures > 0;
  }

  poll(nowMs: number, cursor: TimelineCursor): void {
    this.#nextMs ??= nowMs + INTERVAL_MS;
    if (nowMs < this.#nextMs || this.#task.isBusy) return;
    this.#nextMs = nowMs + INTERVAL_MS;
    let isRecordLost = false;
    const audit = this.#audit(cursor, () => void (isRecordLost = true));
    this.#task.start(audit, (failure) => {
      if (failure === null) this.#backoff.reset();
      else this.#backoff.failed(this.#context.clock.monotonicMs(), failure.message);
      if (failure !== null) this.#nextMs = this.#backoff.notBeforeMs;
      if (isRecordLost) this.#recordLost();
    });
  }

  /** The schedule continues, so that frequent restarts of the stream do not postpone the audit. */
  reset(): void {
    if (this.#task.isBusy) this.#nextMs = 0;
    this.#task.cancel();
    this.#backoff.reset();
  }

  *#audit(cursor: TimelineCursor, recordLost: () => void): Steps {
    const { full } = cursor;
    if (full === null || !cursor.isRestorable) return;
    const record = yield* firstMissing(this.#context, [ARCHIVE_MARKER, cursor.timeline.name]);
    const data = yield* missingData(this.#context, cursor, full);
    // Retention may have deleted a full backup that has been superseded since.
    if (cursor.full !== full || (record ?? data) === null) return;
    this.#context.probe.count('conclave_archive_losses_total');
    this.#context.probe.log('error', 'objects are missing from the backup; repairing it', {
      object: record ?? data,
      advice:
        'earlier points may be lost, see `conclavectl backup list`; check the store for ' +
        'expiration rules and other processes that delete objects',
    });
    if (data !== null) cursor.markLost(full);
    if (record !== null) recordLost();
  }
}

function* firstMissing(context: UploadContext, names: readonly string[]): Steps<string | null> {
  for (const name of names) if (!(yield* listAll(context, name)).includes(name)) return name;
  return null;
}

/** Describes the first missing object between `full` and the cursor's present tail, or returns null. */
function* missingData(
  context: UploadContext,
  { timeline, tail }: TimelineCursor,
  full: FullBackupName,
): Steps<string | null> {
  const manifest = yield* firstMissing(context, [fullBackupName(timeline, full)]);
  if (manifest !== null) return manifest;
  const parts = Array.from({ length: full.parts }, (_, part) =>
    partName(timeline, { ...full, part }),
  );
  const prefix = partName(timeline, { ...full, part: 0 }).replace(/\d+$/, '');
  const listed = new Set(yield* listAll(context, prefix));
  const part = parts.find((name) => !listed.has(name));
  if (part !== undefined) return part;
  // Segments arrive in the order of their last entries, so a later one may still fill a hole.
  let reached = full.index;
  yield* forEachSegment(context, timeline, full.index + 1, ({ firstIndex, index }) => {
    if (firstIndex <= reached + 1) reached = Math.max(reached, index);
  });
  return reached >= tail.index ? null : `the segment with log entry ${reached + 1}`;
}
