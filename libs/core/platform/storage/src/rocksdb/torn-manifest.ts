/**
 * Repairs RocksDB's manifest (`MANIFEST-*`) after power loss during its last, unsynced write.
 *
 * RocksDB accepts a truncated manifest, but rejects one whose last pages were partly written, even
 * though no synced data is missing. The repair truncates it after the last complete edit, but only
 * if no valid record follows. If the lost edit had been synced, the state reverts to an earlier
 * flush, and startup then fails because the Raft log has a gap or a table is missing.
 *
 * Format (rocksdb/db/log_format.h): 32 KiB blocks of little-endian records that never span blocks.
 * A record header has a masked CRC-32C (4 bytes), a length (2) and a type (1). Type 1 is a complete
 * edit, and types 2 to 4 are the first, middle and last fragments.
 */
import fs from 'node:fs';
import path from 'node:path';

import { crc32c } from '@conclave/base';

const BLOCK = 32 * 1024;
const HEADER = 7;
const FULL = 1;
const LAST = 4;
const MASK_DELTA = 0xa282ead8;
const MANIFEST_BYTES_MAX = 256 * 1024 * 1024;

/** Returns the length of the record at `at`, including its header, or 0 if it is invalid. */
function recordAt(bytes: Buffer, at: number): number {
  if (at + HEADER > bytes.length) return 0;
  const length = HEADER + bytes.readUInt16LE(at + 4);
  const type = bytes[at + 6] as number;
  if (type < FULL || type > LAST || (at % BLOCK) + length > BLOCK || at + length > bytes.length) {
    return 0;
  }
  const crc = crc32c(bytes.subarray(at + 6, at + length));
  const masked = (((crc >>> 15) | (crc << 17)) + MASK_DELTA) >>> 0;
  return masked === bytes.readUInt32LE(at) ? length : 0;
}

/** Returns the end of the last complete edit, or null if the damage is not a torn final write. */
export function endOfEdits(bytes: Buffer): number | null {
  let at = 0;
  let end = 0;
  for (;;) {
    if (BLOCK - (at % BLOCK) < HEADER) at += BLOCK - (at % BLOCK);
    const length = recordAt(bytes, at);
    if (length === 0) break;
    const type = bytes[at + 6] as number;
    at += length;
    if (type === FULL || type === LAST) end = at;
  }
  // A valid record after the damage means that it was not the final write.
  for (let next = at + 1; next + HEADER <= bytes.length; next++) {
    if (recordAt(bytes, next) > HEADER) return null;
  }
  return end === 0 ? null : end;
}

/**
 * Truncates a torn final write from the manifest in `directory`. Returns a log message, or null if
 * the manifest is intact or has other damage.
 */
export function repairTornManifest(directory: string): string | null {
  let file: string;
  let bytes: Buffer;
  try {
    const current = fs.readFileSync(path.join(directory, 'CURRENT'), 'utf8');
    const name = /^(MANIFEST-\d+)\n$/.exec(current)?.[1];
    if (name === undefined) return null;
    file = path.join(directory, name);
    if (fs.statSync(file).size > MANIFEST_BYTES_MAX) return null;
    bytes = fs.readFileSync(file);
  } catch {
    return null;
  }
  const end = endOfEdits(bytes);
  if (end === null || end === bytes.length) return null;
  const fd = fs.openSync(file, 'r+');
  try {
    fs.ftruncateSync(fd, end);
    fs.fsyncSync(fd);
  } finally {
    fs.closeSync(fd);
  }
  return `${file}: truncated ${bytes.length - end} bytes of an incomplete write`;
}
