/**
 * Types and loader for `rocksdb-native` (RocksDB 10.5), which ships no types. It is loaded on first
 * use, so that a missing shared library produces a clear error.
 */
import { storageError } from '../storage-error.js';

export interface RocksOptions {
  readonly readOnly?: boolean;
  /** The default is true. Creating a database deletes all tables in its directory. */
  readonly createIfMissing?: boolean;
  readonly maxBackgroundJobs?: number;
  readonly avoidFlushDuringShutdown?: boolean;
  /** The block size of table files, in bytes. */
  readonly tableBlockSize?: number;
  readonly writeBufferSize?: number;
  readonly maxWriteBufferNumber?: number;
  readonly blockCache?: boolean;
  readonly tableCacheIndexAndFilterBlocks?: boolean;
  readonly enableBlobFiles?: boolean;
  readonly minBlobSize?: number;
  readonly blobFileSize?: number;
  readonly enableBlobGarbageCollection?: boolean;
}

export interface RocksRange {
  readonly gte?: Uint8Array;
  readonly lt?: Uint8Array;
}

/** Includes the internals that `multiGet` uses. */
interface RocksReadBatch {
  _db: { readonly _columnFamily: { readonly _handle: unknown } };
  _operations: readonly { type: number; key: Uint8Array; columnFamily: unknown }[];
  _onread(errors: readonly (Error | undefined)[], values: (ArrayBuffer | null)[]): void;
  _resize(): void;
  _onfinished(error: null): void;
  tryFlush(): void;
}

export interface RocksWriteBatch {
  tryPut(key: Uint8Array, value: Uint8Array): void;
  tryDelete(key: Uint8Array): void;
  tryDeleteRange(start: Uint8Array, end: Uint8Array): void;
  flush(): Promise<void>;
  destroy(): void;
}

export interface RocksFound {
  readonly key: Buffer;
  readonly value: Buffer;
}

/** A stream. Rows flow once `data` has a listener. `close` is always last, even after an error. */
export interface RocksIterator extends AsyncIterable<RocksFound> {
  readonly _readableState: { highWaterMark: number };
  _read(done: (error: null) => void): void;
  on(event: 'data', listener: (row: RocksFound) => void): void;
  on(event: 'error', listener: (error: Error) => void): void;
  on(event: 'close', listener: () => void): void;
  pause(): void;
  resume(): void;
  destroy(): void;
}

export interface RocksSession {
  read(options?: { readonly capacity?: number; readonly autoDestroy?: boolean }): RocksReadBatch;
  /** Iterates over up to `limit` rows, or all rows, fetching `capacity` at a time. */
  iterator(
    range: RocksRange,
    options: { readonly limit?: number; readonly capacity: number; readonly values?: boolean },
  ): RocksIterator;
  /** Returns a point-in-time view. A snapshot returns another view of the same point. */
  snapshot(): RocksSession;
  close(): Promise<void>;
}

export interface RocksDatabase extends RocksSession {
  ready(): Promise<void>;
  write(options?: { readonly capacity?: number; readonly autoDestroy?: boolean }): RocksWriteBatch;
  flush(): Promise<void>;
  /**
   * Compacts the tables in the background and drops deleted rows. The lowest level is rewritten
   * only with `FORCE_LOWEST`.
   */
  compactRange(options: {
    readonly bottommostLevelCompaction?: number;
    readonly blobGarbageCollectionPolicy?: number;
    /** The oldest fraction of the blob files, whose live values are moved to new files. */
    readonly blobGarbageCollectionAgeCutoff?: number;
  }): Promise<void>;
  /** Queries RocksDB synchronously, despite returning a promise. */
  getProperty(name: string): Promise<string | undefined>;
}

export const FORCE_LOWEST = { bottommostLevelCompaction: 2 };
export const FORCE_BLOB_COLLECTION = { blobGarbageCollectionPolicy: 1 };

/** The value of `binding.GET`, which the package does not export. */
const GET = 1;

/**
 * Returns the rows in the order of `keys`. It bypasses the binding's public `get`, which creates a
 * promise and a Buffer for each row.
 */
