/**
 * Encodes requests as one group. Small data is copied into a reused buffer, and large data is
 * referenced.
 *
 * The builder owns the buffer and overwrites it in the next `begin`, which is safe because only one
 * group is in flight. Once the buffer has grown to the usual group size, entries up to
 * COPY_BYTES_MAX cause no allocation.
 */
import { assert, assertEq, crc32c } from '@conclave/base';
import type { Entry, HardState, SnapshotMeta } from '@conclave/wire';
import { FieldWriter, writeNumber } from './format/byte-cursor.js';
import {
  ENTRY_FIXED_BYTES,
  GROUP_HEADER_BYTES,
  type GroupHeader,
  RECORD_HEADER_BYTES,
  RecordKind,
  alignUp,
  writeGroupHeader,
} from './format/group.js';
import { HARD_STATE_BYTES, cutBytes, writeCut, writeHardState } from './format/segment-header.js';

/** Data up to this size is copied. Larger data is written from its own buffer. */
const COPY_BYTES_MAX = 16 * 1024;

export function entryRecordBytes(entry: Entry): number {
  return RECORD_HEADER_BYTES + ENTRY_FIXED_BYTES + entry.data.length;
}

export function cutRecordBytes(cut: SnapshotMeta): number {
  return RECORD_HEADER_BYTES + cutBytes(cut);
}

export const HARD_STATE_RECORD_BYTES = RECORD_HEADER_BYTES + HARD_STATE_BYTES;

export class GroupBuilder {
  readonly #salt: number;
  #bytes = new Uint8Array(64 * 1024);
  #view = new DataView(this.#bytes.buffer);
  #chunks: Uint8Array[] = [];
  /** The offsets in `#bytes` of the current chunk and of the next byte. */
  #chunkAt = 0;
  #at = 0;
  /** The size of the group so far, including referenced chunks. */
  #total = 0;
  #declaredBytes = 0;
  #chain = 0;

  constructor(salt: number) {
    this.#salt = salt;
  }

  /** The chained checksum after the last record. */
  get chain(): number {
    return this.#chain;
  }

  /** The offset of the next record from the start of the group. */
  get total(): number {
    return this.#total;
  }

  begin(header: GroupHeader): void {
    this.#chunks = [];
    this.#at = 0;
    this.#chunkAt = 0;
    this.#reserve(Math.min(GROUP_HEADER_BYTES + header.bodyBytes, 64 * 1024));
    this.#chain = writeGroupHeader(this.#bytes, this.#view, 0, header, this.#salt);
    this.#at = GROUP_HEADER_BYTES;
    this.#total = GROUP_HEADER_BYTES;
    this.#declaredBytes = GROUP_HEADER_BYTES + header.bodyBytes;
  }

  entry(entry: Entry): void {
    const length = entry.data.length;
    const copy = length <= COPY_BYTES_MAX;
    const at = this.#record(ENTRY_FIXED_BYTES + length, RecordKind.ENTRY, copy ? length : 0);
    const body = at + RECORD_HEADER_BYTES;
    this.#bytes[body] = entry.type;
    writeNumber(this.#view, body + 1, entry.term);
    writeNumber(this.#view, body + 9, entry.index);
    this.#at = body + ENTRY_FIXED_BYTES;
    if (copy) {
      this.#bytes.set(entry.data, this.#at);
      this.#at += length;
      this.#finish(at, this.#at, null);
    } else {
      this.#finish(at, this.#at, entry.data);
      this.#cutChunk();
      this.#chunks.push(entry.data);
    }
  }

  hardState(hardState: HardState): void {
    const at = this.#record(HARD_STATE_BYTES, RecordKind.HARD_STATE, HARD_STATE_BYTES);
    const out = new FieldWriter(this.#bytes, at + RECORD_HEADER_BYTES);
    writeHardState(out, hardState);
    this.#at = out.at;
    this.#finish(at, this.#at, null);
  }

  cut(cut: SnapshotMeta): void {
    const bytes = cutBytes(cut);
    const at = this.#record(bytes, RecordKind.CUT, bytes);
    const out = new FieldWriter(this.#bytes, at + RECORD_HEADER_BYTES);
    writeCut(out, cut);
    this.#at = out.at;
    assertEq(this.#at, at + RECORD_HEADER_BYTES + bytes, 'cut record has its size');
    this.#finish(at, this.#at, null);
  }

  /**
   * Pads the group to the alignment and returns its chunks, which are valid until the next `begin`.
   */
  end(): Uint8Array[] {
    assertEq(this.#total, this.#declaredBytes, 'the group has the size in its header');
    const padding = alignUp(this.#total) - this.#total;
    this.#reserve(padding);
    this.#bytes.fill(0, this.#at, this.#at + padding);
    this.#at += padding;
    this.#cutChunk();
    return this.#chunks;
  }

  /** Writes a record header except for its checksum, and reserves `inline` bytes for the body. */
  #record(bodyBytes: number, kind: number, inline: number): number {
    this.#reserve(RECORD_HEADER_BYTES + ENTRY_FIXED_BYTES + inline);
    const at = this.#at;
    this.#view.setUint32(at, bodyBytes, true);
    this.#bytes[at + 8] = kind;
    this.#total += RECORD_HEADER_BYTES + bodyBytes;
    assert(this.#total <= this.#declaredBytes, 'record fits its group');
    return at;
  }

  #finish(at: number, end: number, tail: Uint8Array | null): void {
    let chain = crc32c(this.#bytes, this.#chain, at, at + 4);
    chain = crc32c(this.#bytes, chain, at + 8, end);
    if (tail !== null) chain = crc32c(tail, chain);
    this.#view.setUint32(at + 4, chain, true);
    this.#chain = chain;
  }

  #cutChunk(): void {
    if (this.#at > this.#chunkAt) this.#chunks.push(this.#bytes.subarray(this.#chunkAt, this.#at));
    this.#chunkAt = this.#at;
  }

  /**
   * Grows the buffer if necessary. Completed chunks keep the old one, and the current chunk moves.
   */
  #reserve(bytes: number): void {
    if (this.#at + bytes <= this.#bytes.length) return;
    const filled = this.#bytes.subarray(this.#chunkAt, this.#at);
    const grown = new Uint8Array(Math.max(this.#bytes.length * 2, filled.length + bytes));
    grown.set(filled);
    this.#bytes = grown;
    this.#view = new DataView(grown.buffer);
    this.#at = filled.length;
    this.#chunkAt = 0;
  }
}
