/**
 * Inspects RocksDB's blob files, which hold the large values. Tables hold only references to them,
 * so a compaction does not rewrite the values. A blob becomes garbage when a compaction drops its
 * reference, and RocksDB deletes a file that has only garbage.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { storageError } from '../storage-error.js';
import type { RocksDatabase } from './binding.js';

export interface BlobFile {
  readonly name: string;
  /** The size of its records, including garbage. */
  readonly bytes: number;
  readonly garbageBytes: number;
}

const HEADER_AND_FOOTER_BYTES = 30 + 32;
const DESCRIPTION = /^blob_file_number: (\d+) .*total_blob_bytes: (\d+) .*_blob_bytes: (\d+)$/gm;

/** Returns the files of the current state, oldest first. */
export async function listBlobFiles(database: RocksDatabase): Promise<BlobFile[]> {
  const text = (await database.getProperty('rocksdb.sstables')) ?? '';
  return [...text.matchAll(DESCRIPTION)].map(([, number = '', bytes, garbageBytes]) => ({
    name: `${number.padStart(6, '0')}.blob`,
    bytes: Number(bytes),
    garbageBytes: Number(garbageBytes),
  }));
}

/** Throws `corrupt` if a file is missing or truncated. RocksDB checks only its tables on opening. */
export async function checkBlobFiles(database: RocksDatabase, directory: string): Promise<void> {
  const check = async ({ name, bytes }: BlobFile): Promise<void> => {
    const size = await fs.promises.stat(path.join(directory, name)).then(
      (stats) => stats.size,
      (error: NodeJS.ErrnoException) => (error.code === 'ENOENT' ? null : Promise.reject(error)),
    );
    const expected = bytes + HEADER_AND_FOOTER_BYTES;
    if (size === expected) return;
    // A background compaction may have deleted the file since it was listed.
    if (!(await listBlobFiles(database)).some((file) => file.name === name)) return;
    const problem = size === null ? 'is missing' : `has ${size} bytes, expected ${expected}`;
    throw storageError('corrupt', `state ${directory} is corrupt: ${name} ${problem}`);
  };
  await Promise.all((await listBlobFiles(database)).map(check));
}

/**
 * Returns how many of the oldest files to rewrite, which is the only selection that RocksDB offers.
 * It is the fewest that reduce the garbage to `garbageShareMax` of the present size, or more if
 * they free at least as many bytes as they rewrite.
 */
export function countFilesToRewrite(files: readonly BlobFile[], garbageShareMax: number): number {
  let excess = files.reduce((sum, f) => sum + f.garbageBytes - garbageShareMax * f.bytes, 0);
  let [count, gain, bestGain] = [0, 0, 0];
  files.forEach(({ bytes, garbageBytes }, i) => {
    gain += garbageBytes - (bytes - garbageBytes);
    if (excess > 0 || gain >= bestGain) count = i + 1;
    bestGain = Math.max(bestGain, gain);
    excess -= garbageBytes;
  });
  return count;
}
