/** Finds the cluster's timeline in the archive, and on the leader creates it if necessary. */
import { type Index, type Revision, type Term, assertDefined, crc32c } from '@conclave/base';
import { memberProposal } from '@conclave/replica';
import {
  ConfChangeTransition,
  type Entry,
  EntryType,
  RequestField,
  TimelineStart,
  decodeConfChange,
  requestFieldOf,
} from '@conclave/wire';
import {
  ARCHIVE_MARKER,
  type FullBackupName,
  type Named,
  type SegmentName,
  TIMELINES_PREFIX,
  type TimelineName,
  formatId,
  parseAll,
  parseFullBackup,
  parseTimeline,
  timelineName,
  timelinePrefix,
} from '../format/object-names.js';
import { isClientChange } from '../format/client-changes.js';
import { type TimelineRecord, decodeMarker, decodeTimelineRecord } from '../format/records.js';
import { inheritFrom } from '../latest-timeline.js';
import type { LateRecovery } from './late-recovery.js';
import type { UploadContext } from './ports.js';
import {
  type Steps,
  TaskFailure,
  committedInLog,
  createRecord,
  forEachSegment,
  listAll,
  readEntries,
  readObject,
  sleep,
  wait,
} from './task.js';
import { LossMessage } from './loss-messages.js';

/** The last entry that needs no upload. A field is absent if no object records it. */
export interface Tail {
  readonly index: Index;
  readonly term?: Term;
  readonly revision?: Revision;
  readonly entryCrc?: number;
}

/**
 * How far a timeline has been uploaded. The store is the only record of that, so a member learns it
 * from listings, and the leader also from its own uploads.
 *
 * Invariant: a manifest is written only after the segments up to its index. A full backup beyond the
 * last segment therefore means that the stream starts there.
 */
export class TimelineCursor {
  readonly timeline: Named<TimelineName>;
  tail: Tail;
  /** The name of the segment that ends at `tail`, or empty. */
  segment = '';
  /** The newest full backup. */
  full: FullBackupName | null = null;
  /** Whether the timeline has a segment of another cluster, so that this one must leave it. */
  isForked = false;
  /** Segments cover every entry after this one, up to `tail`. */
  #startIndex: Index;
  /** The ID of a full backup from which `tail` cannot be restored, because objects are missing. */
  #lostBackupId = '';

  constructor(timeline: Named<TimelineName>, startIndex: Index) {
    this.timeline = timeline;
    this.tail = { index: startIndex };
    this.#startIndex = startIndex;
  }

  /** Whether the state at `tail` can be restored. */
  get isRestorable(): boolean {
    return this.full !== null && this.full.index >= this.#startIndex && !this.isLost;
  }

  /** The highest revision that is known to be in the store. */
  get revision(): Revision {
    return Math.max(this.full?.revision ?? 0, this.tail.revision ?? 0);
  }

  get isLost(): boolean {
    return this.full?.backupId === this.#lostBackupId;
  }

  /** Makes the timeline need a newer full backup than `full`. */
  markLost(full: FullBackupName): void {
    this.#lostBackupId = full.backupId;
  }

  /** Records a segment that exists. Segments must be added in the order of their last entries. */
  add(segment: Named<SegmentName>): void {
    if (segment.index <= this.tail.index) return;
    if (segment.firstIndex > this.tail.index + 1) this.#startIndex = segment.firstIndex - 1;
    this.tail = segment;
    this.segment = segment.name;
  }

  /** Continues after `tail` without the entries before it. */
  skipTo(tail: Tail): void {
    this.tail = tail;
    this.segment = '';
    this.#startIndex = tail.index;
  }

  /** Whether the store has a segment that ends after `tail`. */
  *isOvertaken(context: UploadContext): Steps<boolean> {
    let isFound = false;
    yield* forEachSegment(context, this.timeline, this.tail.index + 1, () => (isFound = true));
    return isFound;
  }

