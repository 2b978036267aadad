/**
 * Finds the log files that another program has deleted or shortened. Writes to their descriptors would
 * continue to succeed. An error other than ENOENT shows nothing about a file, and is ignored.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { promisify } from 'node:util';
import { syncDirectoryLater } from '../files/file-system.js';
import { DIRECTORY_MODE } from '../files/make-directory.js';
import type { LogPaths } from './log-paths.js';

interface OpenFile {
  readonly fd: number;
  bytes: number;
}

export class LostFiles {
  readonly #paths: LogPaths;
  readonly #files = new Map<string, OpenFile>();
  #device: number | null = null;

  constructor(paths: LogPaths) {
    this.#paths = paths;
  }

  watch(name: string, fd: number, bytes: number): void {
    this.#device ??= fs.statSync(this.#paths.directory).dev;
    this.#files.set(name, { fd, bytes });
  }

  wrote(name: string, end: number): void {
    const file = this.#files.get(name);
    if (file !== undefined && end > file.bytes) file.bytes = end;
  }

  forget(name: string): void {
    this.#files.delete(name);
  }

  /** Rejects if files are lost and cannot be replaced. */
  async find(): Promise<string[]> {
    const lost: [string, OpenFile][] = [];
    for (const [name, file] of this.#files) {
      if (await isLost(this.#paths.of(name), file)) lost.push([name, file]);
    }
    if (lost.length > 0) await this.#ensureDirectory();
    return lost.filter(([name, file]) => this.#files.get(name) === file).map(([name]) => name);
  }

  /** A log that continued under an empty mount point would be hidden when the volume returns. */
  async #ensureDirectory(): Promise<void> {
    const { directory } = this.#paths;
    const found = await fs.promises.stat(directory).catch(() => null);
    const { dev } = found ?? (await fs.promises.stat(path.dirname(directory)));
    if (dev !== this.#device) throw new Error(`the volume of ${directory} is no longer mounted`);
    if (found !== null) return;
    await fs.promises.mkdir(directory, { mode: DIRECTORY_MODE });
    await syncDirectoryLater(path.dirname(directory));
  }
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
