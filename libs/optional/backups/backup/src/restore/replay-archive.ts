/**
 * Rebuilds a point of an archive in an empty engine: loads a full backup, and applies the log entries after
 * it. The full backup is checked against its HashKV, and the entries against the revisions and checksums that
 * the cluster recorded when it applied them.
 */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import * as path from 'node:path';
import {
  type EntryIdentity,
  type FullBackupManifest,
  PartDecoder,
  type Segment,
  SegmentCheck,
  type TimelineName,
  continues,
  decodeManifest,
  decodePart,
  decodeSegment,
  replayEnd,
} from '@conclave/archive';
import { ObjectError } from '../store/object-store.js';
import type { Engine, EngineRow, Revision } from '@conclave/base';
import { RocksEngine } from '@conclave/storage';
import { type ProgressReporter, RowWriter, rejectNewerBackup } from '@conclave/migration';
import {
  type ArchiveProblem,
  type ArchiveReader,
  decoded,
  isDamage,
  objectErrorOf,
  problemOf,
} from './archive-reader.js';
import { OfflineMachine } from './offline-machine.js';
import { type ReplayPlan, planWithout } from './plan-restore.js';

const SMALL_ENGINE_BYTES = 16 * 1024 * 1024;

export interface RestoredPoint {
  readonly timeline: TimelineName;
  readonly revision: Revision;
  readonly compactRevision: Revision;
  /** No restored change was applied after this time. */
  readonly timeMs: number;
  /** HashKV at `revision`. */
  readonly hash: number;
  readonly keys: number;
}

export interface ReplayedState {
  readonly engine: Engine;
  readonly offline: OfflineMachine;
  readonly manifest: FullBackupManifest;
  readonly point: RestoredPoint;
}

/** Calls `use` when the engine holds the whole state. Throws `ObjectError` if an object is unusable. */
export async function withReplayedState<T>(
  archive: ArchiveReader,
  plan: ReplayPlan,
  engine: Engine,
  bar: ProgressReporter,
  use: (state: ReplayedState) => Promise<T>,
): Promise<T> {
  const { full, timeline, target } = plan;
  const segmentNames = plan.segments.map(({ name }) => name);
  const total = archive.bytesOf(full.partNames) + archive.bytesOf(segmentNames);
  let done = 0;
  const finished = (name: string): void => bar.show((done += archive.bytesOf([name])), total);
  const offline = new OfflineMachine(engine, archive.source);
  const { store } = offline.machine;
  try {
    const manifest = await archive.read(full.name, decodeManifest);
    rejectNewerBackup(manifest.head, full.name);
    const rows = await copyParts(archive, full.partNames, engine, finished);
    if (rows !== manifest.rows) {
      throw new ObjectError(full.name, 'damaged', `${rows} rows instead of ${manifest.rows}`);
    }
    await offline.load();
    await checkFullBackup(offline, full.name, manifest);
    let { timeMs } = full;
    let last: EntryIdentity = { ...full, entryCrc: manifest.entryCrc };
    const upcoming = plan.segments.values();
    for await (const [name, segment] of archive.readAll(segmentNames, decodeSegment)) {
      if (!continues(segment, last)) {
        throw new ObjectError(name, 'damaged', 'a copy of the cluster uploaded it');
      }
      last = upcoming.next().value ?? last;
      timeMs = (await applySegment(offline, name, segment, plan)) ?? timeMs;
      finished(name);
    }
    if (target.type === 'revision' && store.gaps.isSkipped(target.revision)) {
      throw new Error(
        `a recovery skipped revision ${target.revision} on timeline ${timeline.number}; choose another timeline or revision`,
      );
    }
    if (store.isCopying || (target.type === 'revision' && !hasStateOf(store, target.revision))) {
      throw new Error('a migration was copying data at this point; restore a later one');
    }
    const beforeIndex = target.type === 'latest' ? target.beforeIndex : undefined;
    if (beforeIndex !== undefined && offline.machine.appliedIndex >= beforeIndex) {
      throw new Error(
        `the latest full backup already includes entry ${beforeIndex}; use --to-revision or --to-time`,
      );
    }
    await offline.flush();
    const { revision, compactRevision, keyCount: keys } = store;
    const point = { timeline, revision, compactRevision, timeMs, keys, hash: await offline.hash() };
    return await use({ engine, offline, manifest, point });
  } finally {
    await offline.stop();
  }
}

/**
 * If an object is unusable, repeats `attempt` with a plan that avoids it, for example from an earlier full
 * backup. Throws `RestoreError` when there is no such plan.
 */
