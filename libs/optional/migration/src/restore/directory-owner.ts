/**
 * Root usually runs a restore, but a service user runs the member. The restored files therefore get the
 * owner of the directory in which they are created.
 *
 * That user can replace any path in its directory while the restore runs. Owners are therefore changed only
 * through the descriptors of directories that were empty and private to root when they were opened. Node.js
 * has no openat(2), so their entries are opened through /proc. Without /proc, the result is a warning.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { shellWord } from '@conclave/base';

const OPEN_FLAGS = fs.constants.O_RDONLY | fs.constants.O_NOFOLLOW | fs.constants.O_NONBLOCK;

interface Owner {
  readonly uid: number;
  readonly gid: number;
}

/** Returns `directory` and its parents as far as they do not exist, outermost first. */
export function missingDirectories(directory: string): string[] {
  const missing: string[] = [];
  for (let at = directory; !fs.existsSync(at); at = path.dirname(at)) missing.unshift(at);
  return missing;
}

export class OwnerChange {
  readonly #owner: Owner;
  /** Innermost first. */
  readonly #opened: { readonly directory: string; readonly fd: number }[] = [];
  #failure: string | null = null;

  private constructor(owner: Owner) {
    this.#owner = owner;
  }

  /** Uses the owner of `directory` or its nearest existing parent. Returns null if no change is needed. */
  static forDirectory(directory: string): OwnerChange | null {
    if (process.getuid?.() !== 0) return null;
    const [outermost] = missingDirectories(directory);
    const { uid, gid } = fs.statSync(outermost === undefined ? directory : path.dirname(outermost));
    return uid === 0 ? null : new OwnerChange({ uid, gid });
  }

  /** Includes a directory that was just created with mode 0700, and its future contents. */
  add(directory: string): void {
    this.#attempt(() => {
      const fd = fs.openSync(directory, OPEN_FLAGS);
      this.#opened.unshift({ directory, fd });
      const { uid, mode } = fs.fstatSync(fd);
      if (uid === this.#owner.uid) return;
      if (uid !== 0 || (mode & 0o077) !== 0 || fs.readdirSync(pathOf(fd)).length > 0) {
        throw new Error(`${directory} is not an empty directory that only root can access`);
      }
    });
  }

  /**
   * Returns a warning that names `roots` if the change fails, for example without CAP_CHOWN or on a network
   * file system. The data is still valid then.
   */
  apply(roots: readonly string[]): string | null {
    for (const { directory, fd } of this.#opened) {
      this.#attempt(() => {
        const [opened, current] = [fs.fstatSync(fd), fs.lstatSync(directory)];
        if (opened.dev !== current.dev || opened.ino !== current.ino) {
          throw new Error(`${directory} was replaced`);
        }
        this.#change(fd);
      });
    }
    if (this.#failure === null) return null;
    const { uid, gid } = this.#owner;
    const command = `chown -R ${uid}:${gid} ${roots.map((root) => shellWord(root)).join(' ')}`;
    return `Warning: cannot change the owner of the new files (${this.#failure}). If the member does not run as root, check the files and run: ${command}`;
  }

  close(): void {
    for (const { fd } of this.#opened.splice(0)) fs.closeSync(fd);
  }

  /** Does nothing after the first failure. */
  #attempt(action: () => void): void {
    try {
      if (this.#failure === null) action();
    } catch (error) {
      this.#failure = (error as Error).message;
    }
  }

  /** A directory is changed after its contents, so that its new owner cannot replace them meanwhile. */
  #change(fd: number): void {
    const stats = fs.fstatSync(fd);
    if (stats.uid === this.#owner.uid) return;
    if (stats.uid !== 0) throw new Error(`a file belongs to user ${stats.uid}`);
    for (const name of stats.isDirectory() ? fs.readdirSync(pathOf(fd)) : []) {
      const entry = fs.openSync(path.join(pathOf(fd), name), OPEN_FLAGS);
      try {
        this.#change(entry);
      } finally {
        fs.closeSync(entry);
      }
    }
    fs.fchownSync(fd, this.#owner.uid, this.#owner.gid);
  }
}

function pathOf(fd: number): string {
  return `/proc/self/fd/${fd}`;
}
