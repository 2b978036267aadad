import { buildCatalog, forEachSegment, listFullBackups } from '@conclave/archive';
import type { Revision } from '@conclave/base';
import type { ArchiveReader } from './archive-reader.js';

/** Returns the highest revision on any timeline. A restore skips past it even if the clock is wrong. */
export function highestRevision(archive: ArchiveReader): Promise<Revision> {
  return archive.run(function* (context) {
    let highest = 0;
    for (const timeline of archive.timelines) {
      const { fullBackups } = buildCatalog(timeline, yield* listFullBackups(context, timeline));
      for (const { revision } of fullBackups) highest = Math.max(highest, revision);
      // Earlier segments cannot have a higher revision than the last full backup.
      yield* forEachSegment(context, timeline, fullBackups.at(-1)?.index ?? 0, ({ revision }) => {
        highest = Math.max(highest, revision);
      });
    }
    return highest;
  });
}
