/**
 * A read-only, point-in-time view of a member's log directory, safe to take while the member is
 * running.
 *
 * A running member appends groups one after another, with at most one in flight. The view searches the
 * active segment backward, copies the last chunk that has data, and has zeros after it. The bytes before
 * that chunk are durable, or belong to the one group that reaches into it. So the view is a prefix of the
 * log with at most one torn group, as after a crash. The durability mark, which trails the log, is read
 * first. The segments are held open, which keeps them readable if the member deletes them.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { ConclaveError, type DiskDone, EMPTY_BYTES, type LogDisk, assert } from '@conclave/base';
import { segmentSequence } from '@conclave/log';
import { listLogFiles } from '../log/log-paths.js';
import { diskError } from '../storage-error.js';

const CHUNK_BYTES = 1024 * 1024;
const HEAD_BYTES = 4096;
/** Files other than segments have a few KiB. */
const SMALL_FILE_BYTES_MAX = 1024 * 1024;
const ZEROS = new Uint8Array(CHUNK_BYTES);

/** A file is read from `fd` up to `copyAt`. It continues with `copy`, and then with zeros. */
interface FrozenFile {
  readonly fd: number;
  readonly size: number;
  copyAt: number;
  copy: Uint8Array;
}

export class FrozenLogDisk implements LogDisk {
  readonly #files = new Map<string, FrozenFile>();

  /** Copies or opens all files. Throws the errors of node:fs. */
  constructor(directory: string) {
    try {
      const isSegment = (name: string): boolean => segmentSequence(name) !== null;
      for (const name of listLogFiles(fs, directory).keys())
        if (!isSegment(name)) this.#copySmall(directory, name);
      const files = listLogFiles(fs, directory);
      const segments = [...files.keys()].filter(isSegment).reverse();
      for (const name of segments) this.#open(directory, name, files.get(name));
      for (const name of segments) if (this.#freeze(name)) break;
    } catch (error) {
      this.closeSync();
      throw error;
    }
  }

  list(): readonly string[] {
    return [...this.#files.keys()].sort();
  }

  size(name: string): number {
    return this.#listed(name).size;
  }

  readSync(name: string, offset: number, length: number, into?: Uint8Array): Uint8Array {
    const { fd, size, copyAt, copy } = this.#listed(name);
    const wanted = Math.max(0, Math.min(length, size - offset));
    const bytes = into && into.length >= wanted ? into.subarray(0, wanted) : new Uint8Array(wanted);
    const stored = Math.max(0, Math.min(wanted, copyAt - offset));
    try {
      const read = readAt(fd, offset, stored, bytes);
      if (read.length < stored) return read;
    } catch (error) {
      throw diskError(error, `read ${name}`);
    }
    const from = Math.max(0, offset - copyAt);
    bytes.fill(0, stored).set(copy.subarray(from, from + wanted - stored), stored);
    return bytes;
  }

  closeSync(): void {
    for (const { fd } of this.#files.values()) fs.closeSync(fd);
    this.#files.clear();
  }

  readonly createSync = throwReadOnly;
  readonly writeSync = throwReadOnly;
  readonly syncSync = throwReadOnly;
  readonly removeSync = throwReadOnly;
  readonly create: LogDisk['create'] = (_name, _bytes, done) => done(READ_ONLY);
  readonly write: LogDisk['write'] = (_name, _offset, _chunks, done) => done(READ_ONLY);
  readonly read: LogDisk['read'] = (_name, _offset, _length, done) => done(READ_ONLY, EMPTY_BYTES);
  readonly readUncached = this.read;
  readonly remove: LogDisk['remove'] = (_name, done) => done(READ_ONLY);

  close(done: DiskDone): void {
    this.closeSync();
    done(null);
  }

  #listed(name: string): FrozenFile {
    const file = this.#files.get(name);
    assert(file !== undefined, 'the file was listed');
    return file;
  }

  /** Ignores a file that the member has deleted since it was listed. */
  #open(directory: string, name: string, fileName = name): FrozenFile | null {
    const fd = openSync(path.join(directory, fileName));
    if (fd === null) return null;
    const { size } = fs.fstatSync(fd);
    const file = { fd, size, copyAt: size, copy: EMPTY_BYTES };
    this.#files.set(name, file);
    return file;
  }

  #copySmall(directory: string, name: string): void {
    const file = this.#open(directory, name);
    if (file === null || file.size > SMALL_FILE_BYTES_MAX) return;
    file.copy = readAt(file.fd, 0, file.size);
    file.copyAt = 0;
  }

  /** Copies the last chunk that has data. Returns false if the segment is only preallocated. */
  #freeze(name: string): boolean {
    const file = this.#files.get(name);
    if (file === undefined) return false;
    const buffer = new Uint8Array(CHUNK_BYTES);
    while (file.copyAt > 0 && isZero(file.copy)) {
      const end = file.copyAt;
      file.copyAt = Math.floor((end - 1) / CHUNK_BYTES) * CHUNK_BYTES;
      file.copy = readAt(file.fd, file.copyAt, end - file.copyAt, buffer);
    }
    return !isZero(this.readSync(name, 0, HEAD_BYTES));
  }
}

const READ_ONLY = { code: 'EROFS', message: 'the log is open for reading only' };

function throwReadOnly(): never {
  throw new ConclaveError(READ_ONLY.code, READ_ONLY.message);
}

/** Returns null if the file does not exist. */
function openSync(file: string): number | null {
  try {
    return fs.openSync(file, fs.constants.O_RDONLY | (fs.constants.O_NOFOLLOW ?? 0));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  }
}

function readAt(
  fd: number,
  offset: number,
  length: number,
  bytes: Uint8Array = new Uint8Array(length),
): Uint8Array {
  let at = 0;
  while (at < length) {
    const read = fs.readSync(fd, bytes, at, length - at, offset + at);
    if (read === 0) break;
    at += read;
  }
  return bytes.subarray(0, at);
}

function isZero(bytes: Uint8Array): boolean {
  return Buffer.compare(bytes, ZEROS.subarray(0, bytes.length)) === 0;
}
