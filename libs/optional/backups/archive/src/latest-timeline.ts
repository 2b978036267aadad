/**
 * Determines which timeline holds the latest state (ADR 21).
 *
 * The newest timeline need not be that one: after one start without volumes, the original cluster can
 * return and continue its own. A timeline is the latest only if every client change in the others was
 * superseded, which means that it was already in the archive when a restore left it behind. A change
 * that cannot be ruled out, for example because an object is missing, counts as a change. A restore
 * does not supersede a cluster that keeps running, even an idle one, because it may be a drill.
 */
import { isClientChange } from './format/client-changes.js';
import {
  type ArchivePoint,
  type FullBackupName,
  type Named,
  type TimelineName,
  overlapName,
  parseAll,
  parseFullBackup,
  parseSegment,
  segmentsFrom,
  timelineName,
  timelinePrefix,
} from './format/object-names.js';
import { type Superseded, type TimelineRecord, decodeTimelineRecord } from './format/records.js';
import {
  type ReadContext,
  type Steps,
  forEachSegment,
  listAll,
  listPage,
  readObject,
  readSegment,
} from './upload/task.js';

export interface TimelineCandidate {
  readonly timeline: TimelineName;
  /** The last point in the archive, or null if the timeline has no full backup. */
  readonly last: ArchivePoint | null;
}

export type LatestTimeline =
  | { readonly type: 'found'; readonly timeline: TimelineName }
  /** No timeline has a full backup. */
  | { readonly type: 'none' }
  /** Each candidate may hold changes that the others lack. Oldest first. */
  | { readonly type: 'ambiguous'; readonly candidates: readonly TimelineCandidate[] };

export interface Timeline extends TimelineName, TimelineRecord {
  readonly fullBackups: readonly Named<FullBackupName>[];
}

/** `names` are all timelines of the archive, oldest first. */
export function* findLatestTimeline(
  context: ReadContext,
  names: readonly TimelineName[],
): Steps<LatestTimeline> {
  return yield* latestOf(context, yield* readTimelines(context, names));
}

export function* latestOf(context: ReadContext, all: readonly Timeline[]): Steps<LatestTimeline> {
  let conflicting: Timeline[] | null = null;
  for (const candidate of all.toReversed()) {
    if (candidate.fullBackups.length === 0) continue;
    const lacking: Timeline[] = [];
    for (const other of all) {
      if (other === candidate) continue;
      const isLacking = yield* lacks(context, all, candidate, other);
      if (isLacking || (yield* wasAbandoned(context, all, candidate, other))) lacking.push(other);
    }
    if (lacking.length === 0) return { type: 'found', timeline: candidate };
    conflicting ??= all.filter((one) => one === candidate || lacking.includes(one));
  }
  return conflicting === null ? { type: 'none' } : yield* ambiguousBetween(context, conflicting);
}

export function* ambiguousBetween(
  context: ReadContext,
  conflicting: readonly Timeline[],
): Steps<LatestTimeline> {
  const candidates: TimelineCandidate[] = [];
  for (const timeline of conflicting) {
    candidates.push({ timeline, last: yield* lastPoint(context, timeline) });
  }
  return { type: 'ambiguous', candidates };
}

export function* readTimelines(
  context: ReadContext,
  names: readonly TimelineName[],
): Steps<Timeline[]> {
  const all: Timeline[] = [];
  for (const name of names) {
    const record = decodeTimelineRecord(yield* readObject(context, timelineName(name)));
    const manifests = yield* listAll(context, timelinePrefix(name, 'full'));
    all.push({ ...name, ...record, fullBackups: parseAll(manifests, parseFullBackup) });
  }
  return all;
}

/** After the archive was emptied, a descendant of `own` can have a lower number. */
export function isNewer(other: TimelineName, own: TimelineName): boolean {
  return other.id !== own.id && (other.number >= own.number || other.parentId === own.id);
}

