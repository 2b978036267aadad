/** Implements `RollingFile` with two files: `NAME` and its predecessor `NAME.old`. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { promisify } from 'node:util';
import { type DiskDone, EMPTY_BYTES, type RollingFile } from '@conclave/base';
import { diskError, settle } from '../storage-error.js';

const { O_APPEND, O_CREAT, O_NOFOLLOW, O_WRONLY } = fs.constants;
/** Windows has no O_NOFOLLOW. */
const FLAGS = O_APPEND | O_CREAT | O_WRONLY | (O_NOFOLLOW ?? 0);
const open = promisify(fs.open);
const appendFile = promisify(fs.appendFile);
const close = promisify(fs.close);

export class RollingFiles implements RollingFile {
  readonly #newer: string;
  readonly #older: string;
  #fd: number | null = null;

  constructor(directory: string, name: string) {
    this.#newer = path.join(directory, name);
    this.#older = `${this.#newer}.old`;
  }

  readSync(): { readonly older: Uint8Array; readonly newer: Uint8Array } {
    return { older: contentsOf(this.#older), newer: contentsOf(this.#newer) };
  }

  append(bytes: Uint8Array, done: DiskDone): void {
    settle(this.#append(bytes), `write ${path.basename(this.#newer)}`, done);
  }

  roll(done: DiskDone): void {
    settle(this.#roll(), `replace ${path.basename(this.#older)}`, done);
  }

  async #append(bytes: Uint8Array): Promise<void> {
    this.#fd ??= await open(this.#newer, FLAGS, 0o600);
    await appendFile(this.#fd, bytes);
  }

  async #roll(): Promise<void> {
    const fd = this.#fd;
    this.#fd = null;
    if (fd !== null) await close(fd);
    try {
      await fs.promises.rename(this.#newer, this.#older);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
      await fs.promises.rm(this.#older, { force: true });
    }
  }
}

function contentsOf(file: string): Uint8Array {
  try {
    return new Uint8Array(fs.readFileSync(file));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return EMPTY_BYTES;
    throw diskError(error, `read ${path.basename(file)}`);
  }
}
