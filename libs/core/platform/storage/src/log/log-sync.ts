/**
 * Syncs the Raft log to disk. On Linux, log files are opened with O_DSYNC, so a single thread-pool
 * call both writes and syncs. Elsewhere, an explicit sync follows each write.
 */
import * as fs from 'node:fs';
import { type FileSystem, writeAll, writeAllSync } from '../files/file-system.js';

/** The flag with which every file passed to this module must have been opened. */
export const DSYNC = process.platform === 'linux' ? fs.constants.O_DSYNC : 0;

export function writeDurably(
  system: FileSystem,
  fd: number,
  chunks: readonly Uint8Array[],
  offset: number,
  done: (error: unknown) => void,
): void {
  writeAll(system, fd, chunks, offset, (error) => {
    if (error !== null || DSYNC !== 0) done(error);
    else system.fdatasync(fd, done);
  });
}

export function writeDurablySync(
  system: FileSystem,
  fd: number,
  chunks: readonly Uint8Array[],
  offset: number,
): void {
  for (const chunk of chunks) {
    writeAllSync(system, fd, chunk, offset);
    offset += chunk.length;
  }
  if (DSYNC === 0) system.fsyncSync(fd);
}
