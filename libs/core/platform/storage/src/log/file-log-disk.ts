/**
 * Implements `LogDisk` on files. Every write is durable when it completes (log-sync.ts).
 *
 * Segments are preallocated with zeros, so an append changes no file metadata. Preallocation syncs
 * in small steps, so that it never delays an append with a large flush. If the segment is needed before
 * that has finished, or if the disk is so slow that the zeros cost more than they save, the rest
 * becomes a hole, which also reads as zeros.
 *
 * The first asynchronous failure is permanent, and every later call returns it. The owner must then
 * stop the process. Files are never written through a symbolic link.
 */
import * as fs from 'node:fs';
import { performance } from 'node:perf_hooks';
import { type DiskDone, type DiskFailure, EMPTY_BYTES, type LogDisk, assert } from '@conclave/base';
import { diskError, diskFailure, settle } from '../storage-error.js';
import {
  type FileSystem,
  NODE_FS,
  syncDirectory,
  syncDirectorySync,
  writeAll,
  writeAllSync,
} from '../files/file-system.js';
import { type CopyDetector, NO_COPY_DETECTOR } from '../files/copy-detector.js';
import { DSYNC, writeDurably, writeDurablySync } from './log-sync.js';
import { LogPaths } from './log-paths.js';
import { LostFiles } from './lost-files.js';
import { UncachedReader } from '../files/uncached-reader.js';

/**
 * Linux caches a file in folios of the size of its writes, and ext4 visits every block of a folio for each
 * later append to it. Larger steps would therefore add to the CPU time of every append.
 */
const FILL_STEP = 256 * 1024;
/** Preallocation stops if it falls this far behind a pace of 8 MiB/s. One step counts for at most a third. */
const FILL_LAG_MS_MAX = 150;
const FILL_STEP_MS = 31;
const FILE_MODE = 0o600;

const OPEN_FLAGS = fs.constants.O_RDWR | (fs.constants.O_NOFOLLOW ?? 0) | DSYNC;
const CREATE_FLAGS = OPEN_FLAGS | fs.constants.O_CREAT | fs.constants.O_EXCL;

export class FileLogDisk implements LogDisk {
  readonly paths: LogPaths;
  readonly #system: FileSystem;
  readonly #copies: CopyDetector;
  readonly #lost: LostFiles;
  readonly #checkOwner: () => Promise<void>;
  readonly #uncached = new UncachedReader();
  readonly #fds = new Map<string, number>();
  /** Files with a write in flight. */
  readonly #writing = new Set<string>();
  /** Files that are being filled with zeros, unless they were expedited. */
  readonly #filling = new Set<string>();
  /** It carries over to the next file, so that one step confirms that the disk is still slow. */
  #fillLagMs = 0;
  #zeros: Uint8Array = new Uint8Array(0);
  #failure: DiskFailure | null = null;
  #inFlight = 0;
  #closing: DiskDone | null = null;
  #closed = false;

  /**
   * The directory must exist. Tests pass `system` to inject faults. `checkOwner` rejects if the data
   * directory was replaced. The files in a `--wal-dir` may then belong to the new one, so none is created
   * or deleted.
   */
  constructor(
    directory: string,
    system: FileSystem = NODE_FS,
    copies = NO_COPY_DETECTOR,
    checkOwner = (): Promise<void> => Promise.resolve(),
  ) {
    this.#checkOwner = checkOwner;
    this.#copies = copies;
    this.paths = new LogPaths(system, directory);
    this.#lost = new LostFiles(this.paths);
    this.#system = system;
  }

  list(): readonly string[] {
    return this.#sync('list the WAL directory', () => this.paths.list());
  }

  size(name: string): number {
    return this.#sync(`stat ${name}`, () => this.#system.fstatSync(this.#fd(name)).size);
  }

