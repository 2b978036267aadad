/** Creates and opens logs. */
import { assert, assertLe, type LogDisk } from '@conclave/base';
import type { HardState, SnapshotMeta } from '@conclave/wire';
import { toLogError } from './recovery/errors.js';
import { GROUP_ALIGN } from './format/group.js';
import { encodeMark, MARK_BYTES, MARK_NAME, markOffset } from './format/mark.js';
import { verifyLog } from './recovery/recovery.js';
import { withCommitAtLeast } from './requests.js';
import {
  encodeSegmentHeader,
  SEGMENT_HEADER_BYTES,
  segmentName,
  segmentSequence,
} from './format/segment-header.js';
import { SegmentedLog } from './segmented-log.js';
import type { DurableLog, LogOptions, OpenLogResult } from './types.js';

export const SEGMENT_BYTES_DEFAULT = 64 * 1024 * 1024;
const SEGMENT_BYTES_MIN = 16 * 1024;
const SEGMENT_BYTES_MAX = 1024 * 1024 * 1024;
/** The first segment is small, because bootstrap waits while it is preallocated. */
const FIRST_SEGMENT_BYTES_MAX = 4 * 1024 * 1024;
const ENTRY_BYTES_MAX = 512 * 1024 * 1024;

/** The first segment of a new log. `member/current` must refer to it. */
export const FIRST_SEGMENT = 1;

/** Returns an error message, or null if the options are valid. */
export function checkLogOptions(options: LogOptions): string | null {
  const { segmentBytes, entryBytesMax } = options;
  if (segmentBytes < SEGMENT_BYTES_MIN || segmentBytes > SEGMENT_BYTES_MAX) {
    return `WAL segment size must be between ${SEGMENT_BYTES_MIN} and ${SEGMENT_BYTES_MAX}`;
  }
  if (segmentBytes % SEGMENT_HEADER_BYTES !== 0) {
    return `WAL segment size must be a multiple of ${SEGMENT_HEADER_BYTES}`;
  }
  if (entryBytesMax > ENTRY_BYTES_MAX) return `entries must be at most ${ENTRY_BYTES_MAX} bytes`;
  return null;
}

/**
 * Durably creates an empty log that starts after `cut`. The disk must contain no segments. Disk
 * errors are thrown.
 */
export function createLogSync(
  disk: LogDisk,
  options: LogOptions,
  hardState: HardState,
  cut: SnapshotMeta,
): void {
  assert(checkLogOptions(options) === null, 'log options are valid');
  assert(
    disk.list().every((name) => segmentSequence(name) === null),
    'a new log has no segments',
  );
  assertLe(cut.term, hardState.term, 'the term of the cut is known');
  const { clusterId, memberId, incarnation } = options;
  const identity = { clusterId, memberId, incarnation };
  const state = withCommitAtLeast(hardState, cut.index);
  const position = { generation: 1, sequence: FIRST_SEGMENT, chain: 0 };
  const last = { lastIndex: cut.index, lastTerm: cut.term, hardState: state };
  const name = segmentName(FIRST_SEGMENT);
  disk.createSync(name, Math.min(options.segmentBytes, FIRST_SEGMENT_BYTES_MAX));
  const header = { ...identity, ...position, ...last, previousEnd: 0, nextGroup: 1, cut };
  disk.writeSync(name, 0, [encodeSegmentHeader(header)]);
  disk.createSync(MARK_NAME, MARK_BYTES);
  const mark = {
    ...identity,
    ...position,
    ...last,
    number: 1,
    group: 0,
    end: SEGMENT_HEADER_BYTES,
  };
  disk.writeSync(MARK_NAME, markOffset(mark), [encodeMark(mark)]);
}

/** Verifies the whole log, discards a torn tail and opens the log for appending. */
export function openLog(
  disk: LogDisk,
  options: LogOptions,
  firstSegment: number,
): OpenLogResult<DurableLog> {
  assert(checkLogOptions(options) === null, 'log options are valid');
  assert(options.segmentBytes % GROUP_ALIGN === 0, 'segments hold whole groups');
  try {
    const verified = verifyLog(disk, options, firstSegment, null);
    verified.finish();
    const { recovered } = verified;
    const log = new SegmentedLog(disk, options, recovered);
    const { firstIndex, lastIndex } = log;
    const lastTerm = log.term(lastIndex) ?? 0;
    return {
      ok: true,
      log,
      recovered: { firstIndex, lastIndex, lastTerm, tornBytes: recovered.tornBytes },
    };
  } catch (error) {
    return { ok: false, ...toLogError(error) };
  }
}
