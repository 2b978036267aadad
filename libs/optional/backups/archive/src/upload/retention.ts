/**
 * Deletes what no point after the cutoff needs. The oldest such point is the state at the cutoff, so
 * the last full backup before it stays, with all later objects. A timeline never loses its newest
 * full backup, until this cluster's timeline has superseded it and covers the whole retention period.
 *
 * An object expires only if the clocks of both the leader and the store show that it has. The timeline
 * of another cluster is retained for as long as either cluster's settings require.
 *
 * Manifests are deleted first, so an interrupted pass leaves only unused objects behind.
 */
import type { Index } from '@conclave/base';
import { type FullBackup, buildCatalog, isComplete } from '../catalog.js';
import {
  type ArchivePoint,
  type Named,
  type ObjectKind,
  type TimelineName,
  parseAll,
  parseGap,
  parsePart,
  parseSegment,
  timelineName,
  timelinePrefix,
  verificationsPrefix,
} from '../format/object-names.js';
import { type RetentionPolicy, decodeManifest } from '../format/records.js';
import { type Timeline, lacks, readTimelines } from '../latest-timeline.js';
import { listTimelines } from './open-timeline.js';
import type { ArchiveStore, UploadContext } from './ports.js';
import {
  type ReadContext,
  type Steps,
  TaskFailure,
  createRecord,
  forEachSegment,
  listAll,
  listPage,
  readObject,
  wait,
} from './task.js';

/** Assumed for a timeline whose records lack the settings. */
const UNKNOWN_POLICY: RetentionPolicy = { maxAgeMs: 7 * 24 * 3_600_000 };
/** The precision of S3's timestamps. */
const STORE_CLOCK_MS = 1_000;

type DeleteContext = ReadContext & { readonly store: Pick<ArchiveStore, 'delete'> };

/** Returns the delay after which more objects can expire, unless a full backup is added first. */
export function* applyRetention(
  uploader: UploadContext,
  { id }: TimelineName,
  nowMs: number,
): Steps<number> {
  const context = { ...uploader, confirmsListings: true };
  const all = yield* readTimelines(context, yield* listTimelines(context));
  const own = all.find((timeline) => timeline.id === id);
  if (own === undefined) return Number.POSITIVE_INFINITY;
  const expiry = new Expiry(context, own, nowMs);
  yield* trim(context, own, context.options, expiry);
  // A later timeline belongs to a cluster that was restored from this one.
  for (const other of all.filter(({ number }) => number < own.number)) {
    const policy = yield* policyOf(context, other);
    if (policy === null) continue;
    if (yield* isObsolete(context, all, own, other, policy, expiry)) {
      yield* deleteTimeline(context, other);
      context.probe.log('info', 'deleted an expired backup timeline', { timeline: other.number });
    } else yield* trim(context, other, policy, expiry);
  }
  return expiry.delayMs;
}

class Expiry {
  /** The time until the first of the examined objects that have not expired does so. */
  delayMs = Number.POSITIVE_INFINITY;
  readonly #context: UploadContext;
  readonly #clockName: string;
  readonly #nowMs: number;
  #storeNowMs: number | null = null;

  constructor(context: UploadContext, own: TimelineName, nowMs: number) {
    this.#context = context;
    this.#clockName = `${timelinePrefix(own)}clock`;
    this.#nowMs = nowMs;
  }