/** Whether restoring `candidate` could lose a client change that `other` holds. */
export function* lacks(
  context: ReadContext,
  all: readonly Timeline[],
  candidate: Timeline,
  other: Timeline,
): Steps<boolean> {
  const boundary = supersededUpTo(all, candidate, other);
  if (boundary !== null) {
    for (const id of boundary.byIds) {
      if ((yield* readObject(context, overlapName(other, id))) !== null) return true;
    }
    return yield* hasChangesAfter(context, other, boundary);
  }
  // The state that a timeline starts with is accounted for only if its parent holds it.
  const isCopy = other.isCopy && all.some(({ id }) => id === other.parentId);
  if (!isCopy && other.fullBackups.length > 0) return true;
  return yield* hasChangesAfter(context, other, { index: other.startIndex, timeMs: 0 });
}

/** Whether `other` has no full backup, but was restored from a point before the end of `candidate`. */
function* wasAbandoned(
  context: ReadContext,
  all: readonly Timeline[],
  candidate: Timeline,
  other: Timeline,
): Steps<boolean> {
  if (other.fullBackups.length > 0 || (yield* lacks(context, all, other, candidate))) return false;
  if (other.sharedRevision === null) {
    // Parts without a manifest suggest that the manifest was lost.
    return (yield* listPage(context, timelinePrefix(other, 'parts'), '')).length > 0;
  }
  return other.sharedRevision < ((yield* lastPoint(context, candidate))?.revision ?? 0);
}

/** Returns how much of `other` was superseded by `timeline` or by one of its ancestors. */
function supersededUpTo(
  all: readonly Timeline[],
  timeline: Timeline,
  other: Timeline,
): Superseded | null {
  const earlier = all.slice(0, all.indexOf(timeline));
  const index = timeline.supersedes?.[other.id];
  if (index !== undefined) return { index, timeMs: 0, byIds: [timeline.id] };
  // Without recorded positions, only the clocks remain.
  if (timeline.supersedes === null && earlier.includes(other)) {
    const timeMs = timeline.createdMs ?? timeline.fullBackups[0]?.timeMs ?? 0;
    const full = other.fullBackups.findLast((one) => one.timeMs <= timeMs);
    return { index: full?.index ?? 0, timeMs, byIds: [timeline.id] };
  }
  const parent = earlier.find(({ id }) => id === timeline.parentId);
  if (parent !== undefined) return supersededUpTo(all, parent, other);
  const inherited = timeline.inherits[other.id];
  // A cluster that returns after the deletion of the parent records an overlap only with this timeline.
  return inherited ? { ...inherited, byIds: [...inherited.byIds, timeline.id] } : null;
}

/** Returns `TimelineRecord.inherits` for a new timeline. `names` are the existing ones, oldest first. */
export function* inheritFrom(
  context: ReadContext,
  names: readonly TimelineName[],
  parentId: string,
): Steps<Record<string, Superseded>> {
  const all = names.length < 2 ? [] : yield* readTimelines(context, names);
  const parent = all.find(({ id }) => id === parentId);
  const inherits: Record<string, Superseded> = {};
  for (const other of all) {
    const superseded = parent && supersededUpTo(all, parent, other);
    if (superseded) inherits[other.id] = superseded;
  }
  return inherits;
}

/** Reads segments up to the first client change. A restart, for example, uploads one without any. */
function* hasChangesAfter(
  context: ReadContext,
  timeline: Timeline,
  boundary: Pick<Superseded, 'index' | 'timeMs'>,
): Steps<boolean> {
  let reached = boundary.index;
  for (let after = segmentsFrom(timeline, reached + 1); ;) {
    const page = yield* listPage(context, timelinePrefix(timeline, 'changes'), after);
    for (const { name, firstIndex, index, timeMs } of parseAll(page, parseSegment)) {
      if (timeMs > boundary.timeMs) {
        if (firstIndex > reached + 1) return true;
        const segment = yield* readSegment(context, name);
        if (segment === null) return true;
        if (segment.entries.some((one) => one.index > reached && isClientChange(one))) return true;
      }
      reached = index;
    }
    if (page.length < context.options.pageSize) break;
    after = page.at(-1) as string;
  }
  return timeline.fullBackups.some(({ index }) => index > reached);
}

export function* lastPoint(context: ReadContext, timeline: Timeline): Steps<ArchivePoint | null> {
  let last: ArchivePoint | undefined = timeline.fullBackups.at(-1);
  if (last === undefined) return null;
  yield* forEachSegment(context, timeline, last.index + 1, (segment) => void (last = segment));
  return last;
}
