/**
 * The durable end of the log, and the encoding of the group that follows it. `SegmentedLog` decides when
 * to write and performs the I/O. The public fields change only after a write has become durable.
 */
import { assertLe, type LogDisk } from '@conclave/base';
import type { HardState, SnapshotMeta } from '@conclave/wire';
import { EntryIndex, type Segment } from './entry-index.js';
import { entryRecordBytes, GroupBuilder } from './group-builder.js';
import { alignUp, GROUP_HEADER_BYTES, groupSalt } from './format/group.js';
import type { LogMark } from './format/mark.js';
import type { RecoveredState } from './recovery/recovery.js';
import {
  type QueuedAppend,
  type QueuedCut,
  type GroupInFlight,
  withCommitAtLeast,
} from './requests.js';
import {
  encodeSegmentHeader,
  type LogIdentity,
  SEGMENT_HEADER_BYTES,
  type SegmentHeader,
} from './format/segment-header.js';
import type { LogOptions } from './types.js';

const NEARLY_FULL = 3 / 4;

export class SegmentWriter {
  readonly #segmentBytes: number;
  readonly #identity: LogIdentity;
  readonly #builder: GroupBuilder;
  index: EntryIndex;
  hardState: HardState;
  cut: SnapshotMeta;
  #generation: number;
  /** The offset of the next group in the active segment, and the values for its header. */
  #end: number;
  #previousEnd: number;
  #chain: number;
  #nextGroup: number;
  #size: number;
  /** Whether the last group is empty, so that it records the end of all data. */
  sealed: boolean;
  /** The offset and preceding checksum of each entry in flight, in order. */
  readonly #offsets: number[] = [];
  readonly #chains: number[] = [];
  writtenBytes = 0;

  constructor(disk: LogDisk, options: LogOptions, recovered: RecoveredState) {
    const { point } = recovered;
    this.#segmentBytes = options.segmentBytes;
    const { clusterId, memberId, incarnation } = options;
    this.#identity = { clusterId, memberId, incarnation };
    this.#builder = new GroupBuilder(groupSalt(options));
    this.index = recovered.index;
    this.hardState = recovered.hardState;
    this.cut = recovered.cut;
    this.#generation = recovered.generation;
    this.#end = point.end;
    this.#previousEnd = point.previousEnd;
    this.#chain = point.chain;
    this.#nextGroup = point.nextGroup;
    this.sealed = point.sealed;
    this.#size = disk.size(this.index.active.name);
  }