  *hasExpired(
    { name, timeMs }: Named<Pick<ArchivePoint, 'timeMs'>>,
    maxAgeMs: number,
  ): Steps<boolean> {
    let leftMs = timeMs + maxAgeMs - this.#nowMs;
    if (leftMs <= 0) {
      this.#storeNowMs ??= yield* this.#readStoreClock();
      leftMs = (yield* this.#modifiedMs(name)) + maxAgeMs - this.#storeNowMs;
      if (leftMs <= 0) return true;
      leftMs = Math.max(leftMs, STORE_CLOCK_MS);
    }
    this.delayMs = Math.min(this.delayMs, leftMs);
    return false;
  }

  /** An object that an interrupted pass left behind gives an earlier time, which only delays expiry. */
  *#readStoreClock(): Steps<number> {
    yield* createRecord(this.#context, this.#clockName, {});
    const nowMs = yield* this.#modifiedMs(this.#clockName);
    yield* deleteObjects(this.#context, [{ name: this.#clockName }]);
    return nowMs;
  }

  *#modifiedMs(name: string): Steps<number> {
    const ms = yield* wait<number | null>((done) => this.#context.store.modifiedMs(name, done));
    if (ms === null) throw new TaskFailure(`backup object ${name} is missing`);
    return ms;
  }
}

/** Returns the longer of this cluster's retention and the timeline's. Null if nothing may expire. */
function* policyOf(
  context: UploadContext,
  { fullBackups }: Timeline,
): Steps<RetentionPolicy | null> {
  const own = context.options;
  const newest = fullBackups.at(-1);
  if (newest === undefined) return own;
  const bytes = yield* readObject(context, newest.name);
  const manifest = bytes && decodeManifest(bytes);
  if (manifest === null || typeof manifest === 'string') return null;
  const { maxAgeMs, fullBackupsMin = 1 } = manifest.retention ?? UNKNOWN_POLICY;
  if (maxAgeMs === 0) return null;
  return {
    maxAgeMs: Math.max(maxAgeMs, own.maxAgeMs),
    fullBackupsMin: Math.max(fullBackupsMin, own.fullBackupsMin ?? 1),
  };
}

/** A timeline with changes that no restore superseded may be their only copy. */
function* isObsolete(
  context: UploadContext,
  all: readonly Timeline[],
  own: Timeline,
  other: Timeline,
  { maxAgeMs, fullBackupsMin = 1 }: RetentionPolicy,
  expiry: Expiry,
): Steps<boolean> {
  const complete = (yield* listBackups(context, own)).fullBackups.filter(isComplete);
  const [first] = complete;
  if (first === undefined || complete.length < fullBackupsMin) return false;
  if (!(yield* expiry.hasExpired(first, maxAgeMs))) return false;
  const newest = other.fullBackups.at(-1);
  let last = newest ?? { name: timelineName(other), timeMs: other.createdMs ?? 0 };
  yield* forEachSegment(context, other, (newest?.index ?? 0) + 1, (one) => void (last = one));
  return (yield* expiry.hasExpired(last, maxAgeMs)) && !(yield* lacks(context, all, own, other));
}

function* listBackups(context: ReadContext, timeline: TimelineName) {
  const names = yield* listAll(context, timelinePrefix(timeline, 'full'));
  const parts = yield* listAll(context, timelinePrefix(timeline, 'parts'));
  return { parts, fullBackups: buildCatalog(timeline, names.concat(parts)).fullBackups };
}

function* trim(
  context: UploadContext,
  timeline: TimelineName,
  { maxAgeMs, fullBackupsMin = 1 }: RetentionPolicy,
  expiry: Expiry,
): Steps {
  const { fullBackups, parts } = yield* listBackups(context, timeline);
  const newestFirst = fullBackups.filter(isComplete).toReversed();
  for (const base of newestFirst.slice(Math.max(1, fullBackupsMin) - 1)) {
    if (!(yield* expiry.hasExpired(base, maxAgeMs))) continue;
    return yield* deleteBefore(context, timeline, base.index, fullBackups, parts);
  }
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
  // Later parts without a manifest stay, because a listing may have omitted the manifest.
  const unused = parseAll(parts, parsePart).filter((part) => part.index < index);
  yield* deleteObjects(context, unused);
  yield* deleteWhile(context, timeline, 'changes', (name) => parseSegment(name)?.index, index);
  yield* deleteWhile(context, timeline, 'gaps', (name) => parseGap(name)?.resumeIndex, index);
}

/** The record is deleted last, so an interrupted call can be repeated. */
export function* deleteTimeline(context: DeleteContext, timeline: TimelineName): Steps {
  for (const kind of ['full', 'parts', 'changes', 'gaps', 'overlaps'] as const) {
    yield* deleteWhile(context, timeline, kind, () => 0, 0);
  }
  const verifications = yield* listAll(context, verificationsPrefix(timeline.id));
  const names = [...verifications, `${timelinePrefix(timeline)}clock`, timelineName(timeline)];
  for (const name of names) yield* deleteObjects(context, [{ name }]);
}

/** Deletes the objects whose index is at most `last`, page by page, until a page has a later one. */
function* deleteWhile(
  context: DeleteContext,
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

function* deleteObjects({ store }: DeleteContext, objects: readonly Named<object>[]): Steps {
  const names = objects.map(({ name }) => name);
  if (names.length > 0) yield* wait((done) => store.delete(names, done));
}
