/** Uploads committed entries from the Raft log, which serves as the buffer while the store is slow. */
import { assertDefined, crc32c } from '@conclave/base';
import type { Entry } from '@conclave/wire';
import { gapName, segmentName } from '../format/object-names.js';
import { encodeEntries, encodeSegmentHeader } from '../format/segment.js';
import type { MarkRecorder } from './mark-recorder.js';
import type { UploadContext } from './ports.js';
import { committedInLog, createRecord, readEntries } from './steps.js';
import { type Steps, wait } from './task.js';
import type { TimelineCursor } from './timeline-cursor.js';

/** Uploads one segment after the cursor. Returns true if more entries were waiting than fit. */
export function* uploadSegment(
  context: UploadContext,
  cursor: TimelineCursor,
  recorder: MarkRecorder,
): Steps<boolean> {
  const { store, options, probe, clock } = context;
  const firstIndex = cursor.tail.index + 1;
  if (firstIndex <= context.log.cut.index) {
    yield* recordGap(context, cursor);
    return true;
  }
  const lastIndex = recorder.segmentEnd(firstIndex, committedInLog(context));
  const chunks: Uint8Array[] = [];
  let last: Entry | undefined;
  for (let next = firstIndex, bytes = 0; next <= lastIndex && bytes < options.objectBytes;) {
    const entries = yield* readEntries(context, next, lastIndex);
    if (entries.length === 0) break;
    for (const { data } of entries) bytes += data.length;
    if (bytes >= options.objectBytes) {
      entries.length = recorder.segmentEnd(next, next + entries.length - 1) - next + 1;
    }
    chunks.push(encodeEntries(entries));
    last = entries.at(-1);
    next += entries.length;
  }
  if (last === undefined) return false;
  const { index, term, data } = last;
  const marks = recorder.marks(firstIndex, index, cursor.tail.revision);
  const { revision, timeMs } = assertDefined(marks.at(-1), 'a segment has a mark');
  const segment = { firstIndex, index, term, revision, timeMs, entryCrc: crc32c(data) };
  const name = segmentName(cursor.timeline, segment);
  const header = encodeSegmentHeader(cursor.segment, firstIndex, marks);
  yield* wait((done) => store.create(name, [header, ...chunks], done));
  cursor.add({ ...segment, name });
  probe.gauge('conclave_archive_last_upload_timestamp_seconds', Math.floor(clock.wallMs()) / 1_000);
  return index < lastIndex;
}

/** Continues at the applied index. Nothing after the gap is restorable until the next full backup. */
function* recordGap(context: UploadContext, cursor: TimelineCursor): Steps {
  const { machine, probe, clock } = context;
  const gap = { afterIndex: cursor.tail.index, resumeIndex: machine.appliedIndex };
  const revisions = { afterRevision: cursor.tail.revision, resumeRevision: machine.store.revision };
  const fields = { ...revisions, createdMs: Math.floor(clock.wallMs()) };
  yield* createRecord(context, gapName(cursor.timeline, gap), fields);
  cursor.skipTo({ index: gap.resumeIndex, revision: revisions.resumeRevision });
  // Without an earlier full backup, no restorable range ends here.
  if (cursor.full === null) return;
  probe.count('conclave_archive_gaps_total');
  probe.log('warn', 'continuous backup has a gap; continuing from a new full backup', {
    'after-revision': revisions.afterRevision ?? null,
    'resume-revision': revisions.resumeRevision,
    reason: 'the Raft log no longer holds the changes that were not uploaded',
  });
}