  /** Whether a group fits in the active segment. An empty segment takes any group, and grows. */
  fits(bodyBytes: number): boolean {
    if (this.index.active.isDamaged) return false;
    if (this.#previousEnd === 0) return true;
    return alignUp(this.#end + GROUP_HEADER_BYTES + bodyBytes) <= this.#size;
  }

  get isNearlyFull(): boolean {
    return this.#end > NEARLY_FULL * this.#size;
  }

  /** The space for records in the active segment, or in a new one if `roll`. */
  bodyBytesMax(roll: boolean): number {
    const free = roll ? this.#segmentBytes - SEGMENT_HEADER_BYTES : this.#size - this.#end;
    return free - GROUP_HEADER_BYTES;
  }

  /** Encodes the next group, for the active segment or as the first group of `segment`. */
  encode(
    requests: readonly (QueuedAppend | QueuedCut)[],
    bodyBytes: number,
    segment: Segment | null,
  ): GroupInFlight {
    const roll = segment !== null;
    const target = segment ?? this.index.active;
    const at = roll ? SEGMENT_HEADER_BYTES : this.#end;
    this.#builder.begin({
      bodyBytes,
      group: this.#nextGroup,
      previousEnd: roll ? 0 : this.#previousEnd,
      sequence: target.sequence,
      chainBefore: this.#chain,
    });
    this.#encodeRecords(requests, at);
    const chunks = this.#builder.end();
    if (roll) chunks.unshift(encodeSegmentHeader(this.#header(target.sequence)));
    const end = alignUp(at + GROUP_HEADER_BYTES + bodyBytes);
    const chain = this.#builder.chain;
    this.writtenBytes += end - (roll ? 0 : at);
    return {
      requests,
      segment,
      group: this.#nextGroup,
      end,
      chain,
      file: target.name,
      offset: roll ? 0 : at,
      chunks,
    };
  }

  /** Advances past a group that has become durable. */
  commit(flight: GroupInFlight): void {
    if (flight.segment !== null) {
      this.index.segments.push(flight.segment);
      this.#size = this.#segmentBytes;
    }
    this.#end = this.index.active.end = flight.end;
    this.#previousEnd = flight.end;
    this.#size = Math.max(this.#size, flight.end);
    this.#chain = flight.chain;
    this.#nextGroup = flight.group + 1;
    this.sealed = flight.requests.length === 0;
    this.#applyRequests(flight.requests);
  }

  /** Returns the header of a new generation's first segment, in which the log starts after `cut`. */
  resetHeader(sequence: number, cut: SnapshotMeta): SegmentHeader {
    assertLe(cut.term, this.hardState.term, 'the term of a snapshot is known');
    return {
      ...this.#header(sequence),
      generation: this.#generation + 1,
      previousEnd: 0,
      chain: 0,
      lastIndex: cut.index,
      lastTerm: cut.term,
      hardState: withCommitAtLeast(this.hardState, cut.index),
      cut,
    };
  }

  /** Switches to a new generation, whose first segment is durable and published. */
  reset(segment: Segment, header: SegmentHeader): void {
    this.index = new EntryIndex(header.lastIndex, header.lastTerm);
    this.index.segments.push(segment);
    this.cut = header.cut;
    this.hardState = header.hardState;
    this.#generation = header.generation;
    this.#end = SEGMENT_HEADER_BYTES;
    this.#previousEnd = 0;
    this.#chain = 0;
    this.#size = this.#segmentBytes;
    this.sealed = true;
  }

  mark(): Omit<LogMark, 'number'> {
    return {
      ...this.#identity,
      generation: this.#generation,
      sequence: this.index.active.sequence,
      group: this.#nextGroup - 1,
      end: this.#end,
      chain: this.#chain,
      lastIndex: this.index.lastIndex,
      lastTerm: this.index.lastTerm,
      hardState: this.hardState,
    };
  }

  /** Encodes the records. Entries precede the hard state, whose commit index may refer to them. */
  #encodeRecords(requests: readonly (QueuedAppend | QueuedCut)[], at: number): void {
    this.#offsets.length = 0;
    this.#chains.length = 0;
    for (const request of requests) {
      if (request.type === 'cut') {
        this.#builder.cut(request.cut);
        continue;
      }
      for (const entry of request.entries) {
        this.#offsets.push(at + this.#builder.total);
        this.#chains.push(this.#builder.chain);
        this.#builder.entry(entry);
      }
      if (request.hardState !== null) this.#builder.hardState(request.hardState);
    }
  }

  #header(sequence: number): SegmentHeader {
    return {
      ...this.#identity,
      generation: this.#generation,
      sequence,
      previousEnd: this.#end,
      chain: this.#chain,
      nextGroup: this.#nextGroup,
      lastIndex: this.index.lastIndex,
      lastTerm: this.index.lastTerm,
      hardState: this.hardState,
      cut: this.cut,
    };
  }

  /** Applies durable requests to the index, the hard state and the cut. */
  #applyRequests(requests: readonly (QueuedAppend | QueuedCut)[]): void {
    let k = 0;
    for (const request of requests) {
      if (request.type === 'cut') {
        this.cut = request.cut;
        this.hardState = withCommitAtLeast(this.hardState, request.cut.index);
        continue;
      }
      for (const entry of request.entries) {
        const at = this.#offsets[k] as number;
        const chain = this.#chains[k] as number;
        this.index.push(entry.index, entry.term, at, entryRecordBytes(entry), chain);
        k++;
      }
      if (request.hardState !== null) {
        this.hardState = withCommitAtLeast(request.hardState, this.cut.index);
      }
    }
    assertLe(this.hardState.commit, this.index.lastIndex, 'commit is within the log');
  }
}
