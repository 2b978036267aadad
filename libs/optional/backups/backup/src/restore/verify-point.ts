/** Restores the point at which a running member was, and compares the two states. */
import { setTimeout as pause } from 'node:timers/promises';
import { timelinePrefix } from '@conclave/archive';
import { ObjectError, StoreError } from '../store/object-store.js';
import type { Index, Revision } from '@conclave/base';
import { type TableHashes, hashTables } from '@conclave/statemachine';
import type { ProgressReporter } from '@conclave/migration';
import { ArchiveReader, type ArchiveSource, withArchive } from './archive-reader.js';
import { type ReplayPlan, planRestoreTo, trimmed } from './plan-restore.js';
import { type ReplayedState, withScratchState } from './replay-archive.js';

/** A member's state after the entry at `index`. */
export interface LivePoint {
  readonly timelineId: string;
  readonly index: Index;
  /** No entry after this one, up to `index`, changed the state. Such entries are uploaded late. */
  readonly changeIndex: Index;
  readonly revision: Revision;
  readonly compactRevision: Revision;
  readonly hash: number;
  readonly tables: TableHashes;
}

/** The leader needs a moment to upload the point. */
const UPLOAD_POLL_MS = 1_000;
const UPLOAD_POLLS_MAX = 60;
/** After a restart, `changeIndex` can name an entry that changed nothing, and is never uploaded. */
const UNCHANGED_POLLS_MAX = 3;

/**
 * Returns null if the states are equal, and the reason if the attempt shows nothing about the backup.
 * Throws if the point cannot be restored, or differs.
 */
export async function verifyLivePoint(
  source: ArchiveSource,
  live: LivePoint,
  bar: ProgressReporter,
  wait: () => Promise<void> = () => pause(UPLOAD_POLL_MS),
): Promise<string | null> {
  try {
    // The leader reports a first full backup that is late, and one that was lost.
    if (!(await hasFullBackup(source, live.timelineId)))
      return 'the leader has not uploaded a full backup yet, or it was lost';
    return await withArchive(await onTimeline(source, live.timelineId), async (archive) => {
      const plan = await planUploaded(archive, live, wait);
      return typeof plan === 'string' ? plan : compare(archive, plan, live, bar);
    });
  } catch (error) {
    const { message } = error as Error;
    if (error instanceof StoreError || /ENOSPC|No space left/.test(message)) return message;
    throw error;
  }
}

/** Returns the reason if the archive cannot reach the point. */
async function planUploaded(
  archive: ArchiveReader,
  { index, changeIndex, revision }: LivePoint,
  wait: () => Promise<void>,
): Promise<ReplayPlan | string> {
  for (let polls = 0; polls < UPLOAD_POLLS_MAX; polls++) {
    const latest = await planRestoreTo(archive, { type: 'latest' });
    if (latest.full.index > index) return 'the leader took a full backup at the same moment';
    const last = latest.segments.at(-1) ?? latest.full;
    if (last.index >= changeIndex || (last.revision >= revision && polls >= UNCHANGED_POLLS_MAX)) {
      const plan = trimmed(latest.timeline, latest.target, latest, (one) => one.index >= index);
      return { ...plan, lastIndex: Math.min(plan.lastIndex, index) };
    }
    await wait();
  }
  return `the leader has not uploaded revision ${revision} yet`;
}

async function compare(
  archive: ArchiveReader,
  plan: ReplayPlan,
  live: LivePoint,
  bar: ProgressReporter,
): Promise<string | null> {
  let difference: string | null;
  try {
    difference = await withScratchState(archive, plan, bar, (state) => differenceOf(state, live));
  } catch (error) {
    const isMissing = error instanceof ObjectError && error.code === 'missing';
    if (!isMissing || (await archive.list(plan.full.name)).length > 0) throw error;
    // Retention deletes the manifest first. The next plan fails if there is no newer full backup.
    await planRestoreTo(archive, { type: 'latest' });
    return 'the full backup expired during the restore';
  }
  if (difference === null) return null;
  if (plan.lastIndex < live.changeIndex) return 'the leader has not uploaded the last change yet';
  throw new Error(`at log entry ${plan.lastIndex}, ${difference}`);
}

async function differenceOf(
  { engine, point }: ReplayedState,
  live: LivePoint,
): Promise<string | null> {
  const fields = { revision: 'revision', compactRevision: 'compact revision', hash: 'hash' };
  for (const field of Object.keys(fields) as (keyof typeof fields)[]) {
    if (point[field] === live[field]) continue;
    return `the ${fields[field]} is ${point[field]} in the backup, but ${live[field]} on this member`;
  }
  const tables = await new Promise<TableHashes>((resolve, reject) =>
    hashTables(engine, (failure, hashes) =>
      failure === null ? resolve(hashes) : reject(new Error(failure)),
    ),
  );
  const names = Object.keys(tables).filter((name) => tables[name] !== live.tables[name]);
  return names.length === 0
    ? null
    : `the backup and this member have different ${names.join(', ')}`;
}

async function hasFullBackup(source: ArchiveSource, timelineId: string): Promise<boolean> {
  const archive = await ArchiveReader.open(source);
  const timeline = archive.timelines.find(({ id }) => id === timelineId);
  try {
    if (timeline === undefined) return false;
    return (await archive.list(timelinePrefix(timeline, 'full'), { limit: 1 })).length > 0;
  } finally {
    archive.close();
  }
}

/** Restricts `source` to the timeline with this ID. Throws if the archive lacks it. */
export function onTimeline(source: ArchiveSource, timelineId: string): Promise<ArchiveSource> {
  return withArchive(source, async ({ timelines }) => {
    const timeline = timelines.find(({ id }) => id === timelineId)?.id;
    if (timeline === undefined) throw new Error(`the backup has no timeline ${timelineId}`);
    return { ...source, timeline };
  });
}
