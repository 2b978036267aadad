/** Chooses the timeline and the objects from which a target is restored, or explains why there are none. */
import {
  type ArchivePoint,
  type FullBackup,
  type Hole,
  type PlanResult,
  type ReplayPlan,
  type RestoreTarget,
  type TimelineCandidate,
  type TimelineCatalog,
  type TimelineName,
  buildCatalog,
  chooseTimeline,
  decodeSegment,
  listAll,
  listFullBackups,
  planReplay,
  planRestore,
  timelinePrefix,
  trimmed,
} from '@conclave/archive';
import { ObjectError } from '../store/object-store.js';
import type { Index } from '@conclave/base';
import {
  type ArchiveProblem,
  type ArchiveReader,
  RestoreError,
  objectErrorOf,
  pointText,
  problemOf,
} from './archive-reader.js';

export { type ReplayPlan, trimmed };

const LATEST = { type: 'latest' } as const;

/** A point that does not move when the archive grows. */
export interface PinnedPoint {
  readonly timelineId: string;
  readonly index: Index;
  /** A target within the last segment, and the full backup before it. Absent for the latest point. */
  readonly within?: { readonly target: RestoreTarget; readonly fullIndex: Index };
}

/** The operator must choose a timeline. */
class AmbiguousTimelines extends Error {
  readonly candidates: readonly TimelineCandidate[];

  constructor(archive: ArchiveReader, target: RestoreTarget, all: readonly TimelineCandidate[]) {
    const ends = all.map(
      ({ timeline, last }) =>
        `timeline ${archive.selectorOf(timeline)} ${last === null ? 'has no full backup' : `ends at ${pointText(last)}`}`,
    );
    const finding =
      target.type === 'latest'
        ? 'no timeline holds all changes'
        : `${targetText(target)} can refer to more than one timeline`;
    const flags = all
      .filter(({ last }) => last !== null)
      .map(({ timeline }) => `--timeline ${archive.selectorOf(timeline)}`);
    super(
      `${finding} in ${archive.url}: ${ends.join(', ')}. Choose one with ${flags.join(' or ')}`,
    );
    this.candidates = all;
  }
}

/** Throws unless the target is exactly one point of one timeline. */
export async function planRestoreTo(
  archive: ArchiveReader,
  target: RestoreTarget,
): Promise<ReplayPlan> {
  const { warn } = archive.source;
  if (archive.markerProblem !== null) warn?.(archive.markerProblem.message);
  const choice = await archive.run((context) => chooseTimeline(context, archive.timelines, target));
  if (choice.type === 'none') throw new Error(`${archive.url} has no complete full backup yet`);
  if (choice.type === 'ambiguous') throw new AmbiguousTimelines(archive, target, choice.candidates);
  const { timeline } = choice;
  for (const { number } of target.type === 'latest' ? archive.timelines : []) {
    if (number <= timeline.number) continue;
    warn?.(`skipping timeline ${number}, which has no restorable changes of its own`);
  }
  return planOnTimeline(archive, timeline, target);
}

/** Plans the latest point. If timelines conflict, plans that of each one that the operator can choose. */
export async function planLatestPoints(archive: ArchiveReader): Promise<ReplayPlan[]> {
  try {
    return [await planRestoreTo(archive, LATEST)];
  } catch (error) {
    if (!(error instanceof AmbiguousTimelines)) throw error;
    if (error.candidates.some(({ last }) => last === null)) throw error;
    archive.source.warn?.(`a restore needs --timeline, because ${error.message}`);
    const plans: ReplayPlan[] = [];
    for (const { timeline } of error.candidates)
      plans.push(await planOnTimeline(archive, timeline, LATEST));
    return plans;
  }
}

async function planOnTimeline(
  archive: ArchiveReader,
  timeline: TimelineName,
  target: RestoreTarget,
): Promise<ReplayPlan> {
  const { warn, branch } = archive.source;
  const result = await archive.run((context) => planReplay(context, timeline, target, branch));
  if (result.type !== 'planned') throw await explain(archive, timeline, target, result);
  const { plan, skipped, endsAtMissingRange } = result;
  if (skipped !== null)
    warn?.(`${missingParts(skipped)[0]?.message}; using an earlier full backup`);
  const last = plan.segments.at(-1) ?? plan.full;
  if (endsAtMissingRange) warn?.(`changes after ${pointText(last)} are missing from the backup`);
  return plan;
}

