/**
 * Reads what remains of a damaged log, for `conclavectl recover continue`. Each segment is read on its own,
 * up to its first invalid group.
 *
 * Invariant: an entry is used only if the entry before it in the damaged log is known to be the state's last
 * one, or one that is used. The result is therefore a log that the member once had.
 */
import { type Index, type LogDisk, type Term, isDamage } from '@conclave/base';
import type { Entry, EntryType, SnapshotMeta } from '@conclave/wire';
import { RecordKind, groupSalt, readEntryHeader } from '../format/group.js';
import { MARK_BYTES, MARK_NAME, encodeMark, isSideMark, markOffset } from '../format/mark.js';
import {
  type LogIdentity,
  SEGMENT_HEADER_BYTES,
  decodeSegmentHeader,
  segmentName,
} from '../format/segment-header.js';
import { listSegments, readHeader, readMark } from './recovery.js';
import { LogRecoveryError, SegmentReader, scanSegment } from './segment-scan.js';
import { writeGeneration } from './new-generation.js';
import { salvageLog } from './salvage.js';

/** Returns the identity in the first valid segment header. */
export function readLogIdentity(disk: LogDisk): LogIdentity | undefined {
  for (const sequence of listSegments(disk.list())) {
    const decoded = decodeSegmentHeader(
      disk.readSync(segmentName(sequence), 0, SEGMENT_HEADER_BYTES),
    );
    if (decoded.type !== 'header') continue;
    const { clusterId, memberId, incarnation } = decoded.header;
    return { clusterId, memberId, incarnation };
  }
  return undefined;
}

export class LogRemains {
  /** The entries that continue the state. */
  readonly entries: Entry[] = [];
  readonly #disk: LogDisk;
  readonly #identity: LogIdentity;
  readonly #state: SnapshotMeta;
  #term: Term;
  #generation = 0;
  #lastSequence: number;

  /** Throws on a disk error, a newer format or the log of another member. */
  constructor(disk: LogDisk, identity: LogIdentity, firstSegment: number, state: SnapshotMeta) {
    this.#disk = disk;
    this.#identity = identity;
    this.#state = state;
    this.#term = state.term;
    const sequences = listSegments(disk.list()).filter((sequence) => sequence >= firstSegment);
    this.#lastSequence = sequences.at(-1) ?? firstSegment;
    ignoringDamage(() => this.#note(readMark(disk, disk.list(), identity)));
    for (const sequence of sequences) ignoringDamage(() => this.#read(sequence));
    // With an intact mark, the entries after damage within a segment can be used too.
    const complete = salvageLog(disk, identity, firstSegment, state);
    if (complete === null) return;
    this.entries = [...complete.entries()];
    this.#term = Math.max(this.#term, complete.hardState.term);
  }

  /** The highest term in any file. The member may have seen a higher one. */
  get term(): Term {
    return this.#term;
  }

  get lastIndex(): Index {
    return this.#state.index + this.entries.length;
  }

  /**
   * Durably writes `entries` and `added` as a new, committed log, and returns its only segment. The member
   * has forgotten its votes, so `added` must remove all other voters.
   */
  writeSync(added: readonly Entry[]): number {
    const [disk, identity, cut] = [this.#disk, this.#identity, this.#state];
    const all = [...this.entries, ...added];
    const { index: lastIndex, term } = all.at(-1) ?? cut;
    const position = { generation: this.#generation + 1, sequence: this.#lastSequence + 1 };
    const hardState = { term, vote: 0n, commit: lastIndex };
    writeGeneration(disk, identity, { ...position, nextGroup: 1, cut, hardState }, all);
    for (const name of disk.list())
      if (name === MARK_NAME || isSideMark(name)) disk.removeSync(name);
    const start = { number: 1, group: 0, chain: 0, end: SEGMENT_HEADER_BYTES };
    const mark = { ...identity, ...position, ...start, lastIndex, lastTerm: term, hardState };
    disk.createSync(MARK_NAME, MARK_BYTES);
    disk.writeSync(MARK_NAME, markOffset(mark), [encodeMark(mark)]);
    return position.sequence;
  }

  #note(found: { generation: number; sequence: number; hardState: { term: Term } }): void {
    this.#generation = Math.max(this.#generation, found.generation);
    this.#lastSequence = Math.max(this.#lastSequence, found.sequence);
    this.#term = Math.max(this.#term, found.hardState.term);
  }

  #read(sequence: number): void {
    const { entries } = this;
    const state = this.#state;
    const reader = new SegmentReader(this.#disk, segmentName(sequence));
    const header = readHeader(reader, this.#identity, sequence);
    if (header === null) return;
    this.#note(header);
    const previous =
      header.lastIndex === state.index ? state : entries[header.lastIndex - state.index - 1];
    let continues = previous?.term === header.lastTerm;
    scanSegment(reader, sequence, header.chain, header.nextGroup, groupSalt(this.#identity), {
      group: () => undefined,
      record: (bytes, { kind, bodyAt, end }) => {
        const entry = kind === RecordKind.ENTRY ? readEntryHeader(bytes, bodyAt, end) : null;
        if (entry === null) return;
        const { index, term, type, dataAt } = entry;
        this.#term = Math.max(this.#term, term);
        if (index <= this.lastIndex) entries.length = Math.max(0, index - state.index - 1);
        if (index <= state.index) continues = index === state.index && term === state.term;
        else if (continues && index === this.lastIndex + 1)
          entries.push({
            index,
            term,
            type: type as EntryType,
            data: new Uint8Array(bytes.subarray(dataAt, end)),
          });
      },
    });
  }
}

function ignoringDamage(read: () => void): void {
  try {
    read();
  } catch (error) {
    if (!(error instanceof LogRecoveryError && isDamage(error))) throw error;
  }
}
