/**
 * Storage errors. Callbacks receive a `DiskFailure`, and other calls throw a
 * `ConclaveError<StorageCode>`.
 */
import { ConclaveError, type DiskFailure } from '@conclave/base';
import { explainDeletion, withDirectoryNames } from './files/pinned-directory.js';

export type StorageCode =
  /** Another process has locked the directory. */
  | 'locked'
  /** A directory was renamed, unmounted or replaced while it was in use. This is no evidence of damage. */
  | 'replaced'
  | 'read-only'
  | 'symlink'
  /** The system is configured to mount a volume at or above a directory without data, but has not done so. */
  | 'unmounted'
  | 'no-directory'
  /** A checksum mismatch, or files that are inconsistent with each other. */
  | 'corrupt'
  | 'unknown-format'
  | 'missing'
  /** The whole log is absent, as it is if its volume is not mounted. This is no evidence of damage. */
  | 'no-wal'
  /** A restore was interrupted. */
  | 'unfinished'
  /** Data that belongs to another program or member. */
  | 'foreign'
  /** A shared library that RocksDB needs is not installed. */
  | 'missing-library'
  | 'disk';

export function storageError(
  code: StorageCode,
  message: string,
  cause?: unknown,
): ConclaveError<StorageCode> {
  return new ConclaveError<StorageCode>(code, withDirectoryNames(message), {}, cause);
}

/** Converts an error from node:fs or RocksDB to a `DiskFailure`. */
export function diskFailure(error: unknown, doing: string): DiskFailure {
  const code = (error as { readonly code?: unknown } | null)?.code;
  const text = error instanceof Error ? error.message : String(error);
  const message = withDirectoryNames(
    `${doing}: ${code === 'ENOENT' ? explainDeletion(text) : text}`,
  );
  return { code: typeof code === 'string' ? code : 'EIO', message };
}

/** Like `diskFailure`, but returns an error to throw. */
export function diskError(error: unknown, doing: string): ConclaveError {
  if (error instanceof ConclaveError) return error;
  const failure = diskFailure(error, doing);
  return new ConclaveError(failure.code, failure.message, {}, error);
}

/** Passes the result of `work` to `done` outside the promise chain, which would swallow errors. */
export function settle<T>(
  work: Promise<T>,
  doing: string,
  done: (failure: DiskFailure | null, value: T | null) => void,
): void {
  work.then(
    (value) => process.nextTick(done, null, value),
    (error: unknown) => process.nextTick(done, diskFailure(error, doing), null),
  );
}
