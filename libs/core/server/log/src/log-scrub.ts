/** Verifies the durable part of an open log as it is on the device, one slice at a time. */
import { type DiskFailure, INTACT, type LogDisk, type Verdict } from '@conclave/base';
import type { EntryIndex, Segment, SegmentReleased } from './entry-index.js';
import { GROUP_HEADER_BYTES, alignUp, readGroup, readGroupHeader } from './format/group.js';
import { SEGMENT_HEADER_BYTES, decodeSegmentHeader } from './format/segment-header.js';
import type { LogSlice } from './types.js';

const SLICE_BYTES = 512 * 1024;

interface Position {
  readonly segment: Segment;
  /** The segment's end when the pass started, so that appends cannot prolong the pass. */
  readonly end: number;
  offset: number;
  chain: number;
  /** The size of the next read. It exceeds a slice only if one group does. */
  length: number;
}

export class LogScrub {
  readonly #disk: LogDisk;
  readonly #salt: number;
  readonly #released: SegmentReleased;
  /** The rest of the pass. */
  #left: Position[] = [];

  constructor(disk: LogDisk, salt: number, released: SegmentReleased) {
    this.#disk = disk;
    this.#salt = salt;
    this.#released = released;
  }

  next({ segments }: EntryIndex, done: (slice: LogSlice) => void): void {
    if (this.#left.length === 0) {
      const start = { offset: 0, chain: 0, length: SLICE_BYTES };
      this.#left = segments.map((segment) => ({ ...start, segment, end: segment.end }));
    }
    this.#left = this.#left.filter(({ segment }) => segments.includes(segment));
    const [position] = this.#left;
    if (position === undefined) return done({ verdict: INTACT, bytes: 0, isLast: true });
    const { segment, offset, end } = position;
    const length = Math.min(position.length, end - offset);
    segment.readers++;
    this.#disk.readUncached(segment.name, offset, length, (failure, bytes) => {
      segment.readers--;
      const isIntact =
        failure === null && bytes.length === length && this.#advance(position, bytes);
      const verdict = isIntact ? INTACT : verdictAt(position, failure);
      if (!isIntact || position.offset >= end) this.#left.shift();
      this.#released(segment, verdict.type === 'damaged' ? verdict.message : null);
      done({ verdict, bytes: bytes.length, isLast: this.#left.length === 0 });
    });
  }

  /** Advances past the complete groups in `bytes`. Returns false at invalid data. */
  #advance(position: Position, bytes: Uint8Array): boolean {
    const start = position.offset;
    if (start === 0) {
      const decoded = decodeSegmentHeader(bytes.subarray(0, SEGMENT_HEADER_BYTES));
      if (decoded.type !== 'header') return false;
      if (decoded.header.sequence !== position.segment.sequence) return false;
      position.chain = decoded.header.chain;
      position.offset = SEGMENT_HEADER_BYTES;
    }
    position.length = SLICE_BYTES;
    while (position.offset < start + bytes.length) {
      const rest = bytes.subarray(position.offset - start);
      const header = readGroupHeader(rest, 0, this.#salt);
      if (header === null || header.chainBefore !== position.chain) return false;
      const length = alignUp(GROUP_HEADER_BYTES + header.bodyBytes);
      if (length > rest.length) {
        position.length = Math.max(SLICE_BYTES, length);
        return position.offset + length <= position.end;
      }
      const group = readGroup(rest, header);
      if (group === null) return false;
      position.chain = group.chain;
      position.offset += length;
    }
    return true;
  }
}

/** A bad sector is reported as EIO. If the error was transient, the repair only shortens the log. */
function verdictAt({ segment, offset }: Position, failure: DiskFailure | null): Verdict {
  if (failure !== null && failure.code !== 'EIO')
    return { type: 'unknown', message: failure.message };
  const message = `WAL segment ${segment.name} is corrupt at offset ${offset}: ${failure?.message ?? 'invalid data'}`;
  return { type: 'damaged', part: 'log', message };
}
