/**
 * The audit log's file format, version 1: the line `conclave-trail 1`, followed by blocks. A block
 * starts with the length and CRC-32C of its body, as little-endian 32-bit integers. The body
 * consists of varints:
 *
 *   the number of new authors, then each one's user, client and operation as length and UTF-8
 *   the first revision, its Unix time in seconds, and the number of revisions
 *   for each revision: the time delta, and the author's index among all authors in the file
 *
 * Time may go backwards, so a delta of n seconds is stored as 2n, and one of -n as 2n - 1.
 */
import { concatBytes, crc32c, decodeUtf8, encodeUtf8 } from '@conclave/base';
import { VarintReader, writeVarint } from '@conclave/mvcc';
import {
  AUTHORS_MAX,
  PART_REVISIONS,
  PIECE_REVISIONS,
  type Piece,
  TrailPart,
} from './audit-segment.js';

export const TRAIL_HEAD = encodeUtf8('conclave-trail 1\n');
const FRAME_BYTES = 8;
/** Upper bounds on the encoded size of a block's header fields and of one revision. */
const HEAD_BYTES = 40;
const ROW_BYTES = 8;

/** How much of a segment has been written to the file. */
export interface Saved {
  authors: number;
  count: number;
}

/** Encodes the records after `saved` and advances it. Returns null if there are none. */
export function encodeNews(part: TrailPart, saved: Saved): Uint8Array | null {
  if (part.count === saved.count) return null;
  const blocks: Uint8Array[] = [];
  for (const { position } of part.stretches) {
    if (position > saved.count) blocks.push(encodeBlock(part, saved, position));
  }
  blocks.push(encodeBlock(part, saved, part.count));
  return concatBytes(blocks);
}

/** Encodes the consecutive revisions up to position `end`. */
function encodeBlock(part: TrailPart, saved: Saved, end: number): Uint8Array {
  const names = part.authors
    .slice(saved.authors)
    .flatMap(({ user, client, operation }) => [user, client, operation].map(encodeUtf8));
  const nameBytes = names.reduce((sum, name) => sum + name.length + 2, 0);
  const rowBytes = (end - saved.count) * ROW_BYTES;
  const bytes = new Uint8Array(FRAME_BYTES + HEAD_BYTES + nameBytes + rowBytes);
  let at = writeVarint(bytes, FRAME_BYTES, names.length / 3);
  for (const name of names) {
    at = writeVarint(bytes, at, name.length);
    bytes.set(name, at);
    at += name.length;
  }
  at = writeVarint(bytes, at, part.revisionAt(saved.count));
  at = writeVarint(bytes, at, part.timeAt(saved.count));
  at = writeVarint(bytes, at, end - saved.count);
  at = writeRows(part, saved.count, end, bytes, at);
  saved.authors = part.authors.length;
  saved.count = end;
  const view = new DataView(bytes.buffer);
  view.setUint32(0, at - FRAME_BYTES, true);
  view.setUint32(4, crc32c(bytes.subarray(FRAME_BYTES, at)), true);
  return bytes.subarray(0, at);
}

function writeRows(
  part: TrailPart,
  from: number,
  end: number,
  bytes: Uint8Array,
  start: number,
): number {
  let at = start;
  let before = part.timeAt(from);
  for (let position = from; position < end;) {
    const { times, authors } = part.pieces[Math.floor(position / PIECE_REVISIONS)] as Piece;
    const first = position % PIECE_REVISIONS;
    const last = Math.min(PIECE_REVISIONS, first + end - position);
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
export function decodePart(file: Uint8Array): { part: TrailPart; isWhole: boolean } {
  const part = new TrailPart();
  if (TRAIL_HEAD.some((byte, at) => file[at] !== byte)) return { part, isWhole: false };
  const view = new DataView(file.buffer, file.byteOffset, file.byteLength);
  let at = TRAIL_HEAD.length;
  while (at + FRAME_BYTES <= file.length) {
    const end = at + FRAME_BYTES + view.getUint32(at, true);
    if (end > file.length) break;
    const body = file.subarray(at + FRAME_BYTES, end);
    if (crc32c(body) !== view.getUint32(at + 4, true) || !decodeBlock(part, body)) break;
    at = end;
  }
  return { part, isWhole: at === file.length };
}

/** Returns false if the block is invalid despite its checksum. */
function decodeBlock(part: TrailPart, body: Uint8Array): boolean {
  const reader = new VarintReader(body);
  for (let left = reader.next(); left > 0; left--) {
    const user = textOf(reader);
    const client = textOf(reader);
    const operation = textOf(reader);
    if (operation === null || part.authors.length === AUTHORS_MAX) return false;
    part.addAuthor({ user: user ?? '', client: client ?? '', operation });
  }
  const first = reader.next();
  let time = reader.next();
  const count = reader.next();
  if (!(first > part.last && part.count + count <= PART_REVISIONS)) return false;
  for (let i = 0; i < count; i++) {
    const step = reader.next();
    time += step % 2 === 0 ? step / 2 : -(step + 1) / 2;
    const author = reader.next();
    if (!(author < part.authors.length)) return false;
    part.addBy(first + i, time, author);
  }
  return reader.done;
}

/** Returns null if the string is truncated. */
function textOf(reader: VarintReader): string | null {
  const end = reader.next() + reader.at;
  if (!(end <= reader.bytes.length)) return null;
  const text = decodeUtf8(reader.bytes.subarray(reader.at, end));
  reader.at = end;
  return text;
}
