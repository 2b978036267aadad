import type { DiskDone } from './log-disk.js';

/**
 * An append-only file and its predecessor, for data that may be lost. Nothing is synced, so after a
 * crash the end may be missing or corrupt.
 */
export interface RollingFile {
  /** Returns the contents of both files, empty if missing. An error includes the file name. */
  readSync(): { readonly older: Uint8Array; readonly newer: Uint8Array };
  /** Appends must not overlap, and `bytes` must not change until `done`. */
  append(bytes: Uint8Array, done: DiskDone): void;
  /** Replaces the older file with the newer one. Must not overlap with `append`. */
  roll(done: DiskDone): void;
}