  /** Reads what other members have uploaded since the last call. */
  *refresh(context: UploadContext): Steps {
    const { timeline } = this;
    const fullBackups = yield* listAll(context, timelinePrefix(timeline, 'full'));
    const full = parseAll(fullBackups, parseFullBackup).at(-1) ?? null;
    // Earlier segments do not affect `tail` or `isRestorable`.
    const from = Math.max(this.tail.index + 1, full?.index ?? 0);
    yield* forEachSegment(context, timeline, from, (segment) => this.add(segment));
    if (full !== null && full.index > this.tail.index) this.skipTo(full);
    this.full = full;
  }
}

const RAFT_TIMEOUT_MS = 5_000;
const POLL_MS = 50;

/** The URL holds the archive of an unrelated cluster. */
export class ForeignArchive extends TaskFailure {
  constructor(id: string) {
    super(
      `the continuous backup (ID ${id}) belongs to a different cluster; set --backup-url to an unused ` +
        'location, or restore this cluster from that backup',
    );
  }
}

/** Returns the leader's cursor, whose tail is an entry of this member's log. */
export function* openTimeline(
  context: UploadContext,
  known: TimelineCursor | null,
  recovery: LateRecovery,
): Steps<TimelineCursor> {
  const { machine, probe } = context;
  const archiveId = yield* readArchiveId(context);
  yield* catchUp(context);
  if (archiveId !== null) requireOwn(context, archiveId);
  const wasClosed = !machine.archive.isOpen;
  if (wasClosed) yield* startTimeline(context);
  if (archiveId === null) {
    yield* createRecord(context, ARCHIVE_MARKER, { id: formatId(machine.archive.archiveId) });
    // Another cluster may have created it first.
    requireOwn(context, (yield* readArchiveId(context)) ?? 'unknown');
  }
  const cursor = yield* findOrCreate(context, known, wasClosed);
  yield* cursor.refresh(context);
  yield* catchUp(context);
  const isOvertaken = cursor.isForked || !(yield* isInLog(context, cursor.tail));
  // This comes first, because a new timeline hides the evidence from the next leader.
  yield* recovery.examine(cursor, yield* listTimelines(context), isOvertaken);
  yield* recovery.startIfDue();
  if (!isOvertaken) return cursor;
  probe.log('warn', LossMessage.BACKUP_IS_AHEAD, {
    timeline: cursor.timeline.number,
    'archived-index': cursor.tail.index,
    advice:
      'this is expected if the data directories were replaced with older copies; otherwise, a copy ' +
      'of this cluster is running with the same --backup-url',
  });
  yield* startTimeline(context);
  return yield* findOrCreate(context, null, false);
}

/**
 * Returns a follower's cursor, or null if the leader has not created the timeline yet. `isInDoubt` looks
 * the timeline up again, because it gets a new number if the store was emptied.
 */
export function* followTimeline(
  context: UploadContext,
  known: TimelineCursor | null,
  isInDoubt: boolean,
): Steps<TimelineCursor | null> {
  let cursor = known;
  if (cursor === null || isInDoubt) {
    const archiveId = yield* readArchiveId(context);
    if (archiveId !== null) requireOwn(context, archiveId);
    const timelines = yield* listTimelines(context);
    const { timelineId, index } = context.machine.archive;
    const timeline = timelines.find(({ id }) => id === formatId(timelineId));
    if (timeline === undefined) return null;
    if (cursor?.timeline.name !== timeline.name) cursor = new TimelineCursor(timeline, index);
  }
  yield* cursor.refresh(context);
  return cursor;
}

export function* listTimelines(context: UploadContext): Steps<Named<TimelineName>[]> {
  return parseAll(yield* listAll(context, TIMELINES_PREFIX), parseTimeline);
}

function* readArchiveId(context: UploadContext): Steps<string | null> {
  const bytes = yield* readObject(context, ARCHIVE_MARKER);
  if (bytes === null) return null;
  const marker = decodeMarker(bytes);
  if (typeof marker === 'string') throw new TaskFailure(marker);
  return marker.id;
}