export async function withFallback<T>(
  archive: ArchiveReader,
  first: ReplayPlan,
  attempt: (plan: ReplayPlan) => Promise<T>,
): Promise<T> {
  const problems: ArchiveProblem[] = [];
  // Each failure excludes one more of the listed objects.
  for (let plan = first; ;) {
    try {
      return await attempt(plan);
    } catch (error) {
      const problem = problemOf(objectErrorOf(error));
      // Other objects are likely to need the same key or release.
      if (!isDamage(problem)) throw error;
      problems.push(problem);
      plan = await planWithout(archive, plan, problems);
      archive.source.warn?.(`${problem.message}; restoring from other objects`);
    }
  }
}

/** Throws `ObjectError` unless the state is the one that a manifest describes. */
export async function checkFullBackup(
  offline: OfflineMachine,
  name: string,
  { head, hash }: FullBackupManifest,
): Promise<void> {
  const { appliedIndex, store } = offline.machine;
  const actual = `entry ${appliedIndex}, revision ${store.revision}`;
  const expected = `entry ${head.index}, revision ${head.revision}`;
  if (actual !== expected)
    throw new ObjectError(name, 'damaged', `${actual} instead of ${expected}`);
  const actualHash = hash === null ? null : await offline.hash();
  if (actualHash !== hash) {
    throw new ObjectError(name, 'damaged', `the data has hash ${actualHash} instead of ${hash}`);
  }
}

/** Returns the number of rows. */
async function copyParts(
  archive: ArchiveReader,
  names: readonly string[],
  engine: Engine,
  finished: (name: string) => void,
): Promise<number> {
  const writer = new RowWriter(engine);
  let count = 0;
  try {
    for await (const rows of readRows(archive, names, finished)) {
      await writer.add(rows);
      count += rows.length;
    }
  } finally {
    await writer.end();
  }
  return count;
}

/** Downloads whole parts ahead, or to save memory, one frame at a time. */
async function* readRows(
  archive: ArchiveReader,
  names: readonly string[],
  finished: (name: string) => void,
): AsyncIterable<readonly EngineRow[]> {
  if (archive.source.savesMemory !== true) {
    for await (const [name, rows] of archive.readAll(names, decodePart)) {
      yield rows;
      finished(name);
    }
    return;
  }
  for (const name of names) {
    const decoder = new PartDecoder();
    for await (const frame of archive.stream(name)) yield decoded(name, decoder.push(frame));
    decoded(name, decoder.end());
    finished(name);
  }
}

/** The end of a revision gap has no changes, so its state is that of the recovered revision. */
function hasStateOf(
  { revision, gaps }: OfflineMachine['machine']['store'],
  wanted: Revision,
): boolean {
  return revision === wanted || gaps.writeAfter(revision) === wanted + 1;
}

/** Returns the time of the last entry that it applied, or null if it applied none. */
async function applySegment(
  offline: OfflineMachine,
  name: string,
  segment: Segment,
  plan: ReplayPlan,
): Promise<number | null> {
  const { machine } = offline;
  const { target } = plan;
  const end = replayEnd(plan, segment);
  const revision = target.type === 'revision' ? target.revision : Infinity;
  const entries = segment.entries.filter(
    ({ index }) => index > machine.appliedIndex && index <= end,
  );
  const isBefore = (): boolean =>
    machine.store.revision < revision && !hasStateOf(machine.store, revision);
  if (entries.length === 0 || !isBefore()) return null;
  if (entries[0]?.index !== machine.appliedIndex + 1) {
    throw new ObjectError(name, 'damaged', `it lacks log entry ${machine.appliedIndex + 1}`);
  }
  const check = new SegmentCheck(segment, machine);
  await offline.apply(entries, () => {
    const mismatch = check.applied();
    if (mismatch !== null) throw new ObjectError(name, 'damaged', mismatch);
    return isBefore();
  });
  return segment.marks.find(({ index }) => index >= machine.appliedIndex)?.timeMs ?? null;
}

/** Rebuilds a point in a private directory under TMPDIR, which is removed when `use` ends. */
export async function withScratchState<T>(
  archive: ArchiveReader,
  plan: ReplayPlan,
  bar: ProgressReporter,
  use: (state: ReplayedState) => Promise<T>,
): Promise<T> {
  const options = archive.source.savesMemory === true ? { memoryBytes: SMALL_ENGINE_BYTES } : {};
  const directory = fs.mkdtempSync(path.join(tmpdir(), 'conclave-restore-'));
  try {
    const engine = await RocksEngine.open(path.join(directory, 'state'), undefined, options);
    try {
      return await withReplayedState(archive, plan, engine, bar, use);
    } finally {
      await new Promise((resolve) => engine.close(resolve));
    }
  } finally {
    fs.rmSync(directory, { recursive: true, force: true });
  }
}
