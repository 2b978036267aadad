/**
 * Repairs RocksDB's manifest (`MANIFEST-*`) after power loss during its last, unsynced write.
 *
 * RocksDB accepts a truncated manifest, but rejects one whose last pages were partly written, even
 * though no synced data is missing. The repair truncates it after the last complete edit, but only
 * if no valid record follows. If the lost edit had been synced, the state reverts to an earlier
 * flush, and RocksDB deletes the later tables. Callers check `hasUnrecordedWrites` to prevent that.
 *
 * Format (rocksdb/db/log_format.h): 32 KiB blocks of little-endian records that never span blocks.
 * A record header has a masked CRC-32C (4 bytes), a length (2) and a type (1). Type 1 is a complete
 * edit, and types 2 to 4 are the first, middle and last fragments.
 */
import fs from 'node:fs';
import path from 'node:path';

import { crc32c } from '@conclave/base';
import { cloneFiles } from '../files/clone-files.js';
import { renameDurablySync, writeFileDurablySync } from '../files/durable-file.js';

const TABLE_FILE = /^\d+\.(sst|blob)$/;
const BLOCK = 32 * 1024;
const HEADER = 7;
const FULL = 1;
const FIRST = 2;
const LAST = 4;
const NEXT_FILE_TAG = 3;
/** The two log numbers, which precede the next file number in an edit (rocksdb/db/version_edit.cc). */
const LEADING_TAGS = [2, 9];
const MASK_DELTA = 0xa282ead8;
const MANIFEST_BYTES_MAX = 256 * 1024 * 1024;

/** The form in which RocksDB stores a CRC-32C. */
export function maskedCrc(crc: number): number {
  return (((crc >>> 15) | (crc << 17)) + MASK_DELTA) >>> 0;
}

/** Returns the length of the record at `at`, including its header, or 0 if it is invalid. */
function recordAt(bytes: Buffer, at: number): number {
  if (at + HEADER > bytes.length) return 0;
  const length = HEADER + bytes.readUInt16LE(at + 4);
  const type = bytes[at + 6] as number;
  if (type < FULL || type > LAST || (at % BLOCK) + length > BLOCK || at + length > bytes.length) {
    return 0;
  }
  const crc = crc32c(bytes.subarray(at + 6, at + length));
  return maskedCrc(crc) === bytes.readUInt32LE(at) ? length : 0;
}

/** Returns the end of the last complete edit, or null if the damage is not a torn final write. */
export function endOfEdits(bytes: Buffer, visit?: (editAt: number) => void): number | null {
  let at = 0;
  let end = 0;
  for (;;) {
    if (BLOCK - (at % BLOCK) < HEADER) at += BLOCK - (at % BLOCK);
    const length = recordAt(bytes, at);
    if (length === 0) break;
    const type = bytes[at + 6] as number;
    if (type === FULL || type === FIRST) visit?.(at + HEADER);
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
  const manifest = readManifest(directory);
  if (manifest === null) return null;
  const { file, bytes } = manifest;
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

/** Rewrites a lost or damaged `CURRENT` if there is only one manifest. Returns a log message, or null. */
export function repairCurrentFile(directory: string): string | null {
  const name = findManifest(directory);
  if (name === undefined || readCurrent(directory) === `${name}\n`) return null;
  writeFileDurablySync(path.join(directory, 'CURRENT'), `${name}\n`);
  return `${path.join(directory, 'CURRENT')} was missing or damaged, and now refers to ${name}`;
}

/**
 * Reports whether opening the database would discard a part of its manifest, or tables that are newer than
 * the manifest. Both a crash during a flush and damage to the manifest have that result.
 */
export function hasUnrecordedWrites(directory: string): boolean {
  const { bytes } = readManifest(directory) ?? {};
  if (bytes === undefined) return false;
  let nextFile = 0;
  const end = endOfEdits(bytes, (at) => (nextFile = nextFileNumber(bytes, at) ?? nextFile));
  const isNewer = (name: string): boolean =>
    TABLE_FILE.test(name) && Number.parseInt(name, 10) >= nextFile;
  return end !== bytes.length || fs.readdirSync(directory).some(isNewer);
}

/**
 * For a database without a Raft log, which would show whether those writes were acknowledged. Returns
 * the path of the copy, or null if none is needed. A start that fails repeatedly makes only one.
 */
export function preserveUnrecordedWrites(directory: string): string | null {
  if (!hasUnrecordedWrites(directory)) return null;
  const saved = `${directory}.saved-${findManifest(directory)?.slice('MANIFEST-'.length)}`;
  if (fs.existsSync(saved)) return saved;
  const partial = `${directory}.partial-copy`;
  fs.rmSync(partial, { recursive: true, force: true });
  cloneFiles(directory, partial, TABLE_FILE);
  renameDurablySync(partial, saved);
  return saved;
}

function nextFileNumber(bytes: Buffer, editAt: number): number | null {
  let at = editAt;
  const varint = (): number => {
    for (let value = 0, scale = 1; ; scale *= 128) {
      const byte = bytes[at++] ?? 0;
      value += (byte & 127) * scale;
      if (byte < 128) return value;
    }
  };
  let tag = varint();
  for (; LEADING_TAGS.includes(tag); tag = varint()) varint();
  return tag === NEXT_FILE_TAG ? varint() : null;
}

function readCurrent(directory: string): string {
  const file = path.join(directory, 'CURRENT');
  return fs.existsSync(file) ? fs.readFileSync(file, 'latin1') : '';
}

function findManifest(directory: string): string | undefined {
  const names = fs.readdirSync(directory).filter((name) => /^MANIFEST-\d+$/.test(name));
  const current = readCurrent(directory);
  return names.find((name) => names.length === 1 || current === `${name}\n`);
}

/** Returns null if it cannot be read, which RocksDB then reports. */
function readManifest(directory: string): { file: string; bytes: Buffer } | null {
  try {
    const name = findManifest(directory);
    if (name === undefined) return null;
    const file = path.join(directory, name);
    return fs.statSync(file).size > MANIFEST_BYTES_MAX
      ? null
      : { file, bytes: fs.readFileSync(file) };
  } catch {
    return null;
  }
}
