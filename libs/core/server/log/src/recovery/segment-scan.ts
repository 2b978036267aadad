/**
 * Reads the valid groups of one segment, and distinguishes a torn tail from corruption.
 *
 * Only one group is in flight at a time, so a crash can tear only the last group, whose end no
 * later group records. Invalid data that is followed by a valid group header was once durable, and
 * is therefore corruption.
 */
import { ConclaveError, type LogDisk } from '@conclave/base';
import {
  alignUp,
  type VerifiedRecord,
  GROUP_ALIGN,
  GROUP_HEADER_BYTES,
  type GroupHeader,
  readGroupHeader,
  readGroup,
} from '../format/group.js';
import { SEGMENT_HEADER_BYTES } from '../format/segment-header.js';
import type { LogErrorCode } from '../types.js';

type SegmentSource = Pick<LogDisk, 'size' | 'readSync' | 'areZero'>;

/** Small enough to stay in the CPU cache between the read and the verification. */
const WINDOW_BYTES = 256 * 1024;

/** Reads a file through a buffer. The result of `view` is valid until the next call. */
export class SegmentReader {
  readonly name: string;
  readonly size: number;
  readonly #disk: SegmentSource;
  readonly #window = new Uint8Array(WINDOW_BYTES);
  #bytes: Uint8Array = new Uint8Array(0);
  #at = 0;

  constructor(disk: SegmentSource, name: string) {
    this.#disk = disk;
    this.name = name;
    this.size = disk.size(name);
  }

  areZero(bytes: Uint8Array): boolean {
    return this.#disk.areZero?.(bytes) ?? allZero(bytes);
  }

  /** Returns [offset, offset + length), which must be within the file. */
  view(offset: number, length: number): Uint8Array {
    if (offset < this.#at || offset + length > this.#at + this.#bytes.length) {
      const wanted = Math.min(this.size - offset, Math.max(WINDOW_BYTES, length));
      this.#bytes = this.#disk.readSync(this.name, offset, wanted, this.#window);
      this.#at = offset;
      if (this.#bytes.length < length) {
        throw new LogRecoveryError('disk', `WAL segment ${this.name}: short read`);
      }
    }
    return this.#bytes.subarray(offset - this.#at, offset - this.#at + length);
  }
}

/** The position of the next group, and the values that its header must contain. */
export interface ScanPosition {
  /** The aligned end of the previous group, or SEGMENT_HEADER_BYTES in a new segment. */
  readonly end: number;
  /** The end offset that the next header must record: `end`, or 0 in a new segment. */
  readonly previousEnd: number;
  readonly chain: number;
  readonly nextGroup: number;
  /** Whether the last group was empty. */
  readonly sealed: boolean;
}

export interface ScanVisitor {
  /** `offset` is the record's file offset. `bytes` is valid only during the call. May throw. */
  record(bytes: Uint8Array, record: VerifiedRecord, offset: number): void;
  /** Called after each complete group. */
  group(group: number, chain: number, end: number): void;
}

/**
 * Reads the groups of a segment, up to the first data that is not a valid group. Throws
 * `LogRecoveryError` if a valid group header is out of sequence.
 */
export function scanSegment(
  reader: SegmentReader,
  sequence: number,
  chain: number,
  nextGroup: number,
  salt: number,
  visitor: ScanVisitor,
): ScanPosition {
  let point: ScanPosition = {
    end: SEGMENT_HEADER_BYTES,
    previousEnd: 0,
    chain,
    nextGroup,
    sealed: false,
  };
  for (;;) {
    const header = groupAt(reader, point.end, salt);
    if (header === null) return point;
    const fits =
      header.sequence === sequence &&
      header.group === point.nextGroup &&
      header.previousEnd === point.previousEnd &&
      header.chainBefore === point.chain;
    if (!fits) {
      throw corrupt(
        `WAL segment ${reader.name} is corrupt: the record group at offset ${point.end} is out of sequence`,
      );
    }
    const after = scanGroup(reader, point, header, visitor);
    if (after === null) return point;
    point = after;
  }
}

export function groupAt(reader: SegmentReader, offset: number, salt: number): GroupHeader | null {
  if (offset + GROUP_HEADER_BYTES > reader.size) return null;
  return readGroupHeader(reader.view(offset, GROUP_HEADER_BYTES), 0, salt);
}

/**
 * Visits a group and returns the position after it. Returns null, visiting nothing, if it is
 * incomplete.
 */
