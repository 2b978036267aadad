/**
 * How the trail lies in its file, format 1: the line `conclave-trail 1`, then blocks. A block is the
 * length and the CRC-32C of what follows, 32 bits each, little-endian, and then as numbers of base
 * 128:
 *
 *     authors that are new: their count, then of each user, client and operation as length and UTF-8
 *     first revision, time in seconds since 1970, count of revisions
 *     of each revision: seconds since the one before, and which of all authors of the file so far
 *
 * Time may go back, so its steps are 2n for n seconds and 2n - 1 for n seconds back.
 */
import { concatBytes, crc32c, decodeUtf8, encodeUtf8 } from '@conclave/base';
import { VarintReader, writeVarint } from '@conclave/mvcc';
import {
  AUTHORS_MAX,
  PART_REVISIONS,
  PIECE_REVISIONS,
  type Piece,
  TrailPart,
} from './trail-part.js';

export const TRAIL_HEAD = encodeUtf8('conclave-trail 1\n');
const FRAME_BYTES = 8;
/** Numbers at the head of a block, and of one revision, at most. */
const HEAD_BYTES = 40;
const ROW_BYTES = 8;

/** How much of a part is in a file. */
export interface Saved {
  authors: number;
  count: number;
}

/** What `part` has beyond `saved`, which is moved on; null: nothing. */
export function encodeNews(part: TrailPart, saved: Saved): Uint8Array | null {
  if (part.count === saved.count) return null;
  const blocks: Uint8Array[] = [];
  for (const { position } of part.stretches) {
    if (position > saved.count) blocks.push(encodeBlock(part, saved, position));
  }
  blocks.push(encodeBlock(part, saved, part.count));
  return concatBytes(blocks);
}

/** Revisions up to position `end`, which have no gap. */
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
 * What a file tells, up to the first byte that is damaged or missing. `isWhole`: there is none, so
 * that more may be written behind it.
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

/** False: no part of ours has such a block, whatever its checksum. */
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

/** Null: the bytes end before it does. */
function textOf(reader: VarintReader): string | null {
  const end = reader.next() + reader.at;
  if (!(end <= reader.bytes.length)) return null;
  const text = decodeUtf8(reader.bytes.subarray(reader.at, end));
  reader.at = end;
  return text;
}
