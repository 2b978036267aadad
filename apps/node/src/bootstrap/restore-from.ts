/**
 * Starts a new cluster from a point of a continuous backup. One member chooses the point, and every
 * member restores exactly that point, even if the archive has grown since.
 */
import { isDeepStrictEqual } from 'node:util';
import { type ArchiveLocation, chooseStartSource } from '@conclave/archive';
import { StoreError, parseStoreUrl } from '@conclave/backup/store';
import type { Probe } from '@conclave/base';
import type { KnownPeer, MemberIdentity } from '@conclave/member';
import { type ProgressReporter, fillMember } from '@conclave/migration';
import {
  ArchiveReader,
  type ArchiveSource,
  ArchiveState,
  type PinnedPoint,
  type ReplayPlan,
  planPinnedRestore,
  planRestoreTo,
  withArchive,
} from '@conclave/migration/archive';
import type { MemberDirectory } from '@conclave/storage';
import type { RestoreConfig } from '../config/bootstrap-config.js';
import type { NodeConfig } from '../config/node-config.js';
import { missingVolume } from './missing-volume.js';

const PROGRESS_INTERVAL_MS = 10_000;

/** Includes the bump, because members with different flags would otherwise diverge. */
interface RestorePoint extends PinnedPoint {
  readonly bumpRevision: number;
}

/**
 * Returns an encoded point, or null if the cluster starts empty. Throws if the configured backups
 * forbid a new cluster, and `StoreError` if one of them is unreachable.
 */
export async function chooseRestorePoint(
  { backupUrl, backupKeyFile, restore }: NodeConfig,
  probe: Probe,
): Promise<string | null> {
  const keyFile = backupKeyFile || null;
  const backup = backupUrl === '' ? null : await inspect({ url: backupUrl, keyFile });
  if (backup?.isUsed === false) requireVolume(backupUrl);
  const isShared = backup !== null && restore !== null && isSameLocation(restore.url, backupUrl);
  const source = chooseStartSource(backup, isShared ? backup : restore && (await inspect(restore)));
  if (source.type === 'wait') throw new Error(source.reason);
  if (source.type === 'empty' || restore === null) return null;
  return JSON.stringify(await pinPoint(restore, probe));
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

async function inspect({
  url,
  keyFile,
}: Pick<ArchiveSource, 'url' | 'keyFile'>): Promise<ArchiveLocation> {
  const archive = await ArchiveReader.open({ url, keyFile });
  archive.close();
  const isUsed = archive.timelines.length > 0 || archive.markerProblem?.code !== 'missing';
  return { url: archive.url, isUsed };
}

/** A directory on a volume that is not mounted lists as empty. */
function requireVolume(url: string): void {
  const location = parseStoreUrl(url);
  const evidence = location.type === 'file' ? missingVolume(location.directory) : null;
  if (evidence !== null)
    throw new StoreError('read', location.url, `${evidence}; mount its volume`);
}

function isSameLocation(a: string, b: string): boolean {
  return isDeepStrictEqual(parseStoreUrl(a), parseStoreUrl(b));
}

/** Creates the member in an empty directory. A failure or a crash leaves no member there. */
export function restoreMember(
  config: RestoreConfig,
  encodedPoint: string,
  home: MemberDirectory,
  { identity, known }: { readonly identity: MemberIdentity; readonly known: readonly KnownPeer[] },
  probe: Probe,
): Promise<void> {
  const { bumpRevision, ...pinned } = JSON.parse(encodedPoint) as RestorePoint;
  const cluster = { ...identity, members: known, bumpRevision };
  return withArchive(sourceOf(config, probe), async (archive) => {
    probe.log('info', 'restoring from a backup', { url: archive.url });
    const plan = await planPinnedRestore(archive, pinned);
    const { member, point } = await ArchiveState.restore(archive, plan, (state) =>
      fillMember(home, state, cluster, progressLog(probe)),
    );
    probe.log('info', 'restored from a backup', {
      timeline: point.timeline.number,
      time: new Date(point.timeMs).toISOString(),
      revision: member.revision,
      keys: member.keys,
      hash: member.hash,
    });
  });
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
