/**
 * An open directory, and a path that keeps referring to it when it is renamed or replaced.
 *
 * RocksDB creates and deletes files by path on its own threads, even when it closes, so a check before each
 * write could not protect a directory that takes the place of this one. On Linux, `path` is therefore
 * `/proc/self/fd/N`. Elsewhere, and without /proc, it is the name, and only `check` offers protection.
 */
import * as fs from 'node:fs';
import { promisify } from 'node:util';
import { ConclaveError } from '@conclave/base';

/** Linux only. Unlike a read-only open, it needs no read permission and causes no inotify event. */
const O_PATH = 0o10_000_000;
const OPEN_FLAGS = process.platform === 'linux' ? O_PATH : fs.constants.O_RDONLY;
const DESCRIPTOR_PATH = /\/proc\/self\/fd\/\d+/g;
/** Inode numbers can exceed 2^53. */
const EXACT = { bigint: true } as const;

interface Handle {
  readonly fd: number;
  readonly path: string;
  name: string;
  userCount: number;
}

/**
 * The handles that have a descriptor path, by that path. A directory has only one, because RocksDB compares
 * paths to detect that this process already holds a lock.
 */
const handles = new Map<string, Handle>();

/** Replaces the descriptor paths in a message. Call this before the directory is released. */
export function withDirectoryNames(text: string): string {
  return text.replaceAll(DESCRIPTOR_PATH, (found) => handles.get(found)?.name ?? found);
}

/** Explains an ENOENT for a name that may exist again, if the message has the path of a deleted directory. */
export function explainDeletion(text: string): string {
  const found = text.match(DESCRIPTOR_PATH)?.find((one) => locationOf(one)?.endsWith(' (deleted)'));
  if (found === undefined) return text;
  return `${text}; ${replacedError(`directory ${found} was deleted`).message}`;
}

export class PinnedDirectory {
  /** Valid until `release`. It has no parent, so do not pass it to `dirname`. */
  readonly path: string;
  /** The name for messages. */
  readonly name: string;
  /** The path by which it was opened. */
  readonly #origin: string;
  #handle: Handle | null;

  /** `name` may be below the path of a pinned directory that outlives this one. Throws the system's error. */
  constructor(name: string) {
    this.#origin = name;
    this.#handle = openHandle(name);
    this.#handle.name = this.name = withDirectoryNames(name);
    this.#handle.userCount++;
    this.path = this.#handle.path;
  }

  /** Whether the name now refers to another directory, or to none. Other errors show nothing about that. */
  async isDisplaced(): Promise<boolean> {
    if (this.#handle === null) return false;
    try {
      // Both are read now, because some file systems have no stable inode numbers.
      const own = await promisify(fs.fstat)(this.#handle.fd, EXACT);
      return !isSameFile(own, await fs.promises.stat(this.#origin, EXACT)) && this.#handle !== null;
    } catch (error) {
      return isAbsent(error) && this.#handle !== null;
    }
  }

  /** Throws `replaced` if the directory is displaced. */
  async check(): Promise<void> {
    if (await this.isDisplaced()) throw this.displacedError();
  }

  checkSync(): void {
    if (this.#handle === null) return;
    try {
      if (isSameFile(fs.fstatSync(this.#handle.fd, EXACT), fs.statSync(this.#origin, EXACT)))
        return;
    } catch (error) {
      if (!isAbsent(error)) return;
    }
    throw this.displacedError();
  }

  displacedError(): ConclaveError<'replaced'> {
    const { name } = this;
    const now = locationOf(this.path);
    const isFound = now !== null && now !== name && fs.existsSync(now);
    return replacedError(
      isFound
        ? `directory ${name} was moved to ${now} or replaced`
        : `directory ${name} was deleted, unmounted or replaced`,
    );
  }

  release(): void {
    const handle = this.#handle;
    this.#handle = null;
    if (handle === null || --handle.userCount > 0) return;
    handles.delete(handle.path);
    fs.closeSync(handle.fd);
  }
}

export function replacedError(event: string): ConclaveError<'replaced'> {
  return new ConclaveError(
    'replaced',
    `${event} while it was in use; put the intended directory in place, and start the member again`,
  );
}

function openHandle(name: string): Handle {
  const fd = fs.openSync(name, OPEN_FLAGS);
  const path = `/proc/self/fd/${fd}`;
  const location = locationOf(path);
  if (location === null || !refersTo(`${path}/.`, fd))
    return { fd, path: name, name, userCount: 0 };
  for (const other of handles.values()) {
    if (locationOf(other.path) !== location || !refersTo(other.path, fd)) continue;
    fs.closeSync(fd);
    return other;
  }
  const handle = { fd, path, name, userCount: 0 };
  handles.set(path, handle);
  return handle;
}

function refersTo(path: string, fd: number): boolean {
  try {
    return isSameFile(fs.statSync(path, EXACT), fs.fstatSync(fd, EXACT));
  } catch {
    return false;
  }
}

function locationOf(descriptorPath: string): string | null {
  try {
    return fs.readlinkSync(descriptorPath);
  } catch {
    return null;
  }
}

function isSameFile(a: fs.BigIntStats, b: fs.BigIntStats): boolean {
  return a.dev === b.dev && a.ino === b.ino;
}

function isAbsent(error: unknown): boolean {
  return ['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '');
}
