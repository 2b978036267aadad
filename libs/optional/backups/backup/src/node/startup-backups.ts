/**
 * Reads the continuous backups that the flags name, and restores a point of one. One member chooses
 * the point, and every member restores exactly that point, even if the archive has grown since.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { NodeConfig, RestoreConfig, StartContext, StartupFeatures } from '@conclave/node';
import type {
  BackupFacts,
  KnownPeer,
  MemberIdentity,
  Observations,
  StartFlags,
} from '@conclave/recovery';
import { hasFirstStartMark, removeFirstStartMark } from '../store/first-start-mark.js';
import { StoreError } from '../store/object-store.js';
import { withStore } from '../store/open-store.js';
import { parseStoreUrl } from '../store/store-url.js';
import { type Probe, assertDefined } from '@conclave/base';
import {
  type NewMemberReport,
  type ProgressReporter,
  type StagedPoint,
  fillMember,
  restoreStagedPoint,
} from '@conclave/migration';
import { ArchiveReader, type ArchiveSource, withArchive } from '../restore/archive-reader.js';
import { ArchiveState } from '../restore/restore-point.js';
import {
  type PinnedPoint,
  type ReplayPlan,
  planPinnedRestore,
  planRestoreTo,
} from '../restore/plan-restore.js';
import { highestRevision } from '../restore/highest-revision.js';
import { readLatestPoints } from '../restore/latest-point.js';
import type { GapMode } from '@conclave/statemachine';
import type { MemberDirectory } from '@conclave/storage';

const PROGRESS_INTERVAL_MS = 10_000;
/** The store may have failed in the same disaster, and must not hold up the recovery. */
const BACKUP_END_TIMEOUT_MS = 10_000;

/** Includes the bump and the revision gap, because members with different flags would otherwise diverge. */
interface RestorePoint extends PinnedPoint {
  readonly bumpRevision: number;
  /** A point in a stored join record may lack these two. */
  readonly revisionGap?: GapMode;
  readonly highestRevision?: number;
}

export const BACKUPS_AT_STARTUP: StartupFeatures['backups'] = {
  restoreFlags,
  read: readBackups,
  async removeFirstStartMark({ backupUrl }) {
    if (backupUrl !== '') await withStore(backupUrl, removeFirstStartMark);
  },
  readEnd: readBackupEnd,
  restore: restoreMember,
};

function restoreFlags(config: NodeConfig): StartFlags['restore'] {
  const { restore, backupUrl, revisionGap } = config;
  if (restore === null) return null;
  const { url, target, timeline, bumpRevision } = restore;
  const options = [
    target.type === 'revision' && `--restore-to-revision ${target.revision}`,
    target.type === 'time' && `--restore-to-time ${new Date(target.timeMs).toISOString()}`,
    timeline && `--restore-timeline ${timeline.number}-of-${timeline.newest}`,
    bumpRevision > 0 && `--restore-bump-revision ${bumpRevision}`,
    revisionGap !== 'on' && `--revision-gap ${revisionGap}`,
  ];
  const isBackupUrl =
    backupUrl !== '' && isDeepStrictEqual(parseStoreUrl(url), parseStoreUrl(backupUrl));
  return {
    url,
    isBackupUrl,
    hasTarget: target.type !== 'latest',
    options: options.filter(Boolean).join(' '),
  };
}

/** Throws if a store is unreachable. */
async function readBackups(config: NodeConfig, probe: Probe): Promise<BackupFacts> {
  const { backupUrl: url, backupKeyFile, restore } = config;
  let isBackupUsed = false;
  try {
    isBackupUsed = url !== '' && (await isUsed({ url, keyFile: backupKeyFile || null }));
    if (restore === null || !(await isUsed(restore))) {
      const isMarkedNew =
        url !== '' && (await withStore(url, (store) => hasFirstStartMark(store, Date.now())));
      return { isBackupUsed, isMarkedNew, point: null };
    }
    const point: RestorePoint = {
      ...(await pinPoint(restore, probe)),
      revisionGap: config.revisionGap,
      highestRevision: await withArchive(
        { url: restore.url, keyFile: restore.keyFile },
        highestRevision,
      ),
    };
    return { isBackupUsed, point: JSON.stringify(point) };
  } catch (error) {
    if (error instanceof StoreError) throw error;
    return { isBackupUsed, point: { problem: (error as Error).message } };
  }
}

async function readBackupEnd({
  backupUrl: url,
  backupKeyFile,
}: NodeConfig): Promise<Observations['backupEnd']> {
  if (url === '') return null;
  const end = withArchive({ url, keyFile: backupKeyFile || null }, async (archive) =>
    archive.timelines.length === 0 ? null : ((await readLatestPoints(archive))[0] ?? null),
  );
  const late = sleep(BACKUP_END_TIMEOUT_MS, { unknown: 'the request timed out' }, { ref: false });
  return Promise.race([end, late]);
}

