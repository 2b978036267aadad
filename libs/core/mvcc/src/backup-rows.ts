/** What a backup and its restore must know of the rows of this room. */
import { type EngineReader, type EngineRow, type Revision, assertLt } from '@conclave/base';
import { decodeNumber, encodeNumber, metaRow } from './rows.js';

/**
 * The row that makes a restored store begin at `revision`, with all before it compacted: a client that
 * watched or cached a later state than the restored one is told so, and never shown a revision twice.
 * The compaction itself is done by the member that starts on it.
 */
export function bumpedRevisionRow(revision: Revision): EngineRow {
  assertLt(0, revision, 'a bumped revision');
  return { key: metaRow('scheduled'), value: encodeNumber(revision) };
}

/**
 * The revisions of the last compaction that was decided and of the last that was finished; -1: none,
 * NaN: unreadable.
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
