/**
 * Implements `BlobStore` as small files in a directory. A file is replaced atomically by write,
 * fsync, rename and an fsync of the directory.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { type BlobStore, type DiskDone, assert } from '@conclave/base';
import { diskError, diskFailure } from '../storage-error.js';
import {
  type FileSystem,
  NODE_FS,
  syncAndClose,
  syncDirectory,
  syncDirectorySync,
  writeAll,
  writeAllSync,
} from './file-system.js';
import { makeDirectory } from './make-directory.js';

const TEMPORARY = '.tmp';
const FLAGS =
  fs.constants.O_WRONLY |
  fs.constants.O_CREAT |
  fs.constants.O_TRUNC |
  (fs.constants.O_NOFOLLOW ?? 0);
export class FileBlobStore implements BlobStore {
  readonly #directory: string;
  readonly #system: FileSystem;
  #number = 0;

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
    try {
      const bytes = fs.readFileSync(this.#path(name));
      return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
      throw diskError(error, `read ${name}`);
    }
  }

  replaceSync(name: string, bytes: Uint8Array): void {
    const target = this.#path(name);
    const temporary = this.#temporary(target);
    try {
      const fd = this.#system.openSync(temporary, FLAGS, 0o600);
      try {
        writeAllSync(this.#system, fd, bytes, 0);
        this.#system.fsyncSync(fd);
      } finally {
        this.#system.closeSync(fd);
      }
      this.#system.renameSync(temporary, target);
      syncDirectorySync(this.#system, this.#directory);
    } catch (error) {
      throw diskError(error, `replace ${name}`);
    }
  }

  replace(name: string, bytes: Uint8Array, done: DiskDone): void {
    const target = this.#path(name);
    const temporary = this.#temporary(target);
    const end = ending(`replace ${name}`, done);

    this.#system.open(temporary, FLAGS, 0o600, (openError, fd) => {
      if (openError !== null) return end(openError);
      this.#writeAndClose(fd, bytes, (error) => {
        if (error !== null) return end(error);
        this.#system.rename(temporary, target, (renameError) => {
          if (renameError !== null) end(renameError);
          else syncDirectory(this.#system, this.#directory, end);
        });
      });
    });
  }

  listSync(): readonly string[] {
    return fs
      .readdirSync(this.#directory)
      .filter((name) => !name.endsWith(TEMPORARY))
      .sort();
  }

  remove(name: string, done: DiskDone): void {
    const target = this.#path(name);
    const end = ending(`remove ${name}`, done);
    this.#system.rm(target, { recursive: true, force: true }, (error) => {
      if (error !== null) end(error);
      else syncDirectory(this.#system, this.#directory, end);
    });
  }

  #writeAndClose(fd: number, bytes: Uint8Array, done: (error: unknown) => void): void {
    writeAll(this.#system, fd, [bytes], 0, (writeError) => {
      if (writeError !== null) this.#system.close(fd, () => done(writeError));
      else syncAndClose(this.#system, fd, done);
    });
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
