/** Implements `BlobStore` as small files in a directory. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { type BlobStore, type DiskDone, assert } from '@conclave/base';
import { diskError, diskFailure, settle } from '../storage-error.js';
import {
  type FileSystem,
  NODE_FS,
  syncDirectory,
  syncDirectoryLater,
  differs,
} from './file-system.js';
import { DIRECTORY_MODE, makeDirectory } from './make-directory.js';
import { writeFileDurably, writeFileDurablySync } from './durable-file.js';

const TEMPORARY = '.tmp';

export class FileBlobStore implements BlobStore {
  readonly #directory: string;
  readonly #system: FileSystem;
  #number = 0;
  /** The contents that were last read or written. A file has no entry while it is being replaced. */
  readonly #known = new Map<string, Uint8Array>();
  /** A replacement waits for this, so that the old contents cannot overwrite it. */
  #restoring: Promise<unknown> = Promise.resolve();

  /** Creates the directory if necessary, and removes temporary files left by a crash. */
  constructor(directory: string, system: FileSystem = NODE_FS) {
    this.#directory = directory;
    this.#system = system;
    makeDirectory(directory);
    for (const name of fs.readdirSync(directory, { recursive: true, encoding: 'utf8' })) {
      if (/\.\d+\.tmp$/.test(name)) fs.rmSync(path.join(directory, name), { force: true });
    }
  }

  readSync(name: string): Uint8Array | null {
    this.#known.delete(name);
    try {
      const bytes = fs.readFileSync(this.#path(name));
      this.#known.set(name, bytes);
      return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
      throw diskError(error, `read ${name}`);
    }
  }

  replaceSync(name: string, bytes: Uint8Array): void {
    const target = this.#path(name);
    this.#known.delete(name);
    try {
      writeFileDurablySync(target, bytes, { temporary: this.#temporary(target) });
      this.#known.set(name, bytes);
    } catch (error) {
      throw diskError(error, `replace ${name}`);
    }
  }

  replace(name: string, bytes: Uint8Array, done: DiskDone): void {
    const target = this.#path(name);
    this.#known.delete(name);
    const replace = async (): Promise<void> => {
      await this.#restoring;
      await this.#write(target, bytes);
      this.#known.set(name, bytes);
    };
    settle(replace(), `replace ${name}`, (failure) => done(failure));
  }

  /** Writes those of the known files again that were deleted or altered, and returns their paths. */
  async restore(names: readonly string[] = [...this.#known.keys()]): Promise<string[]> {
    const restored: string[] = [];
    for (const name of names) {
      const [file, bytes] = [this.#path(name), this.#known.get(name)];
      if (bytes === undefined || !(await differs(file, bytes))) continue;
      if (this.#known.get(name) !== bytes) continue;
      const written = fs.promises
        .mkdir(this.#directory, { mode: DIRECTORY_MODE })
        .then(
          () => syncDirectoryLater(path.dirname(this.#directory)),
          () => undefined,
        )
        .then(() => this.#write(file, bytes));
      this.#restoring = written.catch(() => undefined);
      await written;
      restored.push(file);
    }
    return restored;
  }

  listSync(): readonly string[] {
    return fs
      .readdirSync(this.#directory)
      .filter((name) => !name.endsWith(TEMPORARY))
      .sort();
  }

  remove(name: string, done: DiskDone): void {
    const target = this.#path(name);
    this.#known.delete(name);
    const end = ending(`remove ${name}`, done);
    this.#system.rm(target, { recursive: true, force: true }, (error) => {
      if (error !== null) end(error);
      else syncDirectory(this.#system, this.#directory, end);
    });
  }

  #write(target: string, bytes: Uint8Array): Promise<void> {
    return writeFileDurably(target, bytes, { temporary: this.#temporary(target) }, this.#system);
  }

  #temporary(target: string): string {
    return `${target}.${this.#number++}${TEMPORARY}`;
  }

  #path(name: string): string {
    const plain = /^[A-Za-z0-9_-][\w.-]*$/.test(name);
    assert(plain && !name.endsWith(TEMPORARY), 'a plain name below the directory');
    return path.join(this.#directory, name);
  }
}

function ending(doing: string, done: DiskDone): (error: unknown) => void {
  return (error) => {
    done(error === null || error === undefined ? null : diskFailure(error, doing));
  };
}
