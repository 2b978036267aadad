import type { Revision } from '@conclave/base';
import type { ArchiveReader } from './archive-reader.js';
import { readCatalog } from './plan-restore.js';

/** Returns the highest revision on any timeline. A restore skips past it even if the clock is wrong. */
export async function highestRevision(archive: ArchiveReader): Promise<Revision> {
  let highest = 0;
  for (const timeline of archive.timelines) {
    const { fullBackups, segments } = await readCatalog(archive, timeline);
    for (const { revision } of [...fullBackups, ...segments]) highest = Math.max(highest, revision);
  }
  return highest;
}