function requireOwn({ machine }: UploadContext, archiveId: string): void {
  if (archiveId !== formatId(machine.archive.archiveId)) throw new ForeignArchive(archiveId);
}

/** Waits until this member has applied everything that any member can have uploaded so far. */
function catchUp(context: UploadContext): Steps {
  return wait((done) =>
    context
      .replica()
      .linearizableRead(RAFT_TIMEOUT_MS, (code) => done(code && `cannot reach a quorum: ${code}`)),
  );
}

function* startTimeline(context: UploadContext): Steps {
  const { machine } = context;
  const newId = (): bigint => BigInt(`0x${context.newId()}`) | 1n;
  const { archiveId, timelineId: parentId } = machine.archive;
  const ids = { archiveId: archiveId || newId(), timelineId: newId(), parentId };
  const body = TimelineStart.encode(TimelineStart.create(ids));
  yield* wait((done) =>
    context
      .replica()
      .propose(memberProposal(RequestField.TIMELINE_START, body), RAFT_TIMEOUT_MS, (result) =>
        done(result.ok ? null : `cannot start a timeline: ${result.code}`),
      ),
  );
  if (machine.archive.timelineId === parentId) throw new TaskFailure('cannot start a timeline');
}

/** `wasClosed` is true if a restore or `--force-new-cluster` is known to have closed the parent. */
function* findOrCreate(
  context: UploadContext,
  known: TimelineCursor | null,
  wasClosed: boolean,
): Steps<TimelineCursor> {
  const { timelineId, parentId, index } = context.machine.archive;
  const id = formatId(timelineId);
  const timelines = yield* listTimelines(context);
  const found = timelines.find((one) => one.id === id);
  if (found !== undefined) {
    return known?.timeline.name === found.name ? known : new TimelineCursor(found, index);
  }
  const number = (timelines.at(-1)?.number ?? 0) + 1;
  const name = timelineName({ number, id, parentId: parentId === 0n ? null : formatId(parentId) });
  const clusterId = formatId(context.replica().clusterId);
  const record = yield* describeStart(context, timelines, wasClosed);
  yield* createRecord(context, name, { clusterId, ...record });
  context.probe.log('info', 'started a backup timeline', { timeline: number, 'timeline-id': id });
  return new TimelineCursor(assertDefined(parseTimeline(name), 'a valid timeline name'), index);
}

/**
 * Only a restore supersedes changes, because an operator chose its point. `--force-new-cluster` accounts
 * for the entries that the survivor has, and a cluster whose disks went back in time for none.
 */
function* describeStart(
  context: UploadContext,
  others: readonly Named<TimelineName>[],
  wasClosed: boolean,
): Steps<TimelineRecord> {
  const { index: startIndex, parentId } = context.machine.archive;
  const { revision, gaps } = context.machine.store;
  const since = yield* readSinceRestore(context, startIndex, context.machine.appliedIndex);
  // An entry creates at most one revision.
  const sharedRevision = since?.timelines === 1 ? gaps.before(revision, since.changes) : null;
  const isCopy = parentId !== 0n && since?.hasChanges === false;
  const supersedes: Record<string, Index> = {};
  const parent = others.find(({ id }) => id === formatId(parentId));
  // This also holds if an earlier attempt started the timeline, and failed before it wrote the record.
  let isRestored = since?.timelines === 1;
  if (wasClosed && !isRestored) {
    isRestored = parent === undefined || (yield* hasOtherOrigin(context, parent));
    if (parent && !isRestored) supersedes[parent.id] = yield* lastSharedIndex(context, parent);
  }
  for (const other of isRestored ? others : []) {
    const cursor = new TimelineCursor(other, 0);
    yield* cursor.refresh(context);
    supersedes[other.id] = cursor.tail.index;
  }
  const inherits = isRestored ? {} : yield* inheritFrom(context, others, formatId(parentId));
  const createdMs = Math.floor(context.clock.wallMs());
  const origin = formatId(BigInt(context.machine.timeline.origin));
  return { createdMs, origin, startIndex, isCopy, sharedRevision, supersedes, inherits };
}

