/**
 * Finds the log files that another program has deleted or shortened. Writes to their descriptors would
 * continue to succeed. An error other than ENOENT shows nothing about a file, and is ignored.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { promisify } from 'node:util';
import { syncDirectoryLater } from '../files/file-system.js';
import { DIRECTORY_MODE } from '../files/make-directory.js';
import { isLogFile } from './log-directory.js';
import type { LogPaths } from './log-paths.js';

interface OpenFile {
  readonly fd: number;
  bytes: number;
  isLost: boolean;
}

export class LostFiles {
  readonly #paths: LogPaths;
  readonly #files = new Map<string, OpenFile>();
  #device: number | null = null;
  /** Searches run in turn, because one would take the directory that another creates for a foreign one. */
  #search: Promise<unknown> = Promise.resolve();

  constructor(paths: LogPaths) {
    this.#paths = paths;
  }

  watch(name: string, fd: number, bytes: number): void {
    this.#device ??= fs.statSync(this.#paths.pinned.path).dev;
    this.#files.set(name, { fd, bytes, isLost: false });
  }

  wrote(name: string, end: number): void {
    const file = this.#files.get(name);
    if (file !== undefined && end > file.bytes) file.bytes = end;
  }

  forget(name: string): void {
    this.#files.delete(name);
  }

  /** Rejects if files are lost and cannot be replaced, or if another directory has replaced this one. */
  find(): Promise<string[]> {
    const found = this.#search.then(() => this.#find());
    this.#search = found.catch(() => {});
    return found;
  }

  async #find(): Promise<string[]> {
    await this.#inspect();
    // The directory comes second, because it may disappear with its files during their inspection.
    if (await this.#paths.pinned.isDisplaced()) {
      await this.#replaceDirectory();
      await this.#inspect();
    }
    return this.#lost.map(([name]) => name);
  }

  get hasLost(): boolean {
    return this.#lost.length > 0;
  }

  /**
   * Copies the deleted files back from their descriptors. Call this when nothing writes any more. A running
   * member instead compacts the log past them, but one that stops may not have applied all their entries.
   */
  async restore(): Promise<void> {
    for (const [name, { fd }] of this.#lost) {
      const file = this.#paths.of(name);
      if (fs.existsSync(file)) continue;
      const copy = await fs.promises.open(file, 'wx', fs.fstatSync(fd).mode);
      try {
        await fs.promises.writeFile(
          copy,
          fs.createReadStream('', { fd, start: 0, autoClose: false }),
        );
        await copy.sync();
      } catch (error) {
        await fs.promises.unlink(file);
        throw error;
      } finally {
        await copy.close();
      }
    }
    await syncDirectoryLater(this.#paths.pinned.path);
  }

  async #inspect(): Promise<void> {
    for (const [name, file] of this.#files) file.isLost = await isLost(this.#paths.of(name), file);
  }

  get #lost(): [string, OpenFile][] {
    return [...this.#files].filter(([, file]) => file.isLost);
  }

  /** Continues in an empty directory, unless another log has the name or a mount point was uncovered. */
  async #replaceDirectory(): Promise<void> {
    const { directory, pinned } = this.#paths;
    const found = await fs.promises.stat(directory).catch(() => null);
    if (found !== null && ((await hasLogFiles(directory)) || (await hasLogFiles(pinned.path))))
      throw pinned.displacedError();
    const { dev } = found ?? (await fs.promises.stat(path.dirname(directory)));
    // A log that continued under an empty mount point would be hidden when the volume returns.
    if (dev !== this.#device) throw new Error(`the volume of ${directory} is no longer mounted`);
    if (found === null) await fs.promises.mkdir(directory, { mode: DIRECTORY_MODE });
    await syncDirectoryLater(path.dirname(directory));
    this.#paths.pinAgain();
  }
}

async function hasLogFiles(directory: string): Promise<boolean> {
  const names = await fs.promises.readdir(directory).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error;
  });
  return names?.some(isLogFile) ?? false;
}

async function isLost(file: string, { fd, bytes }: OpenFile): Promise<boolean> {
  try {
    const named = await fs.promises.stat(file);
    if (named.size < bytes) return true;
    // Some file systems have no stable inode numbers, and others no link counts.
    const open = await promisify(fs.fstat)(fd);
    return open.nlink === 0 && open.ino !== named.ino;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ENOENT';
  }
}
