/**
 * The revision metadata's file format, version 1: the line `conclave-trail 1`, followed by blocks. A block
 * starts with the length and CRC-32C of its body, as little-endian 32-bit integers. The body
 * consists of varints:
 *
 *   the number of new authors, then each one's user, client and operation as length and UTF-8
 *   the first revision, its Unix time in seconds, and the number of revisions
 *   for each revision: the time delta, and the author's index among all authors in the file
 *
 * Time may go backwards, so a delta of n seconds is stored as 2n, and one of -n as 2n - 1.
 */
import { concatBytes, crc32c, encodeUtf8 } from '@conclave/base';
import { VarintReader, writeVarint } from '@conclave/mvcc';
import { AUTHORS_MAX, readAuthor } from './author-table.js';
import {
  SEGMENT_REVISIONS,
  CHUNK_REVISIONS,
  type MetadataChunk,
  MetadataSegment,
} from './metadata-segment.js';

export const METADATA_FILE_HEADER = encodeUtf8('conclave-trail 1\n');
const FRAME_BYTES = 8;
/** Upper bounds on the encoded size of a block's header fields and of one revision. */
const BLOCK_HEADER_BYTES = 40;
const ROW_BYTES = 8;

/** How much of a segment has been written to the file. */
export interface SavedCounts {
  authors: number;
  count: number;
}

/** Encodes the records after `saved` and advances it. Returns null if there are none. */
export function encodeUnsaved(segment: MetadataSegment, saved: SavedCounts): Uint8Array | null {
  if (segment.count === saved.count) return null;
  const blocks: Uint8Array[] = [];
  for (const { position } of segment.runs) {
    if (position > saved.count) blocks.push(encodeBlock(segment, saved, position));
  }
  blocks.push(encodeBlock(segment, saved, segment.count));
  return concatBytes(blocks);
}

/** Encodes the consecutive revisions up to position `end`. */
function encodeBlock(segment: MetadataSegment, saved: SavedCounts, end: number): Uint8Array {
  const authors = segment.authors.encodedFrom(saved.authors);
  const rowBytes = (end - saved.count) * ROW_BYTES;
  const bytes = new Uint8Array(FRAME_BYTES + BLOCK_HEADER_BYTES + authors.length + rowBytes);
  let at = writeVarint(bytes, FRAME_BYTES, segment.authors.length - saved.authors);
  bytes.set(authors, at);
  at += authors.length;
  at = writeVarint(bytes, at, segment.revisionAt(saved.count));
  at = writeVarint(bytes, at, segment.timeAt(saved.count));
  at = writeVarint(bytes, at, end - saved.count);
  at = writeRows(segment, saved.count, end, bytes, at);
  saved.authors = segment.authors.length;
  saved.count = end;
  const view = new DataView(bytes.buffer);
  view.setUint32(0, at - FRAME_BYTES, true);
  view.setUint32(4, crc32c(bytes.subarray(FRAME_BYTES, at)), true);
  return bytes.subarray(0, at);
}

function writeRows(
  segment: MetadataSegment,
  from: number,
  end: number,
  bytes: Uint8Array,
  start: number,
): number {
  let at = start;
  let before = segment.timeAt(from);
  for (let position = from; position < end;) {
    const { times, authors } = segment.chunks[
      Math.floor(position / CHUNK_REVISIONS)
    ] as MetadataChunk;
    const first = position % CHUNK_REVISIONS;
    const last = Math.min(CHUNK_REVISIONS, first + end - position);
    for (let i = first; i < last; i++) {
      const time = times[i] as number;
      if (time === before) bytes[at++] = 0;
      else
        at = writeVarint(bytes, at, time < before ? 2 * (before - time) - 1 : 2 * (time - before));
      before = time;
      const author = authors[i] as number;
      if (author < 128) bytes[at++] = author;
      else at = writeVarint(bytes, at, author);
    }
    position += last - first;
  }
  return at;
}

/**
 * Decodes a file up to the first damaged or incomplete block. If `isIntact`, there is no such block
 * and the file can be appended to.
 */
export function decodeSegment(file: Uint8Array): { segment: MetadataSegment; isIntact: boolean } {
  const segment = new MetadataSegment();
  if (METADATA_FILE_HEADER.some((byte, at) => file[at] !== byte))
    return { segment, isIntact: false };
  const view = new DataView(file.buffer, file.byteOffset, file.byteLength);
  let at = METADATA_FILE_HEADER.length;
  while (at + FRAME_BYTES <= file.length) {
    const end = at + FRAME_BYTES + view.getUint32(at, true);
    if (end > file.length) break;
    const body = file.subarray(at + FRAME_BYTES, end);
    if (crc32c(body) !== view.getUint32(at + 4, true) || !decodeBlock(segment, body)) break;
    at = end;
  }
  return { segment, isIntact: at === file.length };
}

/** Returns false if the block is invalid despite its checksum. */
function decodeBlock(segment: MetadataSegment, body: Uint8Array): boolean {
  const reader = new VarintReader(body);
  for (let left = reader.next(); left > 0; left--) {
    const author = readAuthor(reader);
    if (author === null || segment.authors.length === AUTHORS_MAX) return false;
    segment.authors.push(author);
  }
  const first = reader.next();
  let time = reader.next();
  const count = reader.next();
  if (!(first > segment.last && segment.count + count <= SEGMENT_REVISIONS)) return false;
  for (let i = 0; i < count; i++) {
    const step = reader.next();
    time += step % 2 === 0 ? step / 2 : -(step + 1) / 2;
    const author = reader.next();
    if (!(author < segment.authors.length)) return false;
    segment.addBy(first + i, time, author);
  }
  return reader.done;
}
