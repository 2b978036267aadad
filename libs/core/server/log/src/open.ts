/** Creates, opens and dumps logs. */
import {
  type Index,
  type LogDisk,
  type Term,
  assert,
  assertLe,
  encodeBase64,
} from '@conclave/base';
import { EntryType, type HardState, type SnapshotMeta } from '@conclave/wire';
import { toLogError } from './recovery/segment-scan.js';
import { GROUP_ALIGN } from './format/group.js';
import { encodeMark, MARK_BYTES, MARK_NAME, markOffset } from './format/mark.js';
import { readMark, verifyLog } from './recovery/recovery.js';
import { withCommitAtLeast } from './requests.js';
import {
  type LogIdentity,
  SEGMENT_HEADER_BYTES,
  encodeSegmentHeader,
  segmentName,
  segmentSequence,
} from './format/segment-header.js';
import { SegmentedLog } from './segmented-log.js';
import type { DurableLog, LogErrorCode, LogOptions, OpenLogResult } from './types.js';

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

export interface DumpedEntry {
  readonly index: Index;
  readonly term: Term;
  readonly type: EntryType;
  readonly data: Uint8Array;
}

/** After an error, `commit` and `term` are those of the durability mark, or 0 without one. */
export type DumpResult = Pick<HardState, 'commit' | 'term'> &
  (
    | {
        readonly ok: true;
        readonly tornBytes: number;
        readonly cutIndex: Index;
        readonly lastIndex: Index;
      }
    | { readonly ok: false; readonly code: LogErrorCode; readonly message: string }
  );

/**
 * Implements `conclavectl log dump`, which reads a log without modifying it.
 *
 * Verifies the log and calls `entry` for every entry record in write order, so an overwritten index
 * appears again. If there is an error, the entries before it have already been reported. `data` is
 * valid only during the call.
 */
export function dumpLog(
  disk: LogDisk,
  identity: LogIdentity,
  firstSegment: number,
  entry: (entry: DumpedEntry) => void,
): DumpResult {
  let { commit, term } = { commit: 0, term: 0 };
  try {
    ({ commit, term } = readMark(disk, disk.list(), identity).hardState);
    const { recovered } = verifyLog(disk, identity, firstSegment, {
      entry: (term, index, type, data) => entry({ index, term, type: type as EntryType, data }),
    });
    ({ commit, term } = recovered.hardState);
    const { tornBytes, cut, index } = recovered;
    return { ok: true, tornBytes, commit, term, cutIndex: cut.index, lastIndex: index.lastIndex };
  } catch (error) {
    return { ok: false, ...toLogError(error), commit, term };
  }
}

/** One line of the dump: `index term kind base64`. */
export function dumpLine(entry: DumpedEntry): string {
  const kind = entry.type === EntryType.CONF_CHANGE ? 'conf' : 'norm';
  return `${entry.index} ${entry.term} ${kind} ${encodeBase64(entry.data)}`;
}
