/** Opens the RocksDB database of a state directory, repairing `CURRENT` or a torn manifest if necessary. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { ConclaveError, isDamage } from '@conclave/base';
import { storageError } from '../storage-error.js';
import type { CopyDetector } from '../files/copy-detector.js';
import { makeDirectory } from '../files/make-directory.js';
import { PinnedDirectory, withDirectoryNames } from '../files/pinned-directory.js';
import { type RocksDatabase, type RocksOptions, isLockError, openRocks } from './binding.js';
import { checkBlobFiles } from './blob-files.js';
import { FORMAT_FILE, hasCurrentFormat, writeCurrentFormat } from './state-format.js';
import { NO_ROWS, type StateCheck, verifyState } from './verify-state.js';
import { repairCurrentFile, repairTornManifest } from './torn-manifest.js';
import { syncDirectoryLater } from '../files/file-system.js';

const MIB = 1024 * 1024;
const MEMTABLES = 3;
/** RocksDB writes these only once the database exists. */
const DATABASE_FILE = /^(CURRENT|OPTIONS-\d+|\d+\.(sst|blob))$/;

export interface StateOptions {
  /** The memory for RocksDB's memtables. At least 8 MiB and at most 96 MiB are used. */
  readonly memoryBytes?: number;
  /** Flushes and deletions wait for the copies that it detects. */
  readonly copies?: CopyDetector;
  /** Otherwise, a database is created in a directory that has never held one. */
  readonly mustExist?: boolean;
}

export function memtableBytes({ memoryBytes = 96 * MIB }: StateOptions): number {
  return Math.min(Math.max(memoryBytes, 8 * MIB), 96 * MIB);
}

export function rocksOptions(options: StateOptions): RocksOptions {
  return {
    createIfMissing: false,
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

/** Creates the directory if necessary. */
export async function pinStateDirectory(directory: string): Promise<PinnedDirectory> {
  await fs.promises.mkdir(directory, { mode: 0o700 }).catch((error: NodeJS.ErrnoException) => {
    // Only start-up and offline commands can lack a parent directory.
    if (error.code !== 'EEXIST') makeDirectory(directory);
  });
  return new PinnedDirectory(directory);
}

/** See `RocksEngine.open`. */
export async function openStateDatabase(
  directory: string,
  onRepair: (message: string) => void,
  options: StateOptions,
): Promise<{ readonly database: RocksDatabase; readonly isCurrentFormat: boolean }> {
  const { isCurrentFormat, isNew } = await prepareDirectory(directory, options);
  const database = await openAndRepair(directory, onRepair, {
    ...rocksOptions(options),
    createIfMissing: isNew,
  });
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
    openRocks(directory, options).catch(async (error: unknown) => {
      throw await openError(error, directory, options.createIfMissing ? null : NO_ROWS);
    });
  try {
    return await open();
  } catch (error) {
    const isCorrupt = error instanceof ConclaveError && error.code === 'corrupt';
    const message = isCorrupt
      ? (repairCurrentFile(directory) ?? repairTornManifest(directory))
      : null;
    if (message === null) throw error;
    onRepair(withDirectoryNames(message));
    return open();
  }
}

/**
 * Drops RocksDB's own write-ahead logs and old info logs, and reports whether the format is the
 * current one. Asynchronous, because a serving member opens a new state when it receives a snapshot.
 */
async function prepareDirectory(
  directory: string,
  { mustExist = false }: StateOptions,
): Promise<{ isCurrentFormat: boolean; isNew: boolean }> {
  const { readdir, rm } = fs.promises;
  const names = await readdir(directory);
  const isNew = !mustExist && !names.some((name) => DATABASE_FILE.test(name));
  if (isNew && !names.includes(FORMAT_FILE)) await writeCurrentFormat(directory);
  const isCurrentFormat = await hasCurrentFormat(directory);
  for (const name of names) {
    if (name.endsWith('.log') || name.startsWith('LOG.old')) await rm(path.join(directory, name));
  }
  await syncDirectoryLater(directory);
  return { isCurrentFormat, isNew };
}

/** `repeat` is null if the directory has no database to verify. */
export async function openError(
  error: unknown,
  directory: string,
  repeat: StateCheck | null,
): Promise<unknown> {
  const text = error instanceof Error ? error.message : String(error);
  if (isLockError(text)) {
    return storageError('locked', `state ${directory} is in use by another process`, error);
  }
  if (error instanceof Error && error.name === 'ConclaveError') return error;
  const verdict = repeat && (await verifyState(directory, repeat));
  if (verdict?.type === 'damaged') return storageError('corrupt', verdict.message, error);
  if (error instanceof Error && isDamage(error)) return storageError('corrupt', text, error);
  return storageError('disk', `state ${directory} cannot be opened: ${text}`, error);
}
