/** Chooses the timeline and the objects from which a target is restored, or explains why there are none. */
import {
  type ArchivePoint,
  type FullBackup,
  type Hole,
  type Named,
  type RestorePlan,
  type RestoreTarget,
  type SegmentName,
  type TimelineCatalog,
  type TimelineName,
  buildCatalog,
  decodeSegment,
  isComplete,
  parseSegment,
  planRestore,
  segmentsFrom,
  timelinePrefix,
} from '@conclave/archive';
import { ObjectError } from '@conclave/backup/store';
import type { Index } from '@conclave/base';
import {
  type ArchiveProblem,
  type ArchiveReader,
  RestoreError,
  objectErrorOf,
  pointText,
  problemOf,
} from './archive-reader.js';
import { timelinesUpToLatest } from './latest-timeline.js';

const PAGE_OBJECTS = 1_000;
const LATEST = { type: 'latest' } as const;

/** A point that does not move when the archive grows. */
export interface PinnedPoint {
  readonly timelineId: string;
  readonly index: Index;
}

export interface ReplayPlan {
  readonly timeline: TimelineName;
  readonly target: RestoreTarget;
  readonly full: FullBackup;
  readonly segments: readonly Named<SegmentName>[];
  /** The replay ends at this entry, unless it reaches the target earlier. */
  readonly lastIndex: Index;
}

/**
 * Uses the newest timeline that starts at or before the target, and ignores those after the latest one.
 * Revisions repeat across timelines, so a revision is looked up only in the ancestors of the latest one.
 */
export async function planRestoreTo(
  archive: ArchiveReader,
  target: RestoreTarget,
): Promise<ReplayPlan> {
  if (archive.markerProblem !== null) archive.source.warn?.(archive.markerProblem.message);
  let child: TimelineName | null = null;
  let oldest: ArchivePoint | undefined;
  for (const timeline of (await timelinesUpToLatest(archive)).toReversed()) {
    if (target.type === 'revision' && child?.parentId && child.parentId !== timeline.id) continue;
    child = timeline;
    const names = await listFullBackups(archive, timeline);
    const { fullBackups } = buildCatalog(timeline, names);
    const earlier = fullBackups.filter((full) => compare(full, target) <= 0);
    if (earlier.length > 0) return planInTimeline(archive, timeline, names, earlier, target);
    oldest = fullBackups[0] ?? oldest;
    if (fullBackups.length === 0) {
      archive.source.warn?.(`skipping timeline ${timeline.number}, which has no full backup`);
    }
  }
  const { timeline } = archive.source;
  const scope = timeline === undefined ? '' : ` of timeline ${timeline}`;
  throw new Error(
    oldest === undefined
      ? `${archive.url} has no complete full backup yet`
      : `${targetText(target)} is before the oldest restorable point${scope}, ${pointText(oldest)}`,
  );
}

async function planInTimeline(
  archive: ArchiveReader,
  timeline: TimelineName,
  names: readonly string[],
  earlier: readonly FullBackup[],
  target: RestoreTarget,
): Promise<ReplayPlan> {
  const newest = earlier.at(-1) as FullBackup;
  const [missingPart] = missingParts(newest);
  const from = earlier.findLast(isComplete) ?? newest;
  const segments = await listSegments(archive, timeline, from.index, target);
  const catalog = buildCatalog(timeline, names.concat(segments));
  const plan = planRestore(catalog, target);
  const last = plan && (plan.segments.at(-1) ?? plan.full);
  if (missingPart !== undefined) {
    if (last === null || last.index < newest.index) {
      const { ranges } = await readCatalog(archive, timeline);
      throw new RestoreError(missingPart, lastPointBefore(ranges, newest.index), timeline.number);
    }
    archive.source.warn?.(`${missingPart.message}; using an earlier full backup`);
  }
  if (plan === null) throw await explainUnreachable(archive, catalog, from, target);
  const hole = catalog.holes.find(({ after }) => after.index === last?.index);
  if (target.type === 'latest' && hole !== undefined) {
    if (!hole.isRecorded) throw await explainUnreachable(archive, catalog, from, target);
    archive.source.warn?.(`changes after ${pointText(hole.after)} are lost in a gap of the backup`);
  }
  return trimmed(timeline, target, plan, (point) => isReached(point, target));
}

/** Lists the segments after `index`, and stops soon after the target. */
async function listSegments(
  archive: ArchiveReader,
  timeline: TimelineName,
  index: Index,
  target: RestoreTarget,
): Promise<string[]> {
  const names: string[] = [];
  for (let after = segmentsFrom(timeline, index + 1), pagesAfterTarget = 0; ;) {
    const options = { after, limit: PAGE_OBJECTS };
    const page = await archive.list(timelinePrefix(timeline, 'changes'), options);
    names.push(...page);
    after = page.at(-1) ?? '';
    const last = parseSegment(after);
    // Names sort by their last index, so the next page can hold a long segment that covers the target.
    if (last !== null && isReached(last, target)) pagesAfterTarget++;
    if (page.length < PAGE_OBJECTS || pagesAfterTarget === 2) return names;
  }
}

async function explainUnreachable(
  archive: ArchiveReader,
  { timeline, ranges, holes }: TimelineCatalog,
  from: ArchivePoint,
  target: RestoreTarget,
): Promise<Error> {
  const last = lastPointBefore(ranges, from.index) ?? from;
  const hole = holes.find(({ after }) => after.index === last.index);
  if (hole?.isRecorded === false) {
    return new RestoreError(await missingSegment(archive, timeline, hole), last, timeline.number);
  }
  const where = hole === undefined ? 'after the end of' : 'in a gap of';
  return new Error(
    `${targetText(target)} is ${where} timeline ${timeline.number}. The last point before it ` +
      `that can be restored is ${pointText(last)}; see \`conclavectl backup list\``,
  );
}

