/**
 * Checks that no other program has deleted or shortened the files of an open database. RocksDB keeps
 * using their descriptors, so it would notice only at the next start. An error other than ENOENT shows
 * nothing about a file, and is ignored.
 *
 * A lost file may return, for example with its volume, so only the next start can call it damage.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { isDamage } from '@conclave/base';
import { writeFileDurably } from '../files/durable-file.js';
import { storageError } from '../storage-error.js';
import type { RocksDatabase } from './binding.js';
import { checkBlobFiles } from './blob-files.js';
import { FORMAT_FILE, hasCurrentFormat, writeCurrentFormat } from './state-format.js';

const TABLE = /^ (\d+):(\d+)\[/gm;
const TAIL_BYTES = 64;

export class LiveFiles {
  readonly #database: RocksDatabase;
  readonly #directory: string;
  /** The manifest's last bytes at the previous check. After a truncation, an append can restore its size. */
  #manifest = { name: '', offset: 0, tail: Buffer.alloc(0) };

  constructor(database: RocksDatabase, directory: string) {
    this.#database = database;
    this.#directory = directory;
  }

  /** Throws `disk` if a table or a blob file is lost. */
  async checkData(): Promise<void> {
    await checkBlobFiles(this.#database, this.#directory).catch((error: Error) => {
      if (isDamage(error)) throw storageError('disk', error.message);
    });
    for (const [name, bytes] of await this.#tables()) {
      const isLost = await fs.promises
        .stat(this.#path(name))
        .then(({ size }) => size < bytes, isMissing);
      // A compaction may have deleted the table since it was listed.
      if (isLost && (await this.#tables()).has(name)) throw this.#lost(name);
    }
  }

  /** Throws `disk` if the manifest is lost. Writes the small files again, and returns their paths. */
  async checkMetadata(): Promise<string[]> {
    const current = await this.#readCurrent();
    if (current === null) return [];
    if (current !== '' && current !== this.#manifest.name)
      this.#manifest = { name: current, offset: 0, tail: Buffer.alloc(0) };
    const { name } = this.#manifest;
    if (name === '') return [];
    if (await this.#isManifestShortened().catch(isMissing)) {
      // RocksDB replaces a large manifest.
      if ((await this.#readCurrent()) !== current) return [];
      throw this.#lost(name);
    }
    const restored: string[] = [];
    if (current === '') {
      await writeFileDurably(this.#path('CURRENT'), `${name}\n`);
      restored.push(this.#path('CURRENT'));
    }
    if (await hasCurrentFormat(this.#directory).then(() => false, isDamage)) {
      await writeCurrentFormat(this.#directory);
      restored.push(this.#path(FORMAT_FILE));
    }
    return restored;
  }

  /** Returns the manifest's name, an empty string if `CURRENT` is lost, or null if it cannot be read. */
  #readCurrent(): Promise<string | null> {
    return fs.promises.readFile(this.#path('CURRENT'), 'latin1').then(
      (text) => /^(MANIFEST-\d+)\n$/.exec(text)?.[1] ?? '',
      (error: Error) => (isMissing(error) ? '' : null),
    );
  }

  async #isManifestShortened(): Promise<boolean> {
    const { name, offset, tail } = this.#manifest;
    const handle = await fs.promises.open(this.#path(name));
    const read = async (at: number, length: number) => {
      const { buffer, bytesRead } = await handle.read(Buffer.alloc(TAIL_BYTES), 0, length, at);
      return buffer.subarray(0, bytesRead);
    };
    try {
      const start = Math.max(0, (await handle.stat()).size - TAIL_BYTES);
      const next = { name, offset: start, tail: await read(start, TAIL_BYTES) };
      if (!tail.equals(await read(offset, tail.length))) return true;
      this.#manifest = next;
      return false;
    } finally {
      await handle.close();
    }
  }

  /** Returns the size of each table by its name. */
  async #tables(): Promise<Map<string, number>> {
    const text = (await this.#database.getProperty('rocksdb.sstables')) ?? '';
    return new Map(
      [...text.matchAll(TABLE)].map(([, number = '', bytes]) => [
        `${number.padStart(6, '0')}.sst`,
        Number(bytes),
      ]),
    );
  }

  #lost(name: string): Error {
    return storageError(
      'disk',
      `state ${this.#directory} is corrupt: ${name} was deleted or truncated`,
    );
  }

  #path(name: string): string {
    return path.join(this.#directory, name);
  }
}

function isMissing(error: NodeJS.ErrnoException): boolean {
  return error.code === 'ENOENT';
}
