/**
 * Deletes what no point after the cutoff needs. The oldest such point is the state at the cutoff, so
 * the last full backup before it stays, with all later objects. A timeline never loses its newest
 * full backup, until a later timeline covers the whole retention period.
 *
 * Manifests are deleted first, so an interrupted pass leaves only unused objects behind.
 */
import type { Index } from '@conclave/base';
import { type FullBackup, buildCatalog, isComplete } from '../catalog.js';
import {
  type Named,
  type ObjectKind,
  type TimelineName,
  parseAll,
  parseGap,
  parsePart,
  parseSegment,
  timelinePrefix,
} from '../format/object-names.js';
import { listTimelines } from './open-timeline.js';
import type { UploadContext } from './ports.js';
import { type Steps, forEachSegment, listAll, listPage, wait } from './task.js';

/** Returns the Unix time at which more objects can expire, unless a full backup is added first. */
export function* applyRetention(context: UploadContext, own: TimelineName): Steps<number> {
  const { maxAgeMs } = context.options;
  const cutoffMs = context.clock.wallMs() - maxAgeMs;
  // A later timeline belongs to a cluster that was restored from this one.
  const timelines = (yield* listTimelines(context)).filter(
    ({ id, number }) => id === own.id || number < own.number,
  );
  let nextMs = Number.POSITIVE_INFINITY;
  let isSuperseded = false;
  for (const timeline of timelines.toReversed()) {
    const names = yield* listAll(context, timelinePrefix(timeline, 'full'));
    const parts = yield* listAll(context, timelinePrefix(timeline, 'parts'));
    const { fullBackups } = buildCatalog(timeline, names.concat(parts));
    const complete = fullBackups.filter(isComplete);
    const base = complete.findLast(({ timeMs }) => timeMs <= cutoffMs);
    const expiring = complete.find(({ timeMs }) => timeMs > cutoffMs);
    if (expiring !== undefined) nextMs = Math.min(nextMs, expiring.timeMs + maxAgeMs);
    if (isSuperseded && expiring === undefined) {
      let lastMs = 0;
      yield* forEachSegment(context, timeline, (base?.index ?? 0) + 1, ({ timeMs }) => {
        lastMs = Math.max(lastMs, timeMs);
      });
      if (lastMs <= cutoffMs) {
        yield* deleteTimeline(context, timeline);
        continue;
      }
      nextMs = Math.min(nextMs, lastMs + maxAgeMs);
    }
    yield* deleteBefore(context, timeline, base?.index ?? 0, fullBackups, parts);
    isSuperseded ||= base !== undefined;
  }
  return nextMs;
}

function* deleteBefore(
  context: UploadContext,
  timeline: TimelineName,
  index: Index,
  fullBackups: readonly FullBackup[],
  parts: readonly string[],
): Steps {
  const expired = fullBackups.filter((full) => full.index < index);
  yield* deleteObjects(context, expired);
  const used = new Set(fullBackups.filter((full) => full.index >= index).map((f) => f.backupId));
  // Parts without a manifest may belong to a backup in progress, unless a newer one is complete.
  const newest = fullBackups.at(-1)?.index ?? 0;
  const unused = parseAll(parts, parsePart).filter(
    (p) => p.index < newest && !used.has(p.backupId),
  );
  yield* deleteObjects(context, unused);
  if (index === 0) return;
  yield* deleteWhile(context, timeline, 'changes', (name) => parseSegment(name)?.index, index);
  yield* deleteWhile(context, timeline, 'gaps', (name) => parseGap(name)?.resumeIndex, index);
}

function* deleteTimeline(context: UploadContext, timeline: Named<TimelineName>): Steps {
  for (const kind of ['full', 'parts', 'changes', 'gaps'] as const) {
    yield* deleteWhile(context, timeline, kind, () => 0, 0);
  }
  yield* deleteObjects(context, [timeline]);
  context.probe.log('info', 'deleted an expired backup timeline', { timeline: timeline.number });
}

/** Deletes the objects whose index is at most `last`, page by page, until a page has a later one. */
function* deleteWhile(
  context: UploadContext,
  timeline: TimelineName,
  kind: ObjectKind,
  indexOf: (name: string) => Index | undefined,
  last: Index,
): Steps {
  for (let after = ''; ;) {
    const page = yield* listPage(context, timelinePrefix(timeline, kind), after);
    const objects = page.map((name) => ({ name, index: indexOf(name) ?? Number.NaN }));
    const expired = objects.filter(({ index }) => index <= last);
    yield* deleteObjects(context, expired);
    if (page.length < context.options.pageSize || objects.some(({ index }) => index > last)) return;
    after = page.at(-1) as string;
  }
}

function* deleteObjects({ store }: UploadContext, objects: readonly Named<object>[]): Steps {
  const names = objects.map(({ name }) => name);
  if (names.length > 0) yield* wait((done) => store.delete(names, done));
}
