/**
 * An object store in a directory, which several members may share through a network file system.
 *
 * An object is written and synced under `.tmp`, and then hard-linked to its name. Unlike a rename, a link
 * fails if the name exists.
 *
 * A missing directory is an empty store, and is created, unless its volume is evidently not mounted.
 *
 * Operations run one at a time, and the next starts only when the previous one has really ended. An
 * unresponsive mount therefore blocks one thread of the pool, which the Raft log also needs.
 */
import { randomUUID } from 'node:crypto';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { renameDurably } from '@conclave/storage/files';
import { makeDirectory, requireVolume, syncDirectory } from '../backup-writing.js';
import {
  type ListOptions,
  ObjectError,
  type ObjectStore,
  StoreError,
  type StoredObject,
  withTimeout,
} from './object-store.js';
import type { FileLocation } from './store-url.js';

const TEMPORARY = '.tmp';
const READ_BYTES = 256 * 1024;
const TIMEOUT_MS = 120_000;
/** A temporary file that has not changed for this long was left by a crash. */
const ABANDONED_MS = 3_600_000;

/** Runs one file system operation with a timeout, and converts its error. */
type Operation = <T>(run: (expired: AbortSignal) => Promise<T>) => Promise<T>;

export class FileStore implements ObjectStore {
  readonly url: string;
  readonly #root: string;
  #queue: Promise<unknown> = Promise.resolve();
  #isSwept = false;

  constructor({ url, directory }: FileLocation) {
    this.url = url;
    this.#root = directory;
  }

  create(name: string, body: Uint8Array, signal?: AbortSignal): Promise<boolean> {
    return this.#write(name, body, signal, link);
  }

  replace(name: string, body: Uint8Array, signal?: AbortSignal): Promise<void> {
    return this.#write(name, body, signal, renameDurably);
  }

