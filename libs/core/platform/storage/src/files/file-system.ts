/**
 * The node:fs functions used for the log and the small files. They are injected so that tests can
 * make them fail. Production uses `NODE_FS`.
 */
import * as fs from 'node:fs';
import { promisify } from 'node:util';

export type FileSystem = Pick<
  typeof fs,
  | 'close'
  | 'closeSync'
  | 'fdatasync'
  | 'fsync'
  | 'fsyncSync'
  | 'fstatSync'
  | 'open'
  | 'openSync'
  | 'read'
  | 'readSync'
  | 'readdir'
  | 'readdirSync'
  | 'rename'
  | 'renameSync'
  | 'rm'
  | 'unlink'
  | 'unlinkSync'
  | 'write'
  | 'writeSync'
  | 'writev'
>;

export const NODE_FS: FileSystem = fs;

/** Makes the directory's entries durable. Windows neither supports nor needs this. */
export function syncDirectorySync(system: FileSystem, directory: string): void {
  if (process.platform === 'win32') return;
  const fd = system.openSync(directory, 'r');
  try {
    system.fsyncSync(fd);
  } finally {
    system.closeSync(fd);
  }
}

export function syncDirectory(
  system: FileSystem,
  directory: string,
  done: (error: unknown) => void,
): void {
  if (process.platform === 'win32') {
    setImmediate(done, null);
    return;
  }
  system.open(directory, 'r', (openError, fd) => {
    if (openError !== null) done(openError);
    else syncAndClose(system, fd, done);
  });
}

export const syncDirectoryLater = (directory: string): Promise<void> =>
  promisify(syncDirectory)(NODE_FS, directory);

export function syncAndClose(system: FileSystem, fd: number, done: (error: unknown) => void): void {
  system.fsync(fd, (syncError) => {
    system.close(fd, (closeError) => done(syncError ?? closeError ?? null));
  });
}

/** Writes all of `bytes` at `offset`. A write that makes no progress is an error. */
export function writeAllSync(
  system: FileSystem,
  fd: number,
  bytes: Uint8Array,
  offset: number,
): void {
  for (let at = 0; at < bytes.length;) {
    const written = system.writeSync(fd, bytes, at, bytes.length - at, offset + at);
    if (written === 0) throw Object.assign(new Error('write made no progress'), { code: 'EIO' });
    at += written;
  }
}

/**
 * The asynchronous `writeAllSync`. Continuing after a short write surfaces the underlying error.
 */
export function writeAll(
  system: FileSystem,
  fd: number,
  chunks: readonly Uint8Array[],
  offset: number,
  done: (error: unknown) => void,
): void {
  let total = 0;
  for (const chunk of chunks) total += chunk.length;
  const after = (error: unknown, written: number): void => {
    if (error !== null) done(error);
    else if (written === total) done(null);
    else if (written === 0) {
      done(Object.assign(new Error('write made no progress'), { code: 'EIO' }));
    } else writeAll(system, fd, skipBytes(chunks, written), offset + written, done);
  };
  const [only] = chunks;
  if (chunks.length === 1 && only !== undefined) {
    system.write(fd, only, 0, only.length, offset, after);
  } else system.writev(fd, chunks as Uint8Array[], offset, after);
}

/** Returns the chunks without their first `bytes` bytes. */
function skipBytes(chunks: readonly Uint8Array[], bytes: number): Uint8Array[] {
  const rest: Uint8Array[] = [];
  for (const chunk of chunks) {
    if (bytes >= chunk.length) bytes -= chunk.length;
    else {
      rest.push(chunk.subarray(bytes));
      bytes = 0;
    }
  }
  return rest;
}

/** Whether the file is missing or has other contents. Any other error shows nothing about it. */
export function differs(file: string, bytes: Uint8Array): Promise<boolean> {
  return fs.promises.readFile(file).then(
    (found) => !found.equals(bytes),
    (error: NodeJS.ErrnoException) => error.code === 'ENOENT',
  );
}
