/**
 * The files of a snapshot on disk: a checkpoint that is being sent, and files that are being
 * received. All I/O is asynchronous.
 */
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { promisify } from 'node:util';
import {
  type Checkpoint,
  type DiskDone,
  type DiskFailure,
  type Engine,
  type EngineReader,
  type FileRange,
  type FileWrite,
  type IncomingFiles,
  type StateFile,
  assert,
} from '@conclave/base';
import { NODE_FS, syncDirectoryLater, writeAll } from '../files/file-system.js';
import { DIRECTORY_MODE } from '../files/make-directory.js';
import type { StateOptions } from '../rocksdb/open-database.js';
import { RocksEngine } from '../rocksdb/rocks-engine.js';
import { settle, storageError } from '../storage-error.js';
import { writeFileDurably } from '../files/durable-file.js';
import { allRows, verifyState } from '../rocksdb/verify-state.js';

/** RocksDB's lock, info logs and write-ahead logs, which are not part of a state. */
const LOCAL_FILE = /^(LOCK|LOG(\.old\..*)?|.*\.log)$/;
const PROGRESS_FILE = 'progress';
const FILE_MODE = 0o600;

/** Keeps the most recently used file of a directory open, because access is sequential. */
class OpenFile {
  readonly #directory: string;
  readonly #mode: 'read' | 'write';
  #name: string | null = null;
  #handle: fs.FileHandle | null = null;

  constructor(directory: string, mode: 'read' | 'write') {
    this.#directory = directory;
    this.#mode = mode;
  }

  async open(name: string): Promise<fs.FileHandle> {
    if (this.#handle !== null && this.#name === name) return this.#handle;
    assert(path.basename(name) === name && !name.startsWith('.'), 'a plain file name');
    await this.close();
    const { O_RDONLY, O_WRONLY, O_CREAT } = fs.constants;
    const flags = this.#mode === 'read' ? O_RDONLY : O_WRONLY | O_CREAT;
    this.#handle = await fs.open(path.join(this.#directory, name), flags, FILE_MODE);
    this.#name = name;
    return this.#handle;
  }

  /** Syncs a written file first, so that only the open file can have unsynced data. */
  async close(): Promise<void> {
    const handle = this.#handle;
    this.#handle = null;
    try {
      if (this.#mode === 'write') await handle?.datasync();
    } finally {
      await handle?.close();
    }
  }

  read(ranges: readonly FileRange[], done: Parameters<Checkpoint['read']>[1]): void {
    settle(this.#read(ranges), `read from ${this.#directory}`, (failure, values) =>
      done(failure, values ?? []),
    );
  }

  async #read(ranges: readonly FileRange[]): Promise<Uint8Array[]> {
    const values: Uint8Array[] = [];
    for (const { name, offset, length } of ranges) {
      const handle = await this.open(name);
      const value = new Uint8Array(Buffer.allocUnsafeSlow(length).buffer);
      for (let at = 0; at < length;) {
        const { bytesRead } = await handle.read(value, at, length - at, offset + at);
        if (bytesRead === 0) throw new Error(`${name} is shorter than ${offset + length} bytes`);
        at += bytesRead;
      }
      values.push(value);
    }
    return values;
  }
}

/**
 * Implements `DataDirectory.checkpoint` in `directory`. `removing` receives the removal that
 * `release` starts.
 */
export async function createCheckpoint(
  engine: RocksEngine,
  directory: string,
  inspect: (reader: EngineReader, done: () => void) => void,
  removing: (removal: Promise<void>) => void,
): Promise<Checkpoint> {
  const reader = new OpenFile(directory, 'read');
  const remove = (): Promise<void> =>
    reader
      .close()
      .then(() => fs.rm(directory, { recursive: true, force: true }))
      // The next start removes whatever remains.
      .catch(() => undefined);
  try {
    await engine.checkpoint(directory);
    // Opening a state changes its metadata files, so they are listed only afterwards.
    const copy = await RocksEngine.open(directory, undefined, { memoryBytes: 0, mustExist: true });
    await new Promise<void>((inspected) => process.nextTick(inspect, copy, inspected));
    const failure = await new Promise<DiskFailure | null>((closed) => copy.close(closed));
    if (failure !== null) throw Object.assign(new Error(failure.message), { code: failure.code });
    return {
      files: await listFiles(directory),
      read: (ranges, done) => reader.read(ranges, done),
      release: () => removing(remove()),
    };
  } catch (error) {
    await remove();
    throw error;
  }
}

async function listFiles(directory: string): Promise<StateFile[]> {
  const names = (await fs.readdir(directory)).filter((name) => !LOCAL_FILE.test(name)).sort();
  const files: StateFile[] = [];
  for (const name of names) {
    files.push({ name, bytes: (await fs.stat(path.join(directory, name))).size });
  }
  return files;
}

/**
 * Implements `IncomingFiles` in a directory that holds the progress record and the subdirectory
 * `state`. Only `publish` moves that subdirectory to where states are opened.
 */
export class IncomingDirectory implements IncomingFiles {
  readonly progress: Uint8Array | null;
  readonly #directory: string;
  readonly #staged: string;
  readonly #target: string;
  readonly #options: StateOptions;
  readonly #reader: OpenFile;
  readonly #writer: OpenFile;