async function explain(
  archive: ArchiveReader,
  timeline: TimelineName,
  target: RestoreTarget,
  result: Exclude<PlanResult, { type: 'planned' }>,
): Promise<Error> {
  const selector = archive.selectorOf(timeline);
  switch (result.type) {
    case 'too-early':
      return new Error(
        result.oldest === null
          ? `timeline ${selector} of ${archive.url} has no complete full backup yet`
          : `${targetText(target)} is before the oldest restorable point of timeline ${selector}, ` +
              `${pointText(result.oldest)}${otherTimelinesText(archive)}`,
      );
    case 'incomplete': {
      const { ranges } = await readCatalog(archive, timeline);
      const problem = missingParts(result.full)[0] as ArchiveProblem;
      return new RestoreError(problem, lastPointBefore(ranges, result.full.index), selector);
    }
    case 'unreachable':
      return explainUnreachable(archive, result.catalog, result.from, target);
    case 'forked': {
      const ends = result.ends.map((end, at) => `branch ${at + 1} ends at ${pointText(end)}`);
      const advice =
        ends.length === 0
          ? '. Their changes cannot be separated. If the timeline has a full backup from before the fork, ' +
            `use --to-revision with a revision before the fork${otherTimelinesText(archive)}`
          : `: ${ends.join(', ')}. Choose one with --branch N, which \`conclavectl recover restore\` and \`conclavectl backup restore\` accept`;
      return new Error(`two clusters uploaded different changes to timeline ${selector}${advice}`);
    }
    case 'untimed':
      return new Error(
        `the backup does not record which changes between ${pointText(result.before)} and ` +
          `${pointText(result.after)} happened before ${targetText(target)}, because the leader ` +
          'changed, restarted or had its clock set back before it uploaded them; ' +
          `use --timeline ${selector} --to-revision N with a revision in that range`,
      );
  }
}

function otherTimelinesText({ timelines }: ArchiveReader): string {
  return timelines.length > 1 ? '. To restore a point of another timeline, use --timeline' : '';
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
    const problem = await missingSegment(archive, timeline, hole);
    return new RestoreError(problem, last, archive.selectorOf(timeline));
  }
  const where =
    hole === undefined && target.type !== 'time' ? 'after the end of' : 'in a missing range of';
  return new Error(
    `${targetText(target)} is ${where} timeline ${timeline.number}. The last point before it ` +
      `that can be restored is ${pointText(last)}; use --to-revision ${last.revision}` +
      otherTimelinesText(archive),
  );
}

/** Plans the point that an earlier plan ended at. */
export async function planPinnedRestore(
  archive: ArchiveReader,
  { timelineId, index, within }: PinnedPoint,
): Promise<ReplayPlan> {
  const timeline = archive.timelines.find(({ id }) => id === timelineId);
  const { target, fullIndex } = within ?? { target: LATEST, fullIndex: index };
  const catalog = timeline && (await readCatalog(archive, timeline));
  const plan = catalog && planToIndex(catalog, target, fullIndex, index);
  if (plan) return plan;
  throw new Error(
    `log entry ${index} of timeline ${timelineId} cannot be restored from ${archive.url}; ` +
      'check that all members have the same --restore-from, and run `conclavectl backup verify`',
  );
}

/** Plans the same point without the objects in `problems`. Throws `RestoreError` if that is impossible. */
export async function planWithout(
  archive: ArchiveReader,
  { timeline, target, full, lastIndex, excluded = new Set() }: ReplayPlan,
  problems: readonly ArchiveProblem[],
): Promise<ReplayPlan> {
  const names = await listObjects(archive, timeline);
  const usable = names.filter(
    (name) => !excluded.has(name) && !problems.some(({ object }) => object === name),
  );
  const catalog = buildCatalog(timeline, usable);
  const plan = planToIndex(catalog, target, full.index, lastIndex);
  if (plan !== null) return { ...plan, excluded };
  const lastPoint = lastPointBefore(catalog.ranges, full.index);
  throw new RestoreError(
    problems.at(-1) as ArchiveProblem,
    lastPoint,
    archive.selectorOf(timeline),
  );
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

function lastPointBefore(ranges: TimelineCatalog['ranges'], index: Index): ArchivePoint | null {
  return ranges.findLast(({ first }) => first.index <= index)?.last ?? null;
}

function targetText(target: RestoreTarget): string {
  if (target.type === 'latest') return 'the latest change';
  if (target.type === 'revision') return `revision ${target.revision}`;
  return new Date(target.timeMs).toISOString();
}

// Builds the catalog of a timeline from a listing, and names the objects that are missing from it.

export function listObjects(archive: ArchiveReader, timeline: TimelineName): Promise<string[]> {
  return archive.run(function* (context) {
    const names = yield* listFullBackups(context, timeline);
    return names.concat(yield* listAll(context, timelinePrefix(timeline, 'changes')));
  });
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