  readSync(name: string, offset: number, length: number, into?: Uint8Array): Uint8Array {
    return this.#sync(`read ${name}`, () => {
      const fits = into !== undefined && into.length >= length;
      const bytes = fits ? into.subarray(0, length) : new Uint8Array(length);
      let at = 0;
      while (at < length) {
        const read = this.#system.readSync(this.#fd(name), bytes, at, length - at, offset + at);
        if (read === 0) break;
        at += read;
      }
      return bytes.subarray(0, at);
    });
  }

  areZero(bytes: Uint8Array): boolean {
    if (this.#zeros.length < bytes.length) this.#zeros = new Uint8Array(bytes.length);
    return Buffer.compare(bytes, this.#zeros.subarray(0, bytes.length)) === 0;
  }

  createSync(name: string, bytes: number): void {
    this.#sync(`create ${name}`, () => {
      const target = this.paths.of(name);
      // Write without O_DSYNC and sync once, because no appends are in progress yet.
      const fd = this.#system.openSync(target, CREATE_FLAGS & ~DSYNC, FILE_MODE);
      try {
        const zeros = new Uint8Array(Math.min(bytes, FILL_STEP));
        for (let at = 0; at < bytes; at += zeros.length) {
          const length = Math.min(zeros.length, bytes - at);
          writeAllSync(this.#system, fd, zeros.subarray(0, length), at);
        }
        this.#system.fsyncSync(fd);
      } finally {
        this.#system.closeSync(fd);
      }
      syncDirectorySync(this.#system, this.paths.pinned.path);
    });
  }

  writeSync(name: string, offset: number, chunks: readonly Uint8Array[]): void {
    this.#sync(`write ${name}`, () =>
      writeDurablySync(this.#system, this.#fd(name), chunks, offset),
    );
  }

  syncSync(name: string): void {
    this.#sync(`sync ${name}`, () => this.#system.fsyncSync(this.#fd(name)));
  }

  removeSync(name: string): void {
    this.#sync(`remove ${name}`, () => {
      this.#forgetSync(name);
      this.#system.unlinkSync(this.paths.of(name));
      syncDirectorySync(this.#system, this.paths.pinned.path);
    });
  }

  create(name: string, bytes: number, done: DiskDone): void {
    const end = this.#begin(`create ${name}`, done);
    if (end === null) return;
    this.#filling.add(name);
    const fill = (error: unknown): void => {
      if (error !== null) return end(error);
      this.#fill(name, 0, bytes, (fillError) => {
        this.#filling.delete(name);
        if (fillError !== null) return end(fillError);
        this.#lost.watch(name, this.#fd(name), bytes);
        this.#system.fsync(this.#fd(name), (syncError) => {
          if (syncError !== null) end(syncError);
          else
            this.paths.use(
              (synced) => syncDirectory(this.#system, this.paths.pinned.path, synced),
              end,
            );
        });
      });
    };
    this.#checked(() => this.paths.use((opened) => this.#openNew(name, true, opened), fill), end);
  }

  /** The directory may have been deleted since the last check, as by an `rm -r` during a repair. */
  #openNew(name: string, mayRepeat: boolean, done: (error: unknown) => void): void {
    this.#system.open(this.paths.of(name), CREATE_FLAGS, FILE_MODE, (error, fd) => {
      if (error === null) this.#fds.set(name, fd);
      if (error?.code !== 'ENOENT' || !mayRepeat) return done(error);
      this.#findLost().then(
        () => process.nextTick(() => this.#openNew(name, false, done)),
        (failure: unknown) => process.nextTick(done, failure),
      );
    });
  }

  expedite(name: string): void {
    this.#filling.delete(name);
  }

  write(name: string, offset: number, chunks: readonly Uint8Array[], done: DiskDone): void {
    assert(!this.#writing.has(name), 'one write per file in flight');
    const end = this.#begin(`write ${name}`, done);
    if (end === null) return;
    let fd: number;
    try {
      fd = this.#fd(name);
    } catch (error) {
      setImmediate(end, error);
      return;
    }
    this.#writing.add(name);
    let bytes = 0;
    for (const { length } of chunks) bytes += length;
    this.#copies.wroteLog(bytes);
    writeDurably(this.#system, fd, chunks, offset, (error) => {
      this.#writing.delete(name);
      this.#lost.wrote(name, offset + bytes);
      end(error);
    });
  }

  read(
    name: string,
    offset: number,
    length: number,
    done: (failure: DiskFailure | null, bytes: Uint8Array) => void,
  ): void {
    const bytes = new Uint8Array(length);
    let at = 0;
    const end = this.#begin(`read ${name}`, (failure) => {
      done(failure, failure === null ? bytes.subarray(0, at) : new Uint8Array(0));
    });
    if (end === null) return;
    const more = (): void => {
      this.#system.read(this.#fd(name), bytes, at, length - at, offset + at, (error, read) => {
        at += read;
        if (error !== null || read === 0 || at === length) end(error);
        else more();
      });
    };
    try {
      more();
    } catch (error) {
      setImmediate(end, error);
    }
  }

  readUncached(...[name, offset, length, done]: Parameters<LogDisk['read']>): void {
    const read = (): Promise<Uint8Array> =>
      this.#uncached.read(this.paths.of(name), offset, length);
    // The detector would take this read for the progress of a copy.
    this.#copies.whenIdle(() => this.#inspect(`read ${name}`, read, EMPTY_BYTES, done));
  }

  findLost(done: (failure: DiskFailure | null, names: readonly string[]) => void): void {
    this.#inspect('check the WAL files', () => this.#findLost(), [], done);
  }

  #findLost(): Promise<string[]> {
    return this.#checkOwner().then(() => this.#lost.find());
  }

  /** Calls `change`, which creates or deletes a file, unless the data directory was replaced. */
  #checked(change: () => void, failed: (error: unknown) => void): void {
    this.#checkOwner().then(
      () => process.nextTick(change),
      (error: unknown) => process.nextTick(failed, error),
    );
  }

  /** Runs `work` while no path changes. Its failure is not permanent. */
  #inspect<T>(
    doing: string,
    work: () => Promise<T>,
    none: T,
    done: (failure: DiskFailure | null, result: T) => void,
  ): void {
    const step = (ended: (error: unknown) => void): void =>
      settle(work(), doing, (failure, result) => {
        ended(null);
        done(failure, result ?? none);
      });
    this.paths.use(step, () => {});
  }

  remove(name: string, done: DiskDone): void {
    this.#lost.forget(name);
    const end = this.#begin(`remove ${name}`, done);
    if (end === null) return;
    const remove = (removed: (error: unknown) => void): void => this.#remove(name, removed);
    this.#checked(() => this.#copies.whenIdle(() => this.paths.use(remove, end)), end);
  }

  copyNumber(): number {
    return this.#copies.copyNumber(this.paths.directory);
  }

  #remove(name: string, end: (error: unknown) => void): void {
    const unlinked = (error: unknown): void => {
      if (error !== null && (error as NodeJS.ErrnoException).code !== 'ENOENT') return end(error);
      const fd = this.#fds.get(name);
      this.#fds.delete(name);
      const sync = (): void => syncDirectory(this.#system, this.paths.pinned.path, end);
      if (fd === undefined) sync();
      else this.#system.close(fd, (closeError) => (closeError ? end(closeError) : sync()));
    };
    if (!this.#copies.hasJustCopied) return this.#system.unlink(this.paths.of(name), unlinked);
    // The next copy could list the file while the call waits for a thread. Closing it is the slow part.
    try {
      this.#system.unlinkSync(this.paths.of(name));
    } catch (error) {
      return void setImmediate(unlinked, error);
    }
    unlinked(null);
  }

  get isClosed(): boolean {
    return this.#closed;
  }

  /** Waits for operations in flight. */
  close(done: DiskDone): void {
    assert(this.#closing === null, 'disk is closed once');
    this.#closing = done;
    setImmediate(() => this.#finishClose());
  }

  #finishClose(): void {
    const done = this.#closing;
    if (done === null || this.#inFlight > 0 || this.#closed) return;
    this.#closed = true;
    if (this.#failure !== null || !this.#lost.hasLost) return this.#closeFiles(this.#failure, done);
    const restored = this.#checkOwner().then(() => this.#lost.restore());
    settle(restored, 'restore the deleted WAL files', (failure) => this.#closeFiles(failure, done));
  }

  #closeFiles(failure: DiskFailure | null, done: DiskDone): void {
    for (const fd of this.#fds.values()) {
      try {
        this.#system.closeSync(fd);
      } catch (error) {
        failure ??= diskFailure(error, 'close');
      }
    }
    this.#fds.clear();
    this.paths.release();
    done(failure);
  }

  #fill(name: string, at: number, bytes: number, done: (error: unknown) => void): void {
    if (at >= bytes) {
      done(null);
      return;
    }
    if (!this.#filling.has(name) || (at > 0 && this.#fillLagMs >= FILL_LAG_MS_MAX)) at = bytes - 1;
    if (this.#zeros.length < FILL_STEP) this.#zeros = new Uint8Array(FILL_STEP);
    const step = this.#zeros.subarray(0, Math.min(FILL_STEP, bytes - at));
    // Only idle time counts, so that a busy event loop is not mistaken for a slow disk.
    const idleMs = performance.eventLoopUtilization().idle;
    writeAll(this.#system, this.#fd(name), [step], at, (error) => {
      if (error !== null) return done(error);
      const lateMs = performance.eventLoopUtilization().idle - idleMs - FILL_STEP_MS;
      const lagMs = Math.max(0, this.#fillLagMs + Math.min(lateMs, FILL_LAG_MS_MAX / 3));
      if (step.length === FILL_STEP) this.#fillLagMs = Math.min(lagMs, FILL_LAG_MS_MAX);
      this.#fill(name, at + step.length, bytes, done);
    });
  }

  /** Starts an operation and returns its completion callback, or null if the disk has failed. */
  #begin(doing: string, done: DiskDone): ((error: unknown) => void) | null {
    if (this.#failure !== null) {
      setImmediate(() => done(this.#failure));
      return null;
    }
    assert(this.#closing === null, 'disk is open');
    this.#inFlight++;
    return (error) => {
      this.#inFlight--;
      if (error !== null && error !== undefined) this.#failure ??= diskFailure(error, doing);
      done(this.#failure);
      if (this.#closing !== null) this.#finishClose();
    };
  }

  #sync<T>(doing: string, work: () => T): T {
    if (this.#failure !== null) throw diskError(this.#failure, this.#failure.message);
    try {
      return work();
    } catch (error) {
      throw diskError(error, `${doing} in ${this.paths.directory}`);
    }
  }

  #fd(name: string): number {
    const known = this.#fds.get(name);
    if (known !== undefined) return known;
    const fd = this.#system.openSync(this.paths.of(name), OPEN_FLAGS);
    this.#fds.set(name, fd);
    this.#lost.watch(name, fd, this.#system.fstatSync(fd).size);
    return fd;
  }

  #forgetSync(name: string): void {
    this.#lost.forget(name);
    const fd = this.#fds.get(name);
    if (fd === undefined) return;
    this.#fds.delete(name);
    this.#system.closeSync(fd);
  }
}
