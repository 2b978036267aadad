/**
 * The continuous backup of one member (ADR 21).
 *
 * The leader streams committed entries to the archive. They are the same on every member, and an
 * object's name determines its entries, so a deposed leader needs no fencing: its late uploads only
 * overlap with its successor's. Followers track the leader's progress, and retain the entries that
 * they would have to upload after an election.
 *
 * No request waits for the uploader, and its failures never stop the member.
 */
import { type Index, type Term, assertDefined, crc32c } from '@conclave/base';
import type { Applied } from '@conclave/statemachine';
import type { Entry } from '@conclave/wire';
import { formatId, gapName, segmentName } from '../format/object-names.js';
import { ArchiveMaintenance } from './archive-maintenance.js';
import { LateRecovery } from './late-recovery.js';
import { MarkRecorder } from './mark-recorder.js';
import {
  ForeignArchive,
  type TimelineCursor,
  followTimeline,
  listTimelines,
  openTimeline,
} from './open-timeline.js';
import type { ArchiveOptions, UploadContext, UploaderPorts } from './ports.js';
import {
  type Steps,
  TaskBackoff,
  type TaskFailure,
  TaskSlot,
  committedInLog,
  createRecord,
  readEntries,
  wait,
} from './task.js';
import { VisibleProgress } from './visible-progress.js';
import { encodeEntries, encodeSegmentHeader } from '../format/segment.js';
import { LossMessage } from './loss-messages.js';

const STATES = ['standby', 'starting', 'streaming', 'failing', 'refused'] as const;
export type UploaderState = (typeof STATES)[number];

/** Entries that changed nothing are uploaded once there are this many, so that the log can be cut. */
const UNCHANGED_ENTRIES_MAX = 10_000;
const REPORT_MS = 1_000;
/** A leader with more lag than this is not current. Diagnostics depend on this and the next value. */
const CURRENT_LAG_MS_MAX = 3_000;
/** How often a follower checks a store that makes no progress. */
const STALLED_FOLLOW_MS = 5_000;

export class ArchiveUploader {
  readonly #context: UploadContext;
  readonly #recorder: MarkRecorder;
  readonly #recovery: LateRecovery;
  readonly #maintenance: ArchiveMaintenance;
  /** Opens the timeline, uploads a segment, or follows the leader's progress. */
  readonly #task = new TaskSlot();
  readonly #lastCheck = new TaskSlot();
  readonly #backoff: TaskBackoff;
  #cursor: TimelineCursor | null = null;
  /** The term in which this member uploads, or 0 on a follower. */
  #term: Term = 0;
  /** Whether the cursor was checked against the store in this term, and since the last failure. */
  #isOpen = false;
  #isRefused = false;
  #nextTaskMs = 0;
  #uploadMs = Number.NEGATIVE_INFINITY;
  /** A full backup is waiting for the stream to reach this index. */
  #flushIndex: Index = 0;
  /** The applied index at a follower's last two checks, the older one first. */
  #followedIndexes: [Index, Index] = [0, 0];
  /** The Unix time of the oldest change that awaits a full backup, while there is none to build on. */
  #unprotectedMs: number | null = null;
  #visible = new VisibleProgress();
  /** The monotonic time since which this member has been streaming with little lag. */
  #currentSinceMs: number | null = null;
  #reportMs = 0;
  #phase: 'running' | 'stopping' | 'closed' = 'running';
  #flushed: (() => void) | null = null;