  async #write<T>(
    name: string,
    body: Uint8Array,
    signal: AbortSignal | undefined,
    publish: (temporary: string, target: string) => Promise<T>,
  ): Promise<T> {
    const io = this.#operation('write', name, signal);
    const temporary = path.join(this.#root, TEMPORARY, randomUUID());
    await io(async () => {
      if ((await ifExists(fs.promises.stat(path.dirname(temporary)))) !== null) return;
      await requireVolume(this.#root);
      await makeDirectories(path.dirname(temporary));
    });
    if (!this.#isSwept) await io(() => removeAbandoned(path.dirname(temporary)));
    this.#isSwept = true;
    try {
      const handle = await io((expired) => open(temporary, 'wx', expired));
      try {
        await io(() => handle.writeFile(body));
        await io(() => handle.sync());
      } finally {
        await this.#cleanUp(() => handle.close());
      }
      return await io(() => publish(temporary, path.join(this.#root, name)));
    } finally {
      await this.#cleanUp(() => fs.promises.unlink(temporary));
    }
  }

  async *read(name: string, signal?: AbortSignal, offset = 0): AsyncIterable<Uint8Array> {
    const io = this.#operation('read', name, signal);
    const handle = await io((expired) => ifExists(open(path.join(this.#root, name), 'r', expired)));
    if (handle === null) {
      await io(() => requireVolume(this.#root));
      throw new ObjectError(name, 'missing');
    }
    try {
      for (const { size } = await io(() => handle.stat()); offset < size;) {
        const buffer = Buffer.allocUnsafe(Math.min(size - offset, READ_BYTES));
        const { bytesRead } = await io(() => handle.read(buffer, 0, buffer.length, offset));
        if (bytesRead === 0) return;
        offset += bytesRead;
        yield buffer.subarray(0, bytesRead);
      }
    } finally {
      await this.#cleanUp(() => handle.close());
    }
  }

  async list(prefix: string, options: ListOptions = {}): Promise<StoredObject[]> {
    const { after = '', limit = Infinity, signal } = options;
    const io = this.#operation('list', prefix, signal);
    const objects: StoredObject[] = [];
    const visit = async (directory: string): Promise<void> => {
      for (const name of await io(() => namesIn(this.#root, directory))) {
        if (objects.length >= limit) return;
        if (!name.startsWith(prefix)) continue;
        if (name.endsWith('/')) {
          if (name > after || after.startsWith(name)) await visit(name);
        } else if (name > after) {
          const stat = await io(() => ifExists(fs.promises.stat(path.join(this.#root, name))));
          if (stat !== null) objects.push({ name, bytes: stat.size, modifiedMs: stat.mtimeMs });
        }
      }
    };
    await visit(prefix.slice(0, prefix.lastIndexOf('/') + 1));
    if (objects.length === 0) await io(() => requireVolume(this.#root));
    return objects;
  }

  async delete(name: string, signal?: AbortSignal): Promise<void> {
    const io = this.#operation('delete', name, signal);
    await io(() => ifExists(fs.promises.unlink(path.join(this.#root, name))));
    // A mark that returned after a power failure would permit a second empty cluster.
    if (path.dirname(name) === '.') await io(() => ifExists(syncDirectory(this.#root)));
    // This stops at the first directory that is not empty.
    await this.#cleanUp(async () => {
      for (let at = path.dirname(name); at !== '.'; at = path.dirname(at)) {
        await fs.promises.rmdir(path.join(this.#root, at));
      }
    });
  }

  close(): void {}

  #operation(action: string, name: string, signal: AbortSignal | undefined): Operation {
    return (run) =>
      withTimeout(TIMEOUT_MS, signal, (expired) =>
        this.#enqueue(() => {
          expired.throwIfAborted();
          return run(expired);
        }),
      ).catch((error: unknown) => {
        signal?.throwIfAborted();
        throw new StoreError(action, `${this.url}/${name}`, (error as Error).message, error);
      });
  }

  /** Unlike other operations, it still runs if it times out in the queue. */
  #cleanUp(run: () => Promise<void>): Promise<void> {
    return withTimeout(TIMEOUT_MS, undefined, () => this.#enqueue(run)).catch(() => undefined);
  }

  #enqueue<T>(run: () => Promise<T>): Promise<T> {
    const result = this.#queue.then(run);
    this.#queue = result.catch(() => undefined);
    return result;
  }
}

/** Closes the file again if the caller has stopped waiting. */
async function open(
  file: string,
  flags: string,
  expired: AbortSignal,
): Promise<fs.promises.FileHandle> {
  const handle = await fs.promises.open(file, flags, 0o600);
  if (expired.aborted) await handle.close();
  return handle;
}

/** Returns sorted names. Those of directories end with `/`, so they sort as the objects in them do. */
async function namesIn(root: string, directory: string): Promise<string[]> {
  const reading = fs.promises.readdir(path.join(root, directory), { withFileTypes: true });
  return ((await ifExists(reading)) ?? [])
    .filter(({ name }) => !name.startsWith('.') && name !== 'lost+found')
    .map((entry) => directory + entry.name + (entry.isDirectory() ? '/' : ''))
    .sort();
}

async function link(temporary: string, target: string): Promise<boolean> {
  await makeDirectories(path.dirname(target));
  let isNew = true;
  try {
    await fs.promises.link(temporary, target);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    isNew = false;
  }
  // An existing name may come from an attempt that failed before this sync.
  await syncDirectory(path.dirname(target));
  return isNew;
}

async function makeDirectories(directory: string): Promise<void> {
  if ((await ifExists(fs.promises.stat(directory))) !== null) return;
  await makeDirectories(path.dirname(directory));
  await makeDirectory(directory);
  await syncDirectory(path.dirname(directory));
}

async function removeAbandoned(directory: string): Promise<void> {
  for (const name of await fs.promises.readdir(directory)) {
    const file = path.join(directory, name);
    const stat = await ifExists(fs.promises.stat(file));
    if (stat !== null && Date.now() - stat.mtimeMs > ABANDONED_MS) {
      await ifExists(fs.promises.unlink(file));
    }
  }
}

function ifExists<T>(operation: Promise<T>): Promise<T | null> {
  return operation.catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  });
}