  private constructor(
    directory: string,
    target: string,
    options: StateOptions,
    progress: Uint8Array | null,
  ) {
    this.progress = progress;
    this.#directory = directory;
    this.#staged = path.join(directory, 'state');
    this.#target = target;
    this.#options = options;
    this.#reader = new OpenFile(this.#staged, 'read');
    this.#writer = new OpenFile(this.#staged, 'write');
  }

  /** Opens or creates `directory` for the state that will be published as `target`. */
  static async open(
    directory: string,
    target: string,
    options: StateOptions,
  ): Promise<IncomingDirectory> {
    await fs.mkdir(path.join(directory, 'state'), { recursive: true, mode: DIRECTORY_MODE });
    await syncDirectoryLater(path.dirname(directory));
    const hasProgress = (await fs.readdir(directory)).includes(PROGRESS_FILE);
    const progress = hasProgress ? await fs.readFile(path.join(directory, PROGRESS_FILE)) : null;
    return new IncomingDirectory(directory, target, options, progress && new Uint8Array(progress));
  }

  read(ranges: readonly FileRange[], done: Parameters<Checkpoint['read']>[1]): void {
    this.#reader.read(ranges, done);
  }

  write(writes: readonly FileWrite[], done: DiskDone): void {
    const write = async (): Promise<void> => {
      for (const { name, offset, data } of writes) {
        const { fd } = await this.#writer.open(name);
        await promisify(writeAll)(NODE_FS, fd, [data], offset);
      }
    };
    settle(write(), `write to ${this.#staged}`, done);
  }

  sync(done: DiskDone): void {
    const synced = this.#writer.close().then(() => syncDirectoryLater(this.#staged));
    settle(synced, `sync ${this.#staged}`, done);
  }

  saveProgress(record: Uint8Array, done: DiskDone): void {
    const file = path.join(this.#directory, PROGRESS_FILE);
    settle(writeFileDurably(file, record), `replace ${file}`, done);
  }

  publish(done: (failure: DiskFailure | null, engine: Engine | null) => void): void {
    const publish = async (): Promise<Engine> => {
      await this.#close();
      const verdict = await verifyState(this.#staged, allRows());
      if (verdict.type !== 'intact')
        throw storageError(verdict.type === 'damaged' ? 'corrupt' : 'disk', verdict.message);
      await fs.rename(this.#staged, this.#target);
      await syncDirectoryLater(path.dirname(this.#target));
      await fs.rm(this.#directory, { recursive: true });
      return RocksEngine.open(this.#target, undefined, { ...this.#options, mustExist: true });
    };
    settle(publish(), `open ${this.#target}`, done);
  }

  close(done: DiskDone): void {
    settle(this.#close(), `close ${this.#staged}`, done);
  }

  async #close(): Promise<void> {
    await Promise.all([this.#reader.close(), this.#writer.close()]);
  }
}
