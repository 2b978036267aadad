/** Describes the point that a restore without a target would produce. */
import { type ArchivePoint, decodeManifest } from '@conclave/archive';
import type { ArchiveReader } from './archive-reader.js';
import { planLatestPoints } from './plan-restore.js';

export interface LatestPoint extends ArchivePoint {
  readonly clusterId: bigint;
  readonly timeline: number;
}

/**
 * Returns several points if timelines conflict, with the most recent term first. Downloads only the
 * manifest of one full backup for each.
 */
export async function readLatestPoints(archive: ArchiveReader): Promise<LatestPoint[]> {
  const points: LatestPoint[] = [];
  for (const { timeline, full, segments } of await planLatestPoints(archive)) {
    const { head } = await archive.read(full.name, decodeManifest);
    const { index, term, revision, timeMs } = segments.at(-1) ?? full;
    const clusterId = BigInt(`0x${head.clusterId}`);
    points.push({ index, term, revision, timeMs, clusterId, timeline: timeline.number });
  }
  return points.sort((a, b) => b.term - a.term || b.index - a.index);
}