function scanGroup(
  reader: SegmentReader,
  point: ScanPosition,
  header: GroupHeader,
  visitor: ScanVisitor,
): ScanPosition | null {
  const total = GROUP_HEADER_BYTES + header.bodyBytes;
  if (point.end + total > reader.size) return null;
  const bytes = reader.view(point.end, total);
  const group = readGroup(bytes, header);
  if (group === null) return null;
  const { records, chain } = group;
  for (const record of records) visitor.record(bytes, record, point.end + record.at);
  const end = alignUp(point.end + total);
  visitor.group(header.group, chain, end);
  return {
    end,
    previousEnd: end,
    chain,
    nextGroup: header.group + 1,
    sealed: header.bodyBytes === 0,
  };
}

/**
 * Checks [end, size), and returns the number of torn bytes, up to the last non-zero one. A valid
 * group header further on proves that the invalid data at `end` was once durable, so it is
 * corruption.
 */
export function checkTail(reader: SegmentReader, end: number, salt: number): number {
  let lastNonZero = -1;
  // The torn group itself may have a valid header at `end`, which proves nothing.
  for (let offset = end; offset < reader.size;) {
    const length = Math.min(WINDOW_BYTES, reader.size - offset);
    const bytes = reader.view(offset, length);
    // The rest of the file is almost always zeros.
    const skip = reader.areZero(bytes);
    for (let at = skip ? length : 0; at < length; at += GROUP_ALIGN) {
      const stop = Math.min(at + GROUP_ALIGN, length);
      const last = lastNonZeroIn(bytes, at, stop);
      if (last < 0) continue;
      lastNonZero = offset + last;
      if (offset + at === end) continue;
      const header = readGroupHeader(bytes, at, salt);
      if (header === null || header.previousEnd <= end) continue;
      throw corrupt(
        `WAL segment ${reader.name} is corrupt: invalid data at offset ${end}, before the end offset ` +
          `${header.previousEnd} recorded in group ${header.group}`,
      );
    }
    offset += length;
  }
  return lastNonZero < 0 ? 0 : lastNonZero + 1 - end;
}

function lastNonZeroIn(bytes: Uint8Array, lo: number, hi: number): number {
  for (let i = hi - 1; i >= lo; i--) if (bytes[i] !== 0) return i;
  return -1;
}

function allZero(bytes: Uint8Array): boolean {
  const whole = bytes.byteOffset % 4 === 0 ? bytes.length >> 2 : 0;
  const words = new Int32Array(bytes.buffer, whole === 0 ? 0 : bytes.byteOffset, whole);
  let i = 0;
  for (const end = whole - 7; i < end; i += 8) {
    const some =
      (words[i] as number) |
      (words[i + 1] as number) |
      (words[i + 2] as number) |
      (words[i + 3] as number) |
      (words[i + 4] as number) |
      (words[i + 5] as number) |
      (words[i + 6] as number) |
      (words[i + 7] as number);
    if (some !== 0) return false;
  }
  return lastNonZeroIn(bytes, i * 4, bytes.length) < 0;
}

/** Zeroes the torn bytes after `end`, so that a later recovery cannot misread them. */
export function clearTail(disk: LogDisk, name: string, end: number, tornBytes: number): void {
  const block = 64 * 1024;
  for (let at = 0; at < tornBytes; at += block) {
    disk.writeSync(name, end + at, [new Uint8Array(Math.min(block, tornBytes - at))]);
  }
}

/** Writes the bytes in [start, end) again. */
export function rewrite(disk: LogDisk, reader: SegmentReader, start: number, end: number): void {
  const block = 4 * 1024 * 1024;
  const stop = Math.min(end, reader.size);
  for (let at = start; at < stop; at += block) {
    disk.writeSync(reader.name, at, [reader.view(at, Math.min(block, stop - at))]);
  }
}

/**
 * Why a log cannot be opened. It is thrown only within this package; `openLog` returns it as a
 * value.
 */
export class LogRecoveryError extends ConclaveError<LogErrorCode> {}

export function corrupt(message: string): LogRecoveryError {
  return new LogRecoveryError('corrupt', message);
}

/** Converts a recovery or disk error to a value. Any other error is a bug, and is rethrown. */
export function toLogError(error: unknown): {
  readonly code: LogErrorCode;
  readonly message: string;
} {
  if (error instanceof LogRecoveryError) return { code: error.code, message: error.message };
  if (error instanceof ConclaveError) {
    return { code: 'disk', message: `${error.code}: ${error.message}` };
  }
  throw error;
}