/** A restore gives the cluster a new origin, and `--force-new-cluster` does not. False if it is unknown. */
function* hasOtherOrigin(context: UploadContext, parent: Named<TimelineName>): Steps<boolean> {
  const { origin } = decodeTimelineRecord(yield* readObject(context, parent.name));
  return origin !== null && origin !== formatId(BigInt(context.machine.timeline.origin));
}

/**
 * Returns the last end of one of the parent's objects that is an entry of this member's log, or else
 * the start of the log if that precedes the forced entry, or else 0.
 */
function* lastSharedIndex(context: UploadContext, parent: TimelineName): Steps<Index> {
  const { log, machine } = context;
  const manifests = yield* listAll(context, timelinePrefix(parent, 'full'));
  const ends: Tail[] = parseAll(manifests, parseFullBackup);
  yield* forEachSegment(context, parent, log.cut.index, (segment) => {
    if (segment.index < machine.archive.index) ends.push(segment);
  });
  for (const end of ends.sort((a, b) => b.index - a.index)) {
    if (log.term(end.index) === end.term && (yield* isInLog(context, end))) return end.index;
  }
  const start = log.cut.index;
  for (let next = start + 1; next <= committedInLog(context);) {
    const entries = yield* readEntries(context, next, committedInLog(context));
    if (entries.length === 0) break;
    if (entries.some(isForced)) return start;
    next += entries.length;
  }
  return 0;
}

function isForced({ type, data }: Entry): boolean {
  return (
    type === EntryType.CONF_CHANGE &&
    decodeConfChange(data).transition === ConfChangeTransition.SOLE
  );
}

/**
 * Describes the entries from a restore up to `last`. `hasChanges` covers only those up to `startIndex`.
 * Null unless the log still holds all of them.
 */
function* readSinceRestore(
  context: UploadContext,
  startIndex: Index,
  last: Index,
): Steps<{ hasChanges: boolean; changes: number; timelines: number } | null> {
  // A restored log starts in term 1, and its first leader has term 2.
  const { index, term } = context.log.cut;
  if (term !== 1) return null;
  for (let ms = 0; committedInLog(context) < last; ms += POLL_MS) {
    if (ms >= RAFT_TIMEOUT_MS) return null;
    yield* sleep(context, POLL_MS);
  }
  const since = { hasChanges: false, changes: 0, timelines: 0 };
  for (let next = index + 1; next <= last;) {
    const entries = yield* readEntries(context, next, last);
    if (entries.length === 0) return null;
    const changes = entries.filter(isClientChange);
    since.hasChanges ||= changes.some((entry) => entry.index <= startIndex);
    since.changes += changes.length;
    since.timelines += entries.filter(isTimelineStart).length;
    next += entries.length;
  }
  return since;
}

function isTimelineStart({ type, data }: Entry): boolean {
  return type === EntryType.NORMAL && requestFieldOf(data) === RequestField.TIMELINE_START;
}

/**
 * Returns false if the archive's last entry is not this cluster's. A cluster whose disks went back in
 * time can reuse terms, so the entry's data is compared too. An entry that was cut cannot be checked.
 */
function* isInLog(context: UploadContext, { index, term, entryCrc }: Tail): Steps<boolean> {
  if (index > context.machine.appliedIndex) return false;
  if (index > committedInLog(context)) return true;
  if (term !== undefined && term !== (context.log.term(index) ?? term)) return false;
  if (entryCrc === undefined) return true;
  const [entry] = yield* readEntries(context, index, index);
  return entry === undefined || crc32c(entry.data) === entryCrc;
}
