/**
 * Starts a new cluster from the latest point of a continuous backup. One member chooses the point, and every
 * member restores exactly that point, even if the archive has grown since.
 */
import type { Probe } from '@conclave/base';
import type { KnownPeer, MemberIdentity } from '@conclave/member';
import { type ProgressReporter, fillMember } from '@conclave/migration';
import {
  ArchiveReader,
  type ArchiveSource,
  ArchiveState,
  type PinnedPoint,
  planPinnedRestore,
  planRestoreTo,
  withArchive,
} from '@conclave/migration/archive';
import type { MemberDirectory } from '@conclave/storage';
import type { RestoreConfig } from '../config/bootstrap-config.js';

const PROGRESS_INTERVAL_MS = 10_000;

/** Includes the bump, because members with different flags would otherwise diverge. */
interface RestorePoint extends PinnedPoint {
  readonly bumpRevision: number;
}

/** Returns an encoded point, or null if the cluster starts empty. */
export async function chooseRestorePoint(
  config: RestoreConfig,
  probe: Probe,
): Promise<string | null> {
  const archive = await ArchiveReader.open(sourceOf(config, probe));
  try {
    if (archive.timelines.length === 0 && archive.markerProblem?.code === 'missing') {
      if (!config.mayBeEmpty) {
        throw new Error(
          `there is no backup at ${archive.url}; correct --restore-from, or omit it to start an empty cluster`,
        );
      }
      probe.log('warn', 'there is no backup to restore; starting an empty cluster', {
        url: archive.url,
      });
      return null;
    }
    const { timeline, lastIndex: index } = await planRestoreTo(archive, { type: 'latest' });
    const point: RestorePoint = {
      timelineId: timeline.id,
      index,
      bumpRevision: config.bumpRevision,
    };
    return JSON.stringify(point);
  } finally {
    archive.close();
  }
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
