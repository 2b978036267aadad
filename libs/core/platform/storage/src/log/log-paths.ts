/**
 * The paths of a log's files, which change once, while the log is in use. In version 1 of the data
 * directory, segments have the extension `.log`, and their default directory is `log`.
 *
 * Each rename is atomic, and every mixture of old and new names is readable, so the renames may reach
 * the disk in any order.
 *
 * The paths of files follow the directory if another program renames it.
 */
import * as path from 'node:path';
import { promisify } from 'node:util';
import { assert } from '@conclave/base';
import { segmentSequence } from '@conclave/log';
import { type FileSystem, syncDirectory } from '../files/file-system.js';
import { PinnedDirectory } from '../files/pinned-directory.js';

const LEGACY_EXTENSION = '.log';
/** A mount point cannot be renamed, nor can a directory in a lower layer of overlayfs. */
const IMMOVABLE_CODES = ['EBUSY', 'EXDEV'];

/**
 * Maps the log's name for each file to its name on disk. If a segment exists under both names, the
 * file with the extension comes from an older copy of the directory, and is omitted.
 */
export function listLogFiles(system: FileSystem, directory: string): Map<string, string> {
  const files = system
    .readdirSync(directory, { withFileTypes: true })
    .filter((found) => found.isFile())
    .map((found) => found.name);
  const names = new Map<string, string>();
  for (const file of files.sort()) if (!names.has(nameOf(file))) names.set(nameOf(file), file);
  return names;
}

function nameOf(file: string): string {
  const name = path.basename(file, LEGACY_EXTENSION);
  return segmentSequence(name) === null ? file : name;
}

type Done = (error: unknown) => void;

export class LogPaths {
  readonly #system: FileSystem;
  #directory: string;
  #pinned: PinnedDirectory | null = null;
  /** The files at the last listing. Null before the first. */
  #files: Map<string, string> | null = null;
  /** The extension of new segments. */
  #extension = LEGACY_EXTENSION;
  #userCount = 0;
  #unused: (() => void) | null = null;
  /** The calls of `use` that wait for the renames, at most one for each operation of the log. */
  #waiting: (() => void)[] | null = null;

  constructor(system: FileSystem, directory: string) {
    this.#system = system;
    this.#directory = directory;
  }

  get directory(): string {
    return this.#directory;
  }

  /** Opened on first use. */
  get pinned(): PinnedDirectory {
    return (this.#pinned ??= new PinnedDirectory(this.#directory));
  }

  /** Continues in the directory that has the name now. */
  pinAgain(): void {
    const previous = this.#pinned;
    this.#pinned = new PinnedDirectory(this.#directory);
    previous?.release();
  }

  release(): void {
    this.#pinned?.release();
  }

  list(): string[] {
    this.#files = listLogFiles(this.#system, this.pinned.path);
    if ([...this.#files.values()].some((file) => segmentSequence(file) !== null))
      this.#extension = '';
    return [...this.#files.keys()];
  }

  of(name: string): string {
    assert(/^[\w.-]+$/.test(name) && !name.startsWith('.'), 'a plain file name');
    if (segmentSequence(name) === null) return path.join(this.pinned.path, name);
    if (this.#files === null) this.list();
    return path.join(this.pinned.path, this.#files?.get(name) ?? name + this.#extension);
  }

  /** Runs an asynchronous step, during which no path changes. */
  use(step: (done: Done) => void, done: Done): void {
    if (this.#waiting !== null) return void this.#waiting.push(() => this.use(step, done));
    this.#userCount++;
    step((error) => {
      if (--this.#userCount === 0) this.#unused?.();
      done(error);
    });
  }

  /** Removes the extensions, and moves the directory if possible. It can be repeated after a failure. */
  async rename(directory: string): Promise<void> {
    assert(this.#waiting === null, 'one rename at a time');
    const waiting: (() => void)[] = (this.#waiting = []);
    if (this.#userCount > 0) await new Promise<void>((unused) => (this.#unused = unused));
    try {
      await this.#renameSegments();
      if (directory !== this.#directory) await this.#move(directory);
    } finally {
      this.#waiting = this.#unused = null;
      for (const resume of waiting) process.nextTick(resume);
    }
  }

  async #renameSegments(): Promise<void> {
    const system = this.#system;
    const directory = this.pinned.path;
    const at = (file: string): string => path.join(directory, file);
    const files = await promisify(system.readdir)(directory);
    const legacy = files.filter((file) => nameOf(file) !== file);
    const remaining = new Map(
      legacy.filter((file) => !files.includes(nameOf(file))).map((file) => [nameOf(file), file]),
    );
    this.#files = remaining;
    this.#extension = '';
    for (const file of legacy) {
      if (remaining.has(nameOf(file))) await promisify(system.rename)(at(file), at(nameOf(file)));
      else await promisify(system.unlink)(at(file));
      remaining.delete(nameOf(file));
    }
    if (legacy.length > 0) await promisify(syncDirectory)(system, directory);
  }

  async #move(directory: string): Promise<void> {
    await this.pinned.check();
    try {
      await promisify(this.#system.rename)(this.#directory, directory);
    } catch (error) {
      if (IMMOVABLE_CODES.includes((error as NodeJS.ErrnoException).code ?? '')) return;
      throw error;
    }
    this.#directory = directory;
    this.pinAgain();
    await promisify(syncDirectory)(this.#system, path.dirname(directory));
  }
}
