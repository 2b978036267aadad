/**
 * An exclusive lock on a data directory.
 *
 * Node.js has no file locks, so `member/lock` is an empty RocksDB database whose LOCK file serves
 * as one. It is taken before anything else is read or written, and the OS releases it when the
 * process exits. The state's own lock cannot be used, because the state is replaced at runtime.
 *
 * The lock belongs to the directory, not to its name. The holder writes only below `data` and `member`, which
 * follow the directory if it is renamed, and stops once `check` fails.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { promisify } from 'node:util';
import type { ConclaveError } from '@conclave/base';
import { type StorageCode, storageError } from '../storage-error.js';
import { makeDirectory } from '../files/make-directory.js';
import { PinnedDirectory, replacedError } from '../files/pinned-directory.js';
import { type RocksDatabase, isLockError, openRocks } from '../rocksdb/binding.js';

const LOCK_DIRECTORY = 'lock';

type Pinned = readonly [data: PinnedDirectory, member: PinnedDirectory, lock: PinnedDirectory];

export class DirectoryLock {
  readonly data: PinnedDirectory;
  readonly member: PinnedDirectory;
  readonly #directory: PinnedDirectory;
  readonly #database: RocksDatabase;
  /** The descriptor of the LOCK file. Closing it would release the lock. */
  #fd: number | null;

  private constructor(pinned: readonly PinnedDirectory[], database: RocksDatabase) {
    [this.data, this.member, this.#directory] = pinned as Pinned;
    this.#database = database;
    this.#fd = fs.openSync(path.join(this.#directory.path, 'LOCK'), 'r');
  }

  /** Locks the `member` directory. Throws `locked`, `read-only`, `missing-library` or `disk`. */
  static async take(member: string): Promise<DirectoryLock> {
    const pinned: PinnedDirectory[] = [];
    let directory = '';
    let database: RocksDatabase;
    try {
      makeDirectory(path.join(member, LOCK_DIRECTORY));
      for (const name of [path.dirname(member), path.basename(member), LOCK_DIRECTORY]) {
        const next = new PinnedDirectory(path.join(directory, name));
        pinned.push(next);
        directory = next.path;
      }
      database = await openOrRecreate(member, directory);
    } catch (error) {
      const failure = lockError(error, member);
      for (const one of pinned) one.release();
      throw failure;
    }
    // RocksDB retains up to 1,000 old info logs. Only the lock holder may delete them.
    for (const name of fs.readdirSync(directory)) {
      if (name.startsWith('LOG.old')) fs.rmSync(path.join(directory, name), { force: true });
    }
    return new DirectoryLock(pinned, database);
  }

  /** Throws `replaced` unless the name of the data directory still refers to the locked files. */
  async check(): Promise<void> {
    await this.data.check();
    await this.member.check();
    if (!(await this.#isFileReplaced().catch(() => false))) return;
    throw replacedError(`the content of directory ${this.member.name} was replaced`);
  }

  /** For start-up. It omits the LOCK file. */
  checkSync(): void {
    this.data.checkSync();
    this.member.checkSync();
  }

  /** `rsync` and `tar` replace files and keep their directories. A file that was only deleted is harmless. */
  async #isFileReplaced(): Promise<boolean> {
    const named = await fs.promises.stat(path.join(this.member.path, LOCK_DIRECTORY, 'LOCK'));
    if (this.#fd === null) return false;
    // Some file systems have no stable inode numbers, and others no link counts.
    const own = await promisify(fs.fstat)(this.#fd);
    return own.nlink === 0 && own.ino !== named.ino;
  }

  async release(): Promise<void> {
    await this.#database.close();
    if (this.#fd !== null) fs.closeSync(this.#fd);
    this.#fd = null;
    for (const one of [this.#directory, this.member, this.data]) one.release();
  }
}

/**
 * The database has no data, so it is recreated if it is corrupt. The LOCK file must stay: if it
 * were replaced, two processes could each lock a different file.
 */
async function openOrRecreate(member: string, directory: string): Promise<RocksDatabase> {
  const options = { maxBackgroundJobs: 1, writeBufferSize: 65_536 };
  try {
    return await openRocks(directory, options);
  } catch (error) {
    if (lockError(error, member).code !== 'disk') throw error;
  }
  for (const name of fs.readdirSync(directory)) {
    if (name !== 'LOCK') fs.rmSync(path.join(directory, name), { force: true });
  }
  return openRocks(directory, options);
}

function lockError(error: unknown, member: string): ConclaveError<StorageCode> {
  const text = error instanceof Error ? error.message : String(error);
  const code = (error as { readonly code?: unknown } | null)?.code;
  if (code === 'missing-library') return error as ConclaveError<StorageCode>;
  if (isLockError(text)) {
    const pid = lockHolder(member);
    return storageError(
      'locked',
      `data directory ${path.dirname(member)} is in use by another process` +
        (pid === null ? '' : ` (pid ${pid})`),
      error,
    );
  }
  if (code === 'EROFS' || code === 'EACCES' || code === 'EPERM' || /Read-only|denied/.test(text)) {
    return storageError('read-only', `data directory ${path.dirname(member)}: ${text}`, error);
  }
  return storageError('disk', `data directory ${path.dirname(member)}: ${text}`, error);
}

export function lockFile(member: string): string {
  return path.join(member, LOCK_DIRECTORY, 'LOCK');
}

/** Returns the lock holder's PID. It is available only on Linux, within the same container. */
export function lockHolder(member: string): number | null {
  try {
    const { ino } = fs.statSync(lockFile(member));
    for (const line of fs.readFileSync('/proc/locks', 'utf8').split('\n')) {
      const found = /\sPOSIX\s.*\s(\d+) [0-9a-f]+:[0-9a-f]+:(\d+) /.exec(line);
      if (found !== null && Number(found[2]) === ino && Number(found[1]) > 0) {
        return Number(found[1]);
      }
    }
  } catch {
    // The PID is optional.
  }
  return null;
}