export function multiGet(
  session: RocksSession,
  keys: readonly Uint8Array[],
): Promise<(ArrayBuffer | null)[]> {
  return new Promise((resolve, reject) => {
    // The binding reuses batches with a capacity of up to 16, whatever capacity is requested.
    const batch = session.read({ capacity: Math.max(8, keys.length), autoDestroy: true });
    const columnFamily = batch._db._columnFamily._handle;
    batch._operations = keys.map((key) => ({ type: GET, key, columnFamily }));
    batch._resize();
    const onRead: typeof batch._onread = (errors, values) => {
      batch._onfinished(null);
      const error = errors.find((found) => found !== undefined);
      if (error === undefined) resolve(values);
      else reject(error);
    };
    batch._onread = onRead;
    batch.tryFlush();
  });
}

/** The size that the stream library assumes for an object. */
const STREAM_ROW_BYTES = 1024;

/** Makes the iterator fetch more rows while fewer than `rows` are buffered. The default is 16. */
export function setReadAhead(iterator: RocksIterator, rows: number): void {
  iterator._readableState.highWaterMark = rows * STREAM_ROW_BYTES;
}

/**
 * Opens an iterator that reads nothing, so that RocksDB retains the current tables and blob files. Resolves
 * to a function that closes it, which deletes those that have become obsolete. Neither rejects.
 */
export function pinFiles(session: RocksSession): Promise<() => Promise<void>> {
  const iterator = session.iterator({ gte: Uint8Array.of(0xff) }, { capacity: 1 });
  const closed = new Promise<void>((resolve) => iterator.on('close', resolve));
  const unpin = (): Promise<void> => {
    iterator.destroy();
    return closed;
  };
  return new Promise((resolve) => {
    iterator.on('error', () => resolve(unpin));
    // An iterator closes itself after its last row.
    iterator._read = (done) => {
      done(null);
      resolve(unpin);
    };
    iterator.resume();
  });
}

type RocksConstructor = new (directory: string, options?: RocksOptions) => RocksDatabase;

/** Opens a database. Rejects with RocksDB's error, or with `missing-library`. */
export async function openRocks(directory: string, options: RocksOptions): Promise<RocksDatabase> {
  const Constructor = loadRocks(() => require('rocksdb-native') as RocksConstructor);
  const database = new Constructor(directory, options);
  await database.ready();
  return database;
}

/** The addon loader reports the dynamic linker's message as the cause of its own error. */
function fullMessage(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause === undefined
    ? error.message
    : `${error.message}: ${fullMessage(error.cause)}`;
}

const USE_SUPPORTED_SYSTEM =
  'use the Conclave container image, Debian 12 or later, Ubuntu 22.04 or later, or RHEL 10';

/** Returns the cause and the fix for a known loader error, or null. */
function explainLoadError(text: string): string | null {
  // Checked first: on musl, installing a missing library does not help.
  if (/-musl\b|Error relocating|Error loading shared library/.test(text)) {
    return `its binary requires glibc, but this system uses musl, as Alpine does; ${USE_SUPPORTED_SYSTEM}`;
  }
  const version = /version .((?:GLIBCXX|GLIBC|CXXABI)_[\d.]+). not found/.exec(text)?.[1];
  if (version !== undefined) {
    return (
      'its binary requires glibc 2.34 and the libstdc++ of GCC 12 (GLIBCXX_3.4.30), but this system ' +
      `does not provide ${version}; ${USE_SUPPORTED_SYSTEM}. On RHEL 9, use the Linux archive or package`
    );
  }
  if (/libatomic\.so[.\d]*: cannot open shared object/.test(text)) {
    return (
      'the system library libatomic is not installed; run "apt-get install -y libatomic1" ' +
      '(Debian, Ubuntu) or "dnf install -y libatomic" (Fedora, RHEL)'
    );
  }
  if (/Cannot find (addon|module .*prebuilds)/.test(text)) {
    return (
      `the rocksdb-native package has no prebuilt binary for ${process.platform}-${process.arch}; ` +
      'use x64 or arm64 Linux, or reinstall Conclave if node_modules was copied from another platform'
    );
  }
  return null;
}

/** Calls `load`. If it fails, throws `missing-library` with the cause and the fix. */
export function loadRocks<T>(load: () => T): T {
  try {
    return load();
  } catch (error) {
    const text = fullMessage(error);
    const reason = explainLoadError(text) ?? text;
    throw storageError('missing-library', `cannot load RocksDB: ${reason}`, error);
  }
}

/** Reports whether RocksDB's message means that another process has the database open. */
export function isLockError(text: string): boolean {
  return /lock/i.test(text) && /temporarily unavailable|No locks available/.test(text);
}
