/** Access to the store's metadata rows for backup and restore. */
import { type EngineReader, type EngineRow, type Revision, assertLt } from '@conclave/base';
import { decodeNumber, metaRow, putMeta } from '../encoding/rows.js';

/**
 * Returns the row that makes a restored store start at `revision` with all earlier revisions
 * compacted. A client that watched or cached a later state then gets a compaction error and never
 * sees a revision twice. The member that starts on the restored data runs the compaction.
 */
export function bumpedRevisionRow(revision: Revision): EngineRow {
  assertLt(0, revision, 'a bumped revision');
  return putMeta('scheduled', revision);
}

/**
 * Reads the revisions of the last scheduled and the last finished compaction. Each is -1 if there
 * is none, and NaN if its row is invalid.
 */
export function readCompactions(
  reader: EngineReader,
  done: (failure: string | null, scheduled: Revision, finished: Revision) => void,
): void {
  reader.get([metaRow('scheduled'), metaRow('finished')], (failure, values) => {
    const [scheduled, finished] = values.map((value) =>
      value === null ? -1 : decodeNumber(value),
    );
    if (failure !== null) done(`${failure.code}: ${failure.message}`, -1, -1);
    else done(null, scheduled ?? -1, finished ?? -1);
  });
}
