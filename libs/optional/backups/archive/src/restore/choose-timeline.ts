/** Finds the timelines of an archive, and the one that a restore target refers to (ADR 21). */
import type { Revision } from '@conclave/base';
import type { RestoreTarget } from '../catalog.js';
import {
  TIMELINES_PREFIX,
  type TimelineName,
  parseAll,
  parseTimeline,
} from '../format/object-names.js';
import {
  type LatestTimeline,
  type Timeline,
  ambiguousBetween,
  latestOf,
  readTimelines,
} from '../latest-timeline.js';
import { type ReadContext, type Steps, listAll, wait } from '../upload/task.js';

/** A first full backup that follows the start of its timeline this closely was not preceded by another. */
const FIRST_BACKUP_MS = 60_000;

export interface FoundTimelines {
  /** Oldest first. */
  readonly recorded: readonly TimelineName[];
  /** These have objects, but no record. A restore that ignored them could return abandoned data. */
  readonly unrecorded: readonly TimelineName[];
}

export function* findTimelines(context: ReadContext): Steps<FoundTimelines> {
  const seen: TimelineName[] = [];
  // A record is written first and deleted last, so the records are listed after the objects.
  for (let after = '000000'; ;) {
    const [name = ''] = yield* wait<readonly string[]>((done) =>
      context.store.list('', after, 1, done),
    );
    if (!/^\d/.test(name)) break;
    const [, number, id] = /^(\d{6})-([0-9a-f]{16})\//.exec(name) ?? [];
    if (id !== undefined) seen.push({ number: Number(number), id, parentId: null });
    after = name.replace(/\/.*/s, '/~');
    if (after <= name) after = name;
  }
  const recorded = parseAll(yield* listAll(context, TIMELINES_PREFIX), parseTimeline);
  return { recorded, unrecorded: seen.filter(({ id }) => !recorded.some((one) => one.id === id)) };
}

/**
 * A target refers to the latest timeline, together with the timelines that it was
 * restored from. The result is ambiguous if the target could also refer to abandoned writes.
 */
export function* chooseTimeline(
  context: ReadContext,
  names: readonly TimelineName[],
  target: RestoreTarget,
): Steps<LatestTimeline> {
  if (names.length === 1) return { type: 'found', timeline: names[0] as TimelineName };
  const all = yield* readTimelines(context, names);
  const latest = yield* latestOf(context, all);
  if (latest.type === 'none' || target.type === 'latest') return latest;
  const ends = latest.type === 'found' ? [latest] : latest.candidates;
  const ancestries = ends.map(({ timeline }) => ancestryOf(all, timeline));
  if (target.type === 'revision') {
    if (latest.type !== 'found') return latest;
    return yield* chooseByRevision(context, ancestries[0] as Timeline[], target.revision);
  }
  const started = all.filter((timeline) => startMs(timeline) <= target.timeMs);
  const then = yield* latestOf(context, started);
  if (then.type === 'none')
    return { type: 'found', timeline: started.at(-1) ?? (all[0] as Timeline) };
  if (then.type === 'ambiguous') return then;
  if (ancestries.every((ancestry) => ancestry.some(({ id }) => id === then.timeline.id)))
    return then;
  const ids = [then, ...ends].map(({ timeline }) => timeline.id);
  const others = ancestries.flatMap(
    (ancestry) => ancestry.find((one) => started.includes(one)) ?? [],
  );
  return yield* ambiguousBetween(
    context,
    all.filter((one) => ids.includes(one.id) || others.includes(one)),
  );
}

/** Returns a timeline and its ancestors, newest first. */
function ancestryOf(all: readonly Timeline[], { id }: TimelineName): Timeline[] {
  const ancestry: Timeline[] = [];
  let next = all.find((one) => one.id === id);
  while (next !== undefined && !ancestry.includes(next)) {
    ancestry.push(next);
    const { parentId } = next;
    next = all.find((one) => one.id === parentId);
  }
  return ancestry;
}

function startMs({ createdMs, fullBackups }: Timeline): number {
  return createdMs ?? fullBackups[0]?.timeMs ?? 0;
}

/** Revisions repeat: after the point at which a timeline began, its parent's are different ones. */
function* chooseByRevision(
  context: ReadContext,
  ancestry: readonly Timeline[],
  revision: Revision,
): Steps<LatestTimeline> {
  for (const [at, timeline] of ancestry.entries()) {
    const parent = ancestry[at + 1];
    if (parent === undefined || timeline.fullBackups.some((full) => full.revision <= revision)) {
      return { type: 'found', timeline };
    }
    if (revision > sharedRevisionOf(timeline)) {
      return yield* ambiguousBetween(context, [parent, timeline]);
    }
  }
  return { type: 'none' };
}

function sharedRevisionOf(timeline: Timeline): Revision {
  if (timeline.sharedRevision !== null || timeline.supersedes !== null) {
    return timeline.sharedRevision ?? 0;
  }
  // A stored record may lack it.
  const [first] = timeline.fullBackups;
  return first && first.timeMs - startMs(timeline) < FIRST_BACKUP_MS ? first.revision : 0;
}
