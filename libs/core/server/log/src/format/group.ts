/**
 * The format of a group, the unit of one durable write.
 *
 *   group header, 32 bytes, at a multiple of 64:
 *     0 magic u32 | 4 body bytes u32 | 8 group number u64 | 16 previous end u32 | 20 sequence u32
 *     24 chain before u32 | 28 CRC-32C of [0, 28), salted
 *   record: 0 body bytes u32 | 4 chain u32 | 8 kind u8 | 9 body
 *     ENTRY body:      type u8 | term u64 | index u64 | data
 *     HARD_STATE body: term u64 | vote u64 | commit u64
 *     CUT body:        index u64 | term u64 | ConfState
 *
 * The chain is one running CRC-32C over all group headers and records of the log. Each record
 * stores its value after that record's length, kind and body, so a record is valid only after
 * exactly the records that preceded it.
 *
 * `previous end` is the end offset of the previous group in this segment, which was durable when
 * this group was written, or 0 in the first group. A group header can be verified without the
 * chain, so that recovery can find one after corrupt data. The salt prevents a client from forging
 * a header inside a value.
 */
import { type Index, type Term, crc32c } from '@conclave/base';
import type { EntryType } from '@conclave/wire';
import type { LogIdentity } from './segment-header.js';
import { writeNumber } from './byte-cursor.js';

export const GROUP_ALIGN = 64;
export const GROUP_HEADER_BYTES = 32;
const GROUP_MAGIC = 0x50524743;
export const RECORD_HEADER_BYTES = 9;
export const ENTRY_FIXED_BYTES = 17;

export const RecordKind = { ENTRY: 1, HARD_STATE: 2, CUT: 3 } as const;

export interface GroupHeader {
  readonly bodyBytes: number;
  readonly group: number;
  readonly previousEnd: number;
  readonly sequence: number;
  readonly chainBefore: number;
}

/** Rounds up to the next offset at which a group may start. */
export function alignUp(offset: number): number {
  return Math.ceil(offset / GROUP_ALIGN) * GROUP_ALIGN;
}

/** The initial value of group header checksums. */
export function groupSalt(identity: LogIdentity): number {
  const bytes = new Uint8Array(24);
  const view = new DataView(bytes.buffer);
  view.setBigUint64(0, identity.clusterId, true);
  view.setBigUint64(8, identity.memberId, true);
  view.setBigUint64(16, identity.incarnation, true);
  return crc32c(bytes);
}

/** Writes the header at `at`, and returns the chained checksum after it. */
export function writeGroupHeader(
  bytes: Uint8Array,
  view: DataView,
  at: number,
  header: GroupHeader,
  salt: number,
): number {
  view.setUint32(at, GROUP_MAGIC, true);
  view.setUint32(at + 4, header.bodyBytes, true);
  writeNumber(view, at + 8, header.group);
  view.setUint32(at + 16, header.previousEnd, true);
  view.setUint32(at + 20, header.sequence, true);
  view.setUint32(at + 24, header.chainBefore, true);
  view.setUint32(at + 28, crc32c(bytes, salt, at, at + 28), true);
  return crc32c(bytes, header.chainBefore, at, at + GROUP_HEADER_BYTES);
}

/** Returns the header at `at`, or null if it is invalid. */
export function readGroupHeader(bytes: Uint8Array, at: number, salt: number): GroupHeader | null {
  if (at + GROUP_HEADER_BYTES > bytes.length) return null;
  if (readU32(bytes, at) !== GROUP_MAGIC) return null;
  if (readU32(bytes, at + 28) !== crc32c(bytes, salt, at, at + 28)) return null;
  return {
    bodyBytes: readU32(bytes, at + 4),
    group: readNumber(bytes, at + 8),
    previousEnd: readU32(bytes, at + 16),
    sequence: readU32(bytes, at + 20),
    chainBefore: readU32(bytes, at + 24),
  };
}

/**
 * Reads a little-endian u32 without a DataView, which recovery would have to allocate per record.
 */
function readU32(bytes: Uint8Array, at: number): number {
  const low = (bytes[at] as number) | ((bytes[at + 1] as number) << 8);
  return (low | ((bytes[at + 2] as number) << 16) | ((bytes[at + 3] as number) << 24)) >>> 0;
}

/** A number above 2^53 - 1 is imprecise, so the caller must compare it or check its range. */
function readNumber(bytes: Uint8Array, at: number): number {
  return readU32(bytes, at + 4) * 0x1_0000_0000 + readU32(bytes, at);
}

/** The position of a record whose checksum has been verified. */
export interface VerifiedRecord {
  readonly at: number;
  readonly kind: number;
  /** The body is `bytes[bodyAt, end)`. */
  readonly bodyAt: number;
  readonly end: number;
  readonly chainBefore: number;
  readonly chain: number;
}

/** Returns the record at `at`, or null if it exceeds `limit` or does not continue `chainBefore`. */
export function readRecord(
  bytes: Uint8Array,
  at: number,
  limit: number,
  chainBefore: number,
): VerifiedRecord | null {
  if (at + RECORD_HEADER_BYTES > limit) return null;
  const end = at + RECORD_HEADER_BYTES + readU32(bytes, at);
  if (end > limit) return null;
  const chain = crc32c(bytes, crc32c(bytes, chainBefore, at, at + 4), at + 8, end);
  if (readU32(bytes, at + 4) !== chain) return null;
  const bodyAt = at + RECORD_HEADER_BYTES;
  return { at, kind: bytes[at + 8] as number, bodyAt, end, chainBefore, chain };
}

/** Verifies the group at the start of `bytes`. Returns null if it is incomplete or invalid. */
export function readGroup(
  bytes: Uint8Array,
  header: GroupHeader,
): { readonly records: readonly VerifiedRecord[]; readonly chain: number } | null {
  const total = GROUP_HEADER_BYTES + header.bodyBytes;
  if (total > bytes.length) return null;
  const records: VerifiedRecord[] = [];
  let chain = crc32c(bytes, header.chainBefore, 0, GROUP_HEADER_BYTES);
  for (let at = GROUP_HEADER_BYTES; at < total;) {
    const record = readRecord(bytes, at, total, chain);
    if (record === null) return null;
    records.push(record);
    at = record.end;
    chain = record.chain;
  }
  return { records, chain };
}

export interface EntryHeader {
  readonly type: EntryType;
  readonly term: Term;
  readonly index: Index;
  readonly dataAt: number;
}

/** Returns the fixed fields of an ENTRY body, or null if it is too short or a value is invalid. */
export function readEntryHeader(
  bytes: Uint8Array,
  bodyAt: number,
  end: number,
): EntryHeader | null {
  if (bodyAt + ENTRY_FIXED_BYTES > end) return null;
  const term = readNumber(bytes, bodyAt + 1);
  const index = readNumber(bytes, bodyAt + 9);
  if (!Number.isSafeInteger(term) || !Number.isSafeInteger(index)) return null;
  const type = bytes[bodyAt] as number;
  if (type > 1) return null;
  return { type: type as EntryType, term, index, dataAt: bodyAt + ENTRY_FIXED_BYTES };
}
