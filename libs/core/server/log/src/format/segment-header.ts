/**
 * The 4 KiB header of a segment. It identifies the member, and repeats the state that must survive
 * the removal of earlier segments: the hard state, the cut, the chained checksum and the previous
 * segment's end offset.
 *
 *   0  magic "CNCLVLOG" | 8 format u32 | 12 payload bytes u32 | 16 CRC-32C u32 | 20 payload | zeros
 *
 * The checksum covers the magic, format, length and payload. The header is written together with
 * the segment's first group, so a torn header implies that the group was never acknowledged. The
 * header of a preallocated segment is all zeros.
 */
import { assertLe, crc32c, encodeUtf8, equalBytes, type Index, type Term } from '@conclave/base';
import type { ConfState, HardState, SnapshotMeta } from '@conclave/wire';
import { FieldReader, FieldWriter } from './byte-cursor.js';

export const SEGMENT_HEADER_BYTES = 4096;
export const LOG_FORMAT = 1;
const MAGIC = encodeUtf8('CNCLVLOG');
const PAYLOAD_AT = 20;
/** Maximum IDs in all four lists of a ConfState, which must fit in the header. */
const CONF_STATE_IDS_MAX = 400;

/** The member that owns a log. Recovery rejects any other. It also salts the group headers. */
export interface LogIdentity {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  /** Chosen randomly at bootstrap. */
  readonly incarnation: bigint;
}

export interface SegmentHeader extends LogIdentity {
  /** Incremented by every reset. All segments of a log have the same generation. */
  readonly generation: number;
  /** The number in the file name, which is never reused. */
  readonly sequence: number;
  /** The end offset of the previous segment, or 0 in the first segment of a generation. */
  readonly previousEnd: number;
  /** The chained checksum before the first group. */
  readonly chain: number;
  /** The number of the first group. */
  readonly nextGroup: number;
  /** The last entry of the log when this segment was started. */
  readonly lastIndex: Index;
  readonly lastTerm: Term;
  readonly hardState: HardState;
  readonly cut: SnapshotMeta;
}

/** The name has no extension: cleanup jobs delete `*.log`, and etcd takes `*.wal` for its own. */
export function segmentName(sequence: number): string {
  return sequence.toString(16).padStart(16, '0');
}

/** Returns the sequence number in a segment's file name, or null for any other name. */
export function segmentSequence(name: string): number | null {
  if (!/^[0-9a-f]{16}$/.test(name)) return null;
  const sequence = Number.parseInt(name, 16);
  return sequence >= 1 && sequence <= 0xffff_ffff ? sequence : null;
}

export function encodeSegmentHeader(header: SegmentHeader): Uint8Array {
  const bytes = new Uint8Array(SEGMENT_HEADER_BYTES);
  const out = new FieldWriter(bytes, PAYLOAD_AT);
  out.id(header.clusterId);
  out.id(header.memberId);
  out.id(header.incarnation);
  out.u32(header.generation);
  out.u32(header.sequence);
  out.u32(header.previousEnd);
  out.u32(header.chain);
  out.number(header.nextGroup);
  out.number(header.lastIndex);
  out.number(header.lastTerm);
  writeHardState(out, header.hardState);
  writeCut(out, header.cut);
  const end = out.at;
  bytes.set(MAGIC, 0);
  const prefix = new FieldWriter(bytes, 8);
  prefix.u32(LOG_FORMAT);
  prefix.u32(end - PAYLOAD_AT);
  prefix.u32(crc32c(bytes, crc32c(bytes, 0, 0, 16), PAYLOAD_AT, end));
  return bytes;
}

export type DecodedSegmentHeader =
  | { readonly type: 'header'; readonly header: SegmentHeader }
  | { readonly type: 'empty' }
  | { readonly type: 'bad' }
  | { readonly type: 'unknown-format'; readonly format: number };

/** `bytes` are the first SEGMENT_HEAD_BYTES of the file, or fewer if it is shorter. */
export function decodeSegmentHeader(bytes: Uint8Array): DecodedSegmentHeader {
  if (bytes.every((b) => b === 0)) return { type: 'empty' };
  if (bytes.length < SEGMENT_HEADER_BYTES) return { type: 'bad' };
  if (!equalBytes(bytes.subarray(0, 8), MAGIC)) return { type: 'bad' };
  const prefix = new FieldReader(bytes, 8);
  const format = prefix.u32();
  // A write torn inside the format number leaves zeros there.
  if (format === 0) return { type: 'bad' };
  const length = prefix.u32();
  const checksum = prefix.u32();
  const end = PAYLOAD_AT + length;
  // The checksum is computed for this build's format. If it matches, another number is damage.
  const start = Uint8Array.from(bytes.subarray(0, 16));
  new FieldWriter(start, 8).u32(LOG_FORMAT);
  const isIntact =
    end <= SEGMENT_HEADER_BYTES && crc32c(bytes, crc32c(start), PAYLOAD_AT, end) === checksum;
  if (format !== LOG_FORMAT && !isIntact) return { type: 'unknown-format', format };
  if (format !== LOG_FORMAT || !isIntact) return { type: 'bad' };
  const from = new FieldReader(bytes.subarray(0, end), PAYLOAD_AT);
  const header: SegmentHeader = {
    clusterId: from.id(),
    memberId: from.id(),
    incarnation: from.id(),
    generation: from.u32(),
    sequence: from.u32(),
    previousEnd: from.u32(),
    chain: from.u32(),
    nextGroup: from.number(),
    lastIndex: from.number(),
    lastTerm: from.number(),
    hardState: readHardState(from),
    cut: readCut(from),
  };
  return from.failed || from.left !== 0 ? { type: 'bad' } : { type: 'header', header };
}

export function writeHardState(out: FieldWriter, hardState: HardState): void {
  out.number(hardState.term);
  out.id(hardState.vote);
  out.number(hardState.commit);
}

export function readHardState(from: FieldReader): HardState {
  return { term: from.number(), vote: from.id(), commit: from.number() };
}

export function writeCut(out: FieldWriter, cut: SnapshotMeta): void {
  const { voters, learners, votersOutgoing, learnersNext, autoLeave } = cut.confState;
  const ids = voters.length + learners.length + votersOutgoing.length + learnersNext.length;
  assertLe(ids, CONF_STATE_IDS_MAX, 'ids of a ConfState');
  out.number(cut.index);
  out.number(cut.term);
  out.u8(autoLeave ? 1 : 0);
  for (const list of [voters, learners, votersOutgoing, learnersNext]) {
    out.u16(list.length);
    for (const id of list) out.id(id);
  }
}

export function readCut(from: FieldReader): SnapshotMeta {
  const index = from.number();
  const term = from.number();
  const autoLeave = from.u8() === 1;
  const confState: ConfState = {
    voters: readIds(from),
    learners: readIds(from),
    votersOutgoing: readIds(from),
    learnersNext: readIds(from),
    autoLeave,
  };
  return { index, term, confState };
}

function readIds(from: FieldReader): bigint[] {
  const length = from.u16();
  if (length > CONF_STATE_IDS_MAX) {
    from.failed = true;
    return [];
  }
  const ids: bigint[] = [];
  for (let i = 0; i < length; i++) ids.push(from.id());
  return ids;
}

/** The number of bytes that `writeCut` writes. */
export function cutBytes(cut: SnapshotMeta): number {
  const { voters, learners, votersOutgoing, learnersNext } = cut.confState;
  const ids = voters.length + learners.length + votersOutgoing.length + learnersNext.length;
  return 8 + 8 + 1 + 4 * 2 + 8 * ids;
}

export const HARD_STATE_BYTES = 24;
