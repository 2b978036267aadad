/** Opens the RocksDB database of a state directory, repairing a torn manifest if necessary. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { promisify } from 'node:util';
import { ConclaveError } from '@conclave/base';
import { storageError } from '../storage-error.js';
import { NODE_FS, syncDirectory } from '../files/file-system.js';
import { makeDirectory } from '../files/make-directory.js';
import { type RocksDatabase, openRocks } from './binding.js';
import { encodeChecksummed, decodeChecksummed } from '../files/checksummed-text.js';
import { repairTornManifest } from './torn-manifest.js';

const STATE_FORMAT = 1;
const FORMAT_FILE = 'CONCLAVE-FORMAT';

const OPTIONS = {
  // The binding has no compression, and a fixed shared block cache of 32 MiB.
  maxBackgroundJobs: 4,
  avoidFlushDuringShutdown: true,
  tableBlockSize: 8192,
  writeBufferSize: 64 * 1024 * 1024,
  maxWriteBufferNumber: 3,
};

/** See `RocksEngine.open`. */
export async function openStateDatabase(
  directory: string,
  onRepair: (message: string) => void,
): Promise<RocksDatabase> {
  await prepareDirectory(directory);
  const open = (): Promise<RocksDatabase> =>
    openRocks(directory, OPTIONS).catch((error: unknown) => {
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
 * Drops RocksDB's own write-ahead logs and old info logs, and checks the format. Asynchronous, because a
 * serving member opens a new state when it receives a snapshot.
 */
async function prepareDirectory(directory: string): Promise<void> {
  const { readdir, readFile, rm, writeFile, mkdir } = fs.promises;
  const formatFile = path.join(directory, FORMAT_FILE);
  await mkdir(directory, { mode: 0o700 }).catch((error: NodeJS.ErrnoException) => {
    // Only start-up and offline commands can lack a parent directory.
    if (error.code !== 'EEXIST') makeDirectory(directory);
  });
  const names = await readdir(directory);
  if (names.includes(FORMAT_FILE)) {
    decodeChecksummed(await readFile(formatFile), STATE_FORMAT, `state format ${formatFile}`);
  } else if (names.includes('CURRENT')) {
    throw storageError('missing', `state format ${formatFile} is missing`);
  } else {
    await writeFile(formatFile, encodeChecksummed(STATE_FORMAT, {}), { mode: 0o600, flush: true });
  }
  for (const name of names) {
    if (name.endsWith('.log') || name.startsWith('LOG.old')) await rm(path.join(directory, name));
  }
  await promisify(syncDirectory)(NODE_FS, directory);
}

function openError(error: unknown, directory: string): unknown {
  const text = error instanceof Error ? error.message : String(error);
  if (/lock/i.test(text) && /temporarily unavailable|No locks available/.test(text)) {
    return storageError('locked', `state ${directory} is in use by another process`, error);
  }
  if (/Corruption|checksum|corrupt|No such file|magic|truncated/i.test(text)) {
    return storageError('corrupt', `state ${directory} is corrupt: ${text}`, error);
  }
  if (error instanceof Error && error.name === 'ConclaveError') return error;
  return storageError('disk', `state ${directory} cannot be opened: ${text}`, error);
}