  constructor(options: ArchiveOptions, ports: UploaderPorts) {
    this.#context = { ...ports, options };
    this.#recorder = new MarkRecorder(ports.machine, ports.clock);
    this.#recovery = new LateRecovery(this.#context);
    this.#backoff = new TaskBackoff(
      { delayMsMin: 100, delayMsMax: 5_000, level: 'error', message: LossMessage.UPLOAD_FAILED },
      ports.probe,
    );
    this.#maintenance = new ArchiveMaintenance(this.#context, {
      flush: (index) => void (this.#flushIndex = index),
      timelineLost: () => this.#restart(this.#term),
    });
  }

  get state(): UploaderState {
    if (this.#term === 0) return 'standby';
    if (this.#isRefused) return 'refused';
    const isLost = this.#cursor?.isLost === true || this.#maintenance.scrub.isFailing;
    if (this.#backoff.failures > 0 || isLost) return 'failing';
    return this.#isOpen && this.#cursor?.isRestorable === true ? 'streaming' : 'starting';
  }

  /** The log should retain the entries after this index. Null if it need not retain any. */
  get retainedIndex(): Index | null {
    const { machine, log } = this.#context;
    if (!machine.archive.isOpen || this.#isRefused) return null;
    const index = this.#currentCursor()?.tail.index ?? machine.archive.index;
    // Unless the cursor is current, the archive may already have reached the start of the log.
    return this.#isOpen ? index : Math.max(index, log.cut.index);
  }

  /** The age of the oldest change that cannot be restored yet. 0 on a follower. */
  get lagMs(): number {
    if (this.#term === 0) return 0;
    const sinceMs = this.#unprotectedMs ?? this.#recorder.firstChangeMs(this.#tailIndex);
    return sinceMs === null ? 0 : Math.max(0, this.#context.clock.wallMs() - sinceMs);
  }

  /** For how long a follower has not found a revision in the store, as of its last check. */
  get unseenMs(): number {
    return this.#visible.missingMs;
  }

  /** The last applied entry that may have changed what a restore would produce. */
  get lastChangeIndex(): Index {
    return this.#recorder.lastChangeIndex;
  }

  /** Call this after each applied entry. */
  applied(applied: Applied): void {
    this.#recorder.applied(applied);
  }

  /** The times at which `poll` may have work to start. Some may have passed. */
  get deadlines(): number[] {
    const cursor = this.#cursor;
    return [this.#nextTaskMs, ...(cursor === null ? [] : this.#maintenance.deadlines(cursor))];
  }

  poll(nowMs: number): void {
    const { machine } = this.#context;
    if (this.#phase === 'closed' || machine.feature < machine.featureMin) return;
    const replica = this.#context.replica();
    // A member that hands over its leadership in order to stop still uploads what it has applied.
    const term = replica.isLeader ? replica.term : this.#phase === 'stopping' ? this.#term : 0;
    const isReplaced = this.#isOpen && this.#currentCursor() === null;
    if (term !== this.#term || isReplaced) this.#restart(term);
    if (!this.#task.isBusy && nowMs >= this.#backoff.notBeforeMs) this.#startTask(nowMs);
    if (this.#cursor !== null && this.#backoff.failures === 0 && this.#isOpen) {
      if (this.#phase === 'running') {
        this.#maintenance.poll(nowMs, this.#cursor, this.#recorder.lastChangeIndex);
      }
      if (this.#cursor.isRestorable) this.#unprotectedMs = null;
    }
    if (nowMs < this.#reportMs) return;
    this.#reportMs = nowMs + REPORT_MS;
    this.report();
  }

  /** Updates the gauges. */
  report(): void {
    const { probe, clock } = this.#context;
    for (const state of STATES) {
      probe.gauge('conclave_archive_state', state === this.state ? 1 : 0, { state });
    }
    probe.gauge('conclave_archive_lag_seconds', this.lagMs / 1_000);
    probe.gauge('conclave_archive_unseen_seconds', this.unseenMs / 1_000);
    const nowMs = clock.monotonicMs();
    const isCurrent = this.state === 'streaming' && this.lagMs <= CURRENT_LAG_MS_MAX;
    this.#currentSinceMs = isCurrent ? (this.#currentSinceMs ?? nowMs) : null;
    probe.gauge(
      'conclave_archive_current_seconds',
      (nowMs - (this.#currentSinceMs ?? nowMs)) / 1_000,
    );
    const cursor = this.#currentCursor();
    if (cursor === null || cursor.full === null) return;
    const { timeMs } = cursor.full;
    probe.gauge('conclave_archive_last_full_backup_timestamp_seconds', timeMs / 1_000);
    if (cursor.isLost) probe.gauge('conclave_archive_revision', 0);
    if (!cursor.isRestorable) return;
    probe.gauge('conclave_archive_revision', cursor.revision);
  }

  /** Call this before the member hands over its leadership for a shutdown. */
  beginShutdown(): void {
    this.#phase = 'stopping';
    this.#maintenance.reset();
  }

  /** Call this when a shutdown begins, in any role. See `LateRecovery.recordOverlaps`. */
  checkTimelines(done: () => void): void {
    const context = this.#context;
    if (context.replica().leaderId === 0n || !context.machine.archive.isOpen) return done();
    this.#lastCheck.start(this.#recordOverlaps(), done);
  }

  *#recordOverlaps(): Steps {
    yield* this.#recovery.recordOverlaps(yield* listTimelines(this.#context));
  }

  /** Uploads the remaining changes without delay. Calls `done` afterwards, or on the next failure. */
  flush(done: () => void): void {
    this.#flushed = done;
    this.#backoff.notBeforeMs = 0;
    this.poll(this.#context.clock.monotonicMs());
    this.#checkFlushed(false);
  }

  /** Cancels all work. Call this before the log is closed. */
  close(): void {
    this.#phase = 'closed';
    this.#lastCheck.cancel();
    this.#restart(0);
  }

  get #tailIndex(): Index {
    return this.#currentCursor()?.tail.index ?? -1;
  }

  /** Returns the cursor, unless it belongs to a previous timeline. */
  #currentCursor(): TimelineCursor | null {
    const { timelineId, isOpen } = this.#context.machine.archive;
    return isOpen && this.#cursor?.timeline.id === formatId(timelineId) ? this.#cursor : null;
  }

  /** Whether the entries after `index` are worth a request. */
  #hasChangesAfter(index: Index): boolean {
    const { appliedIndex } = this.#context.machine;
    return this.#recorder.lastChangeIndex > index || appliedIndex - index >= UNCHANGED_ENTRIES_MAX;
  }

  #needsUpload({ tail }: TimelineCursor): boolean {
    const { revision } = this.#context.machine.store;
    // The last segment's name may understate its revision, which would hide changes from a restore.
    const isUnderstated = (tail.revision ?? revision) < revision;
    return isUnderstated || this.#flushIndex > tail.index || this.#hasChangesAfter(tail.index);
  }

  #restart(term: Term): void {
    this.#task.cancel();
    this.#maintenance.reset();
    this.#backoff.reset();
    if (term !== 0 && term !== this.#term)
      this.#recorder.untimedIndex = this.#context.log.lastIndex;
    this.#term = term;
    this.#isOpen = false;
    this.#nextTaskMs = 0;
    this.#flushIndex = 0;
    this.#unprotectedMs = null;
    this.#visible = new VisibleProgress();
  }

  #startTask(nowMs: number): void {
    const { machine, options } = this.#context;
    if (this.#term !== 0 && !this.#isOpen) return this.#start(this.#open());
    if (this.#term !== 0 && this.#recovery.isDue) return this.#start(this.#recovery.startIfDue());
    if (nowMs < this.#nextTaskMs && this.#flushed === null) return;
    if (this.#term !== 0) {
      if (!this.#needsUpload(this.#cursor as TimelineCursor)) return;
      const wasIdle = nowMs - this.#uploadMs >= 2 * options.uploadIntervalMs;
      this.#uploadMs = nowMs;
      this.#nextTaskMs = nowMs + options.uploadIntervalMs;
      return this.#start(this.#upload(this.#cursor as TimelineCursor, wasIdle));
    }
    // The leader may not have uploaded the latest changes at the first check, so there are two.
    const [older, newer] = this.#followedIndexes;
    if (this.#phase !== 'running' || !machine.archive.isOpen) return;
    if (!this.#visible.isWaiting && !this.#hasChangesAfter(Math.max(this.#tailIndex, older)))
      return;
    this.#followedIndexes = [newer, machine.appliedIndex];
    this.#nextTaskMs = nowMs + options.followIntervalMs;
    this.#start(this.#follow(nowMs));
  }

  #start(steps: Steps): void {
    const pendingMs = this.#recorder.firstChangeMs(this.#tailIndex);
    this.#task.start(steps, (failure) => {
      this.#isRefused = failure instanceof ForeignArchive;
      if (failure !== null) this.#failed(failure);
      // Segments alone restore nothing, so the lag outlives their marks.
      if (this.#isOpen && this.#cursor?.isRestorable === false) {
        this.#unprotectedMs ??= pendingMs ?? this.#context.clock.wallMs();
      }
      this.#recorder.discard(this.#tailIndex);
      this.#checkFlushed(failure !== null);
    });
  }

  *#open(): Steps {
    const cursor = yield* openTimeline(this.#context, this.#currentCursor(), this.#recovery);
    if (cursor !== this.#cursor) this.#maintenance.reset();
    this.#cursor = cursor;
    this.#isOpen = true;
    this.#nextTaskMs = 0;
    // A store that can be read may still reject writes, so an upload has to confirm the recovery.
    if (!this.#needsUpload(cursor)) this.#recovered();
  }

  *#upload(cursor: TimelineCursor, wasIdle: boolean): Steps {
    // A copy of this cluster may have continued the timeline in the meantime.
    if (wasIdle && (yield* cursor.isOvertaken(this.#context))) return void (this.#isOpen = false);
    if (yield* uploadSegment(this.#context, cursor, this.#recorder)) this.#nextTaskMs = 0;
    this.#recovered();
  }

  *#follow(startMs: number): Steps {
    const context = this.#context;
    const visible = this.#visible;
    const seen = (): number => this.#currentCursor()?.revision ?? 0;
    const [before, applied] = [seen(), context.machine.store.revision];
    try {
      this.#cursor = yield* followTimeline(context, this.#currentCursor(), visible.missingMs > 0);
      this.#recovered();
    } finally {
      visible.checked(before, seen(), applied, startMs);
      if (visible.isStalled)
        this.#nextTaskMs = Math.min(this.#nextTaskMs, startMs + STALLED_FOLLOW_MS);
    }
  }

  #failed({ message }: TaskFailure): void {
    this.#isOpen = false;
    this.#backoff.failed(this.#context.clock.monotonicMs(), message);
  }

  #recovered(): void {
    if (this.#backoff.failures > 0) this.#context.probe.log('info', 'continuous backup recovered');
    this.#backoff.reset();
  }

  #checkFlushed(hasFailed: boolean): void {
    const done = this.#flushed;
    const isPending = this.#term !== 0 && this.#recorder.lastChangeIndex > this.#tailIndex;
    if (done === null || (isPending && !hasFailed)) return;
    this.#flushed = null;
    done();
  }
}

/**
 * Uploads committed entries from the Raft log, which serves as the buffer while the store is slow.
 *
 * Uploads one segment after the cursor. Returns true if more entries were waiting than fit.
 */
export function* uploadSegment(
  context: UploadContext,
  cursor: TimelineCursor,
  recorder: MarkRecorder,
): Steps<boolean> {
  const { store, options, probe, clock } = context;
  const firstIndex = cursor.tail.index + 1;
  if (firstIndex <= context.log.cut.index) {
    yield* recordMissingRange(context, cursor);
    return true;
  }
  const lastIndex = recorder.segmentEnd(firstIndex, committedInLog(context));
  const chunks: Uint8Array[] = [];
  let last: Entry | undefined;
  for (let next = firstIndex, bytes = 0; next <= lastIndex && bytes < options.objectBytes;) {
    const entries = yield* readEntries(context, next, lastIndex);
    if (entries.length === 0) break;
    for (const { data } of entries) bytes += data.length;
    if (bytes >= options.objectBytes) {
      entries.length = recorder.segmentEnd(next, next + entries.length - 1) - next + 1;
    }
    chunks.push(encodeEntries(entries));
    last = entries.at(-1);
    next += entries.length;
  }
  if (last === undefined) return false;
  const { index, term, data } = last;
  const marks = recorder.marks(firstIndex, index, cursor.tail.revision);
  const { revision, timeMs } = assertDefined(marks.at(-1), 'a segment has a mark');
  const segment = { firstIndex, index, term, revision, timeMs, entryCrc: crc32c(data) };
  const name = segmentName(cursor.timeline, segment);
  const header = encodeSegmentHeader(cursor.segment, firstIndex, marks);
  yield* wait((done) => store.create(name, [header, ...chunks], done));
  cursor.add({ ...segment, name });
  probe.gauge('conclave_archive_last_upload_timestamp_seconds', Math.floor(clock.wallMs()) / 1_000);
  return index < lastIndex;
}

/** Continues at the applied index. Later changes are not restorable until the next full backup. */
function* recordMissingRange(context: UploadContext, cursor: TimelineCursor): Steps {
  const { machine, probe, clock } = context;
  const gap = { afterIndex: cursor.tail.index, resumeIndex: machine.appliedIndex };
  const revisions = { afterRevision: cursor.tail.revision, resumeRevision: machine.store.revision };
  const fields = { ...revisions, createdMs: Math.floor(clock.wallMs()) };
  yield* createRecord(context, gapName(cursor.timeline, gap), fields);
  cursor.skipTo({ index: gap.resumeIndex, revision: revisions.resumeRevision });
  // Without an earlier full backup, no restorable range ends here.
  if (cursor.full === null) return;
  const { afterRevision = 0, resumeRevision } = revisions;
  // A new member's log may lack only entries such as those that added it.
  if (machine.store.gaps.writesBetween(afterRevision, resumeRevision) === 0) return;
  probe.count('conclave_archive_gaps_total');
  probe.log('warn', 'continuous backup has a missing range; continuing from a new full backup', {
    'after-revision': revisions.afterRevision ?? null,
    'resume-revision': revisions.resumeRevision,
    reason: 'the Raft log no longer holds the changes that were not uploaded',
  });
}