/** Plans the point that an earlier plan for the latest point ended at. */
export async function planPinnedRestore(
  archive: ArchiveReader,
  { timelineId, index }: PinnedPoint,
): Promise<ReplayPlan> {
  const timeline = archive.timelines.find(({ id }) => id === timelineId);
  const plan = timeline && planToIndex(await readCatalog(archive, timeline), LATEST, index, index);
  if (plan) return plan;
  throw new Error(
    `log entry ${index} of timeline ${timelineId} cannot be restored from ${archive.url}; ` +
      'check that all members have the same --restore-from, and run `conclavectl backup verify`',
  );
}

/** Plans the same point without the objects in `problems`. Throws `RestoreError` if that is impossible. */
export async function planWithout(
  archive: ArchiveReader,
  { timeline, target, full, lastIndex }: ReplayPlan,
  problems: readonly ArchiveProblem[],
): Promise<ReplayPlan> {
  const names = await listObjects(archive, timeline);
  const usable = names.filter((name) => !problems.some(({ object }) => object === name));
  const catalog = buildCatalog(timeline, usable);
  const plan = planToIndex(catalog, target, full.index, lastIndex);
  if (plan !== null) return plan;
  const lastPoint = lastPointBefore(catalog.ranges, full.index);
  throw new RestoreError(problems.at(-1) as ArchiveProblem, lastPoint, timeline.number);
}

/** Starts from the newest full backup up to `fullIndexMax`. Null if `index` cannot be reached from it. */
function planToIndex(
  catalog: TimelineCatalog,
  target: RestoreTarget,
  fullIndexMax: Index,
  index: Index,
): ReplayPlan | null {
  const fullBackups = catalog.fullBackups.filter((full) => full.index <= fullIndexMax);
  const found = planRestore({ ...catalog, fullBackups }, LATEST);
  const plan = found && trimmed(catalog.timeline, target, found, (point) => point.index >= index);
  return plan === null || plan.lastIndex < index ? null : { ...plan, lastIndex: index };
}

/** Drops the segments after the first point that satisfies `isEnough`. */
export function trimmed(
  timeline: TimelineName,
  target: RestoreTarget,
  { full, segments: all }: RestorePlan,
  isEnough: (point: ArchivePoint) => boolean,
): ReplayPlan {
  const count = [full, ...all].findIndex(isEnough);
  const segments = count < 0 ? all : all.slice(0, count);
  return { timeline, target, full, segments, lastIndex: (segments.at(-1) ?? full).index };
}

function lastPointBefore(ranges: TimelineCatalog['ranges'], index: Index): ArchivePoint | null {
  return ranges.findLast(({ first }) => first.index <= index)?.last ?? null;
}

/** Negative if the point precedes the target, and positive if it follows it. */
function compare(point: ArchivePoint, target: RestoreTarget): number {
  if (target.type === 'latest') return -1;
  return target.type === 'time' ? point.timeMs - target.timeMs : point.revision - target.revision;
}

/** True if no entry after the point is needed. More entries can follow within a millisecond. */
function isReached(point: ArchivePoint, target: RestoreTarget): boolean {
  return compare(point, target) >= (target.type === 'time' ? 1 : 0);
}

function targetText(target: RestoreTarget): string {
  if (target.type === 'latest') return 'the latest change';
  if (target.type === 'revision') return `revision ${target.revision}`;
  return new Date(target.timeMs).toISOString();
}

// Builds the catalog of a timeline from a listing, and names the objects that are missing from it.

/**
 * Lists every object except the segments, which can number a million. Parts are listed after manifests
 * because they are written before them.
 */
export async function listFullBackups(
  archive: ArchiveReader,
  timeline: TimelineName,
): Promise<string[]> {
  const manifests = await archive.list(timelinePrefix(timeline, 'full'));
  const parts = await archive.list(timelinePrefix(timeline, 'parts'));
  return manifests.concat(parts, await archive.list(timelinePrefix(timeline, 'gaps')));
}

export async function listObjects(
  archive: ArchiveReader,
  timeline: TimelineName,
): Promise<string[]> {
  const names = await listFullBackups(archive, timeline);
  return names.concat(await archive.list(timelinePrefix(timeline, 'changes')));
}

export async function readCatalog(
  archive: ArchiveReader,
  timeline: TimelineName,
): Promise<TimelineCatalog> {
  return buildCatalog(timeline, await listObjects(archive, timeline));
}

export function missingParts({ missingParts: names }: FullBackup): ArchiveProblem[] {
  return names.map((name) => problemOf(new ObjectError(name, 'missing')));
}

/** The segment after a hole records the name of its predecessor. Otherwise only a pattern is known. */
export async function missingSegment(
  archive: ArchiveReader,
  timeline: TimelineName,
  { after, lastIndex, next }: Hole,
): Promise<ArchiveProblem> {
  let name = '';
  try {
    if (next?.firstIndex === lastIndex + 1) {
      name = (await archive.read(next.name, decodeSegment)).previous;
    }
  } catch (error) {
    objectErrorOf(error);
  }
  const detail = `no object holds log entries ${after.index + 1} to ${lastIndex}`;
  const pattern = `${timelinePrefix(timeline, 'changes')}*`;
  return problemOf(new ObjectError(name || pattern, 'missing', detail));
}
