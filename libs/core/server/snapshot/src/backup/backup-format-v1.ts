/**
 * The backup file, format 1, which can be restored but is no longer written.
 *
 *   magic (16)  "conclave-backup\n"
 *   format (4), length of the header (4)
 *   header      the backup's origin and position, as JSON
 *   crc (4)     CRC-32C of everything before
 *   rows        the row stream of snapshot transfers: see row-stream.ts
 *   zeros       padding to a multiple of 512
 *   end (512)   "conclave-backup-end\n", rows, bytes and CRC-32C of the stream, versions, hash, crc
 *   sha (32)    SHA-256 of everything before, sent as the last message as in etcd
 *
 * Numbers are big-endian. The size without the SHA-256 is a multiple of 512, which etcd's clients
 * require. The trailer has a fixed size, so a reader can find it first to learn where the rows end.
 */
import { crc32c, encodeUtf8, NUMBER_MAX } from '@conclave/base';
import {
  BACKUP_HEADER_BYTES_MAX,
  type BackupHeader,
  type BackupSummary,
  validateHeader,
  parseFields,
} from './backup-format.js';
import { type ParsedRows, RowParser, STREAM_START, matchesEnd } from '../rows/row-stream.js';

const FORMAT = 1;
export const BACKUP_BLOCK_BYTES = 512;
export const BACKUP_SHA_BYTES = 32;

const MAGIC = encodeUtf8('conclave-backup\n');
const END_MAGIC = encodeUtf8('conclave-backup-end\n');
const PREFIX_BYTES = MAGIC.length + 8;
const CRC_BYTES = 4;
const HAS_HASH = 1;

export interface BackupV1Trailer extends BackupSummary {
  readonly rows: number;
  readonly rowBytes: number;
  readonly rowCrc: number;
}

export type Decoded<T> =
  | { readonly ok: true; readonly value: T; readonly end: number }
  | { readonly ok: false; readonly text: string };

/** The size of the file without the SHA-256. */
export function backupV1Bytes(headBytes: number, rowBytes: number): number {
  const before = headBytes + rowBytes;
  return Math.ceil(before / BACKUP_BLOCK_BYTES) * BACKUP_BLOCK_BYTES + BACKUP_BLOCK_BYTES;
}

/** Decodes the start of a file. `end` is the offset of the rows. */
export function decodeV1Header(bytes: Uint8Array): Decoded<BackupHeader> {
  if (!startsWith(bytes, MAGIC)) return invalid('not a Conclave backup');
  if (bytes.length < PREFIX_BYTES) return invalid('the header is truncated');
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const format = view.getUint32(MAGIC.length);
  if (format !== FORMAT) {
    return invalid(`unsupported backup format ${format}; this build supports ${FORMAT}`);
  }
  const end = PREFIX_BYTES + view.getUint32(MAGIC.length + 4) + CRC_BYTES;
  if (end > BACKUP_HEADER_BYTES_MAX) return invalid('the header exceeds the maximum size');
  if (bytes.length < end) return invalid('the header is truncated');
  const crc = view.getUint32(end - CRC_BYTES);
  if (crc !== crc32c(bytes, 0, 0, end - CRC_BYTES)) return invalid('the header is corrupt');
  const fields = parseFields(bytes.subarray(PREFIX_BYTES, end - CRC_BYTES));
  const head = fields === null ? null : validateHeader(fields);
  return head === null ? invalid('invalid backup header') : { ok: true, value: head, end };
}

/** Decodes the last block before the SHA-256. */
export function decodeV1Trailer(bytes: Uint8Array): Decoded<BackupV1Trailer> {
  const cut = 'the file is truncated or its trailer is corrupt';
  if (bytes.length !== BACKUP_BLOCK_BYTES || !startsWith(bytes, END_MAGIC)) return invalid(cut);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const crc = view.getUint32(bytes.length - CRC_BYTES);
  if (crc !== crc32c(bytes, 0, 0, bytes.length - CRC_BYTES)) return invalid(cut);
  const numbers: number[] = [];
  let at = END_MAGIC.length;
  for (; numbers.length < 3; at += 8) {
    const n = view.getBigUint64(at);
    if (n > BigInt(NUMBER_MAX)) return invalid(cut);
    numbers.push(Number(n));
  }
  const [rows, rowBytes, versions] = numbers as [number, number, number];
  const rowCrc = view.getUint32(at);
  const hash = view.getUint32(at + 4) === HAS_HASH ? view.getUint32(at + 8) : null;
  return { ok: true, value: { rows, rowBytes, rowCrc, versions, hash }, end: bytes.length };
}

/** Parses the rows of a file incrementally, and verifies them against the trailer. */
export class BackupV1Rows {
  readonly #end: BackupV1Trailer;
  readonly #parser: RowParser;

  constructor(end: BackupV1Trailer, rowBytesMax: number) {
    this.#end = end;
    this.#parser = new RowParser(STREAM_START, rowBytesMax);
  }

  /** Returns the rows that `data` completes, as views. */
  push(data: Uint8Array): ParsedRows {
    return this.#parser.push(data);
  }

  /** Call this after the last chunk. Returns an error message, or null. */
  finish(): string | null {
    const { rows, rowBytes: bytes, rowCrc: crc } = this.#end;
    const same =
      this.#parser.atRowBoundary && matchesEnd(this.#parser.position, { rows, bytes, crc });
    return same ? null : 'the rows do not match the recorded checksum';
  }
}

function startsWith(bytes: Uint8Array, magic: Uint8Array): boolean {
  return bytes.length >= magic.length && magic.every((byte, i) => bytes[i] === byte);
}

function invalid(text: string): { readonly ok: false; readonly text: string } {
  return { ok: false, text };
}
