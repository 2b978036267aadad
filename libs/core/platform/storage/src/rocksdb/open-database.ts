/** Opens the RocksDB database of a state directory, repairing a torn manifest if necessary. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { ConclaveError } from '@conclave/base';
import { storageError } from '../storage-error.js';
import type { CopyDetector } from '../files/copy-detector.js';
import { makeDirectory } from '../files/make-directory.js';
import { type RocksDatabase, type RocksOptions, isLockError, openRocks } from './binding.js';
import { checkBlobFiles } from './blob-files.js';
import { FORMAT_FILE, hasCurrentFormat, writeCurrentFormat } from './state-format.js';
import { repairTornManifest } from './torn-manifest.js';
import { syncDirectoryLater } from '../files/file-system.js';

const MIB = 1024 * 1024;
const MEMTABLES = 3;

export interface StateOptions {
  /** The memory for RocksDB's memtables. At least 8 MiB and at most 96 MiB are used. */
  readonly memoryBytes?: number;
  /** Flushes and deletions wait for the copies that it detects. */
  readonly copies?: CopyDetector;
}

export function memtableBytes({ memoryBytes = 96 * MIB }: StateOptions): number {
  return Math.min(Math.max(memoryBytes, 8 * MIB), 96 * MIB);
}

export function rocksOptions(options: StateOptions): RocksOptions {
  return {
    maxBackgroundJobs: 4,
    avoidFlushDuringShutdown: true,
    tableBlockSize: 8192,
    // The store caches records, and the page cache holds the same uncompressed blocks.
    blockCache: false,
    tableCacheIndexAndFilterBlocks: false,
    writeBufferSize: Math.floor(memtableBytes(options) / MEMTABLES),
    maxWriteBufferNumber: MEMTABLES,
    enableBlobFiles: true,
    // Above the size of a Kubernetes lease. Short-lived rows are cheaper to drop from tables.
    minBlobSize: 768,
    blobFileSize: 64 * MIB,
    // See garbage-collector.ts.
    enableBlobGarbageCollection: false,
  };
}

/** See `RocksEngine.open`. */
export async function openStateDatabase(
  directory: string,
  onRepair: (message: string) => void,
  options: StateOptions,
): Promise<{ readonly database: RocksDatabase; readonly isCurrentFormat: boolean }> {
  const isCurrentFormat = await prepareDirectory(directory);
  const database = await openAndRepair(directory, onRepair, rocksOptions(options));
  try {
    await checkBlobFiles(database, directory);
  } catch (error) {
    await database.close();
    throw error;
  }
  return { database, isCurrentFormat };
}

async function openAndRepair(
  directory: string,
  onRepair: (message: string) => void,
  options: RocksOptions,
): Promise<RocksDatabase> {
  const open = (): Promise<RocksDatabase> =>
    openRocks(directory, options).catch((error: unknown) => {
      throw openError(error, directory);
    });
  try {
    return await open();
  } catch (error) {
    const isCorrupt = error instanceof ConclaveError && error.code === 'corrupt';
    const message = isCorrupt ? repairTornManifest(directory) : null;
    if (message === null) throw error;
    onRepair(message);
    return open();
  }
}

/**
 * Drops RocksDB's own write-ahead logs and old info logs, and reports whether the format is the
 * current one. Asynchronous, because a serving member opens a new state when it receives a snapshot.
 */
async function prepareDirectory(directory: string): Promise<boolean> {
  const { readdir, rm, mkdir } = fs.promises;
  await mkdir(directory, { mode: 0o700 }).catch((error: NodeJS.ErrnoException) => {
    // Only start-up and offline commands can lack a parent directory.
    if (error.code !== 'EEXIST') makeDirectory(directory);
  });
  const names = await readdir(directory);
  if (!names.includes(FORMAT_FILE)) {
    if (names.includes('CURRENT')) {
      throw storageError('missing', `state format ${path.join(directory, FORMAT_FILE)} is missing`);
    }
    await writeCurrentFormat(directory);
  }
  const isCurrentFormat = await hasCurrentFormat(directory);
  for (const name of names) {
    if (name.endsWith('.log') || name.startsWith('LOG.old')) await rm(path.join(directory, name));
  }
  await syncDirectoryLater(directory);
  return isCurrentFormat;
}

export function openError(error: unknown, directory: string): unknown {
  const text = error instanceof Error ? error.message : String(error);
  if (isLockError(text)) {
    return storageError('locked', `state ${directory} is in use by another process`, error);
  }
  if (/Corruption|checksum|corrupt|No such file|magic|truncated/i.test(text)) {
    return storageError('corrupt', `state ${directory} is corrupt: ${text}`, error);
  }
  if (error instanceof Error && error.name === 'ConclaveError') return error;
  return storageError('disk', `state ${directory} cannot be opened: ${text}`, error);
}
