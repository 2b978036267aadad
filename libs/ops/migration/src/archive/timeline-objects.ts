/** Builds the catalog of a timeline from a listing, and names the objects that are missing from it. */
import {
  type FullBackup,
  type Hole,
  type TimelineCatalog,
  type TimelineName,
  buildCatalog,
  decodeSegment,
  timelinePrefix,
} from '@conclave/archive';
import { ObjectError } from '@conclave/backup/store';
import type { ArchiveReader } from './archive-reader.js';
import { type ArchiveProblem, objectErrorOf, problemOf } from './restore-error.js';

/**
 * Lists every object except the segments, which can number a million. Parts are listed after manifests
 * because they are written before them.
 */
export async function listFullBackups(
  archive: ArchiveReader,
  timeline: TimelineName,
): Promise<string[]> {
  const manifests = await archive.list(timelinePrefix(timeline, 'full'));
  const parts = await archive.list(timelinePrefix(timeline, 'parts'));
  return manifests.concat(parts, await archive.list(timelinePrefix(timeline, 'gaps')));
}

export async function listObjects(
  archive: ArchiveReader,
  timeline: TimelineName,
): Promise<string[]> {
  const names = await listFullBackups(archive, timeline);
  return names.concat(await archive.list(timelinePrefix(timeline, 'changes')));
}

export async function readCatalog(
  archive: ArchiveReader,
  timeline: TimelineName,
): Promise<TimelineCatalog> {
  return buildCatalog(timeline, await listObjects(archive, timeline));
}

export function missingParts({ missingParts: names }: FullBackup): ArchiveProblem[] {
  return names.map((name) => problemOf(new ObjectError(name, 'missing')));
}

/** The segment after a hole records the name of its predecessor. Otherwise only a pattern is known. */
export async function missingSegment(
  archive: ArchiveReader,
  timeline: TimelineName,
  { after, lastIndex, next }: Hole,
): Promise<ArchiveProblem> {
  let name = '';
  try {
    if (next?.firstIndex === lastIndex + 1) {
      name = (await archive.read(next.name, decodeSegment)).previous;
    }
  } catch (error) {
    objectErrorOf(error);
  }
  const detail = `no object holds log entries ${after.index + 1} to ${lastIndex}`;
  const pattern = `${timelinePrefix(timeline, 'changes')}*`;
  return problemOf(new ObjectError(name || pattern, 'missing', detail));
}
