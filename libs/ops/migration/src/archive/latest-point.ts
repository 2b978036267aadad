/** Describes the point that a restore without a target would produce. */
import { type ArchivePoint, decodeManifest } from '@conclave/archive';
import type { ArchiveReader } from './archive-reader.js';
import { planRestoreTo } from './plan-restore.js';

export interface LatestPoint extends ArchivePoint {
  readonly clusterId: bigint;
  readonly timeline: number;
}

/** Downloads only the manifest of one full backup. */
export async function readLatestPoint(archive: ArchiveReader): Promise<LatestPoint> {
  const { timeline, full, segments } = await planRestoreTo(archive, { type: 'latest' });
  const { head } = await archive.read(full.name, decodeManifest);
  const { index, term, revision, timeMs } = segments.at(-1) ?? full;
  const clusterId = BigInt(`0x${head.clusterId}`);
  return { index, term, revision, timeMs, clusterId, timeline: timeline.number };
}
