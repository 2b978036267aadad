import type { DiskDone } from './log-disk.js';

/**
 * A file that only grows, and the one before it. Nothing is flushed: after a crash the end may be
 * missing, or hold anything. For what is good to have and no loss.
 */
export interface RollingFile {
  /** What both hold; empty: there is none. Throws an Error that names the file. */
  readSync(): { readonly older: Uint8Array; readonly newer: Uint8Array };
  /** One at a time; `bytes` stay unchanged until `done`. */
  append(bytes: Uint8Array, done: DiskDone): void;
  /** Replaces the older file with the newer one; the next `append` starts a new file. Not during `append`. */
  roll(done: DiskDone): void;
}