async function pinPoint(config: RestoreConfig, probe: Probe): Promise<RestorePoint> {
  const { url, keyFile, target, bumpRevision } = config;
  if (target.type === 'time' && target.timeMs > Date.now()) {
    throw new Error(`--restore-to-time ${new Date(target.timeMs).toISOString()} is in the future`);
  }
  const newest = await withArchive({ url, keyFile }, async (all) => all.timelines.at(-1)?.number);
  // The restored cluster adds a timeline, so a choice that stays in the configuration acts once.
  const chosen = config.timeline?.newest === newest ? config.timeline : null;
  const source = { ...sourceOf(config, probe), ...(chosen && { timeline: chosen.number }) };
  try {
    const plan = await withArchive(source, (archive) => planRestoreTo(archive, target));
    const point = { timelineId: plan.timeline.id, index: plan.lastIndex, bumpRevision };
    if (target.type === 'latest') return point;
    if (chosen === null && newest !== 1 && mayBeLeftOver(plan, newest)) {
      throw new Error(
        `a cluster was already restored from this backup after the point of --restore-to-${target.type}. ` +
          'Remove the flag to restore the latest point, or confirm the point with ' +
          `--timeline ${plan.timeline.number}`,
      );
    }
    return { ...point, within: { target, fullIndex: plan.full.index } };
  } catch (error) {
    if (!(error instanceof Error) || error instanceof StoreError) throw error;
    // The advice names the flags of conclavectl.
    const message = error.message
      .replaceAll(/--timeline (\d{1,6})\b/g, `--restore-timeline $1-of-${newest}`)
      .replaceAll(/--timeline$/g, `--restore-timeline N-of-${newest}`)
      .replaceAll('--to-revision', '--restore-to-revision');
    throw new Error(message, { cause: error });
  }
}

/** A target that remains in the configuration after a restore would discard everything since then. */
function mayBeLeftOver({ timeline, target, segments }: ReplayPlan, newest?: number): boolean {
  return timeline.number !== newest || (target.type === 'revision' && segments.length === 0);
}

async function isUsed({ url, keyFile }: Pick<ArchiveSource, 'url' | 'keyFile'>): Promise<boolean> {
  const archive = await ArchiveReader.open({ url, keyFile });
  archive.close();
  return archive.timelines.length > 0 || archive.markerProblem?.code !== 'missing';
}

/** Creates the member in an empty directory. A failure or a crash leaves no member there. */
async function restoreMember(
  { config: { restore }, telemetry: probe }: StartContext,
  encodedPoint: string,
  home: MemberDirectory,
  member: MemberIdentity & { readonly members: readonly KnownPeer[] },
): Promise<void> {
  const pinned = JSON.parse(encodedPoint) as RestorePoint | StagedPoint;
  if ('staged' in pinned) {
    const restored = await restoreStagedPoint(home, pinned, member, progressLog(probe));
    return logRestored(probe, restored);
  }
  const config = assertDefined(restore, 'a plan restores only with --restore-from');
  const { bumpRevision, revisionGap = 'on', highestRevision: highest = 0 } = pinned;
  const cluster = { ...member, bumpRevision, revisionGap, highestRevision: highest };
  return withArchive(sourceOf(config, probe), async (archive) => {
    probe.log('info', 'restoring from a backup', { url: archive.url });
    const plan = await planPinnedRestore(archive, pinned);
    const { member: restored, point } = await ArchiveState.restore(archive, plan, (state) =>
      fillMember(home, state, cluster, progressLog(probe)),
    );
    const source = { timeline: point.timeline.number, time: new Date(point.timeMs).toISOString() };
    logRestored(probe, restored, source);
  });
}

function logRestored(probe: Probe, { revision, keys, hash }: NewMemberReport, source = {}): void {
  probe.log('info', 'restored from a backup', { ...source, revision, keys, hash });
}

function sourceOf({ url, keyFile }: RestoreConfig, probe: Probe): ArchiveSource {
  const warn = (problem: string): void => probe.log('warn', 'problem in the backup', { problem });
  return { url, keyFile, warn };
}

function progressLog(probe: Probe): ProgressReporter {
  let loggedMs = performance.now();
  return {
    show(bytes, total) {
      if (performance.now() - loggedMs < PROGRESS_INTERVAL_MS) return;
      loggedMs = performance.now();
      probe.log('info', 'restore in progress', { bytes, 'total-bytes': total });
    },
    end: () => undefined,
  };
}
