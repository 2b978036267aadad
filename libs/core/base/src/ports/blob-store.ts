import type { DiskDone } from './log-disk.js';

/**
 * Small files in the data directory that are replaced atomically. A replacement writes a temporary
 * file, syncs it, renames it and syncs the directory.
 */
export interface BlobStore {
  readSync(name: string): Uint8Array | null;
  replaceSync(name: string, bytes: Uint8Array): void;
  replace(name: string, bytes: Uint8Array, done: DiskDone): void;
  /** Returns the names of the directory's direct entries. */
  listSync(): readonly string[];
  /** Removes a file or a whole directory. */
  remove(name: string, done: DiskDone): void;
}
