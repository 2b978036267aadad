/** Writes one backup to a durable file and verifies it by reading it back. */
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import type { BackupReader, Backups } from '@conclave/snapshot';
import { rejectMissingVolume } from '@conclave/storage/files';

/** The size of one write or read. A backup's chunks are much smaller. */
const IO_BYTES = 1024 * 1024;

export function openBackup(backups: Backups): Promise<BackupReader> {
  return new Promise((resolve, reject) => {
    backups.open(null, (error, reader) => {
      if (reader === null) reject(new Error(error?.text ?? 'cannot open the state for a backup'));
      else resolve(reader);
    });
  });
}

/** Writes all chunks and then the SHA-256, and syncs the file. */
export async function writeBackup(
  tempPath: string,
  reader: BackupReader,
  onProgress: (bytes: number) => void,
): Promise<void> {
  const handle = await fs.promises.open(tempPath, 'w', 0o600);
  try {
    const buffer = Buffer.allocUnsafeSlow(IO_BYTES);
    let used = 0;
    for (;;) {
      const bytes = await next(reader);
      if (bytes === null || used + bytes.length > IO_BYTES) {
        await handle.writeFile(buffer.subarray(0, used));
        used = 0;
        onProgress(reader.offset);
      }
      if (bytes === null) break;
      buffer.set(bytes, used);
      used += bytes.length;
    }
    await handle.writeFile(reader.sha256);
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/** Throws if the file differs from what was written. */
export async function readBack(tempPath: string, { bytes, sha256 }: BackupReader): Promise<void> {
  const { size } = await fs.promises.stat(tempPath);
  const sha = createHash('sha256');
  const stream = fs.createReadStream(tempPath, { end: bytes - 1, highWaterMark: IO_BYTES });
  for await (const chunk of stream) sha.update(chunk as Buffer);
  if (size !== bytes + sha256.length || !sha.digest().equals(sha256)) {
    throw new Error(
      `${tempPath} differs from the data that was written to it; check the disk for errors`,
    );
  }
}

function next(reader: BackupReader): Promise<Uint8Array | null> {
  return new Promise((resolve, reject) => {
    reader.read((failure, bytes) => {
      if (failure === null) resolve(bytes);
      else reject(new Error(failure));
    });
  });
}

/** Calls `rejectMissingVolume`, which blocks, only after the directory's file system has responded. */
export async function requireVolume(directory: string): Promise<void> {
  const names = await fs.promises.readdir(directory).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error;
    return [];
  });
  if (names.length === 0) rejectMissingVolume(directory, 'backup');
}

/**
 * Creates only the last path component, because Node's `recursive` option can hang if a parent does
 * not allow subdirectories.
 */
export async function makeDirectory(directory: string): Promise<void> {
  try {
    await fs.promises.mkdir(directory, { mode: 0o700 });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
  }
}

export async function syncDirectory(directory: string): Promise<void> {
  const handle = await fs.promises.open(directory, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}
