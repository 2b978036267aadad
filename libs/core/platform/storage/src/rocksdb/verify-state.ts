/**
 * Verifies a state directory without changing it, even while a member uses it.
 *
 * The binding reports corruption and I/O errors with the same code, so an error alone proves nothing. A
 * state is damaged only if a checksum or a new, read-only instance of RocksDB rejects it twice, and the
 * operating system can read the files concerned each time. That instance writes nothing and shares no
 * descriptor with the member, so a full disk or a stale NFS handle cannot make it fail.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type DiskFailure, INTACT, type Verdict, verdictOf } from '@conclave/base';
import type { UncachedReader } from '../files/uncached-reader.js';
import { diskFailure, storageError } from '../storage-error.js';
import { type RocksDatabase, openRocks } from './binding.js';
import { checkBlobFiles } from './blob-files.js';
import { hasCurrentFormat } from './state-format.js';
import { type FileVerdict, verifyChecksums } from './file-checksums.js';

const READ_ONLY = {
  readOnly: true,
  createIfMissing: false,
  blockCache: false,
  tableCacheIndexAndFilterBlocks: false,
};
const FILE_NAME = /\b(?:\d{6,}\.(?:sst|blob|log)|(?:MANIFEST|OPTIONS)-\d+|CURRENT|IDENTITY)\b/g;
/** The text of EMFILE and ENFILE. They cannot be reproduced once the instance has closed its files. */
const NO_DESCRIPTOR = /too many open files/i;
const SPARE_DESCRIPTORS = 16;
const READ_BYTES = 1024 * 1024;

/** The reads that follow the checks of the format, the manifest and the file sizes. */
export type StateCheck = (database: RocksDatabase, directory: string) => Promise<unknown>;

export const NO_ROWS: StateCheck = () => Promise.resolve();

/**
 * Verifies the checksums of all rows, including deleted ones. Each read of a file is followed by a pause of
 * `pauseFactor` times its duration. `uncached` also finds damage that the page cache hides from RocksDB.
 */
export function allRows(
  signal?: AbortSignal,
  pauseFactor = 0,
  uncached?: UncachedReader,
): StateCheck {
  return async (database, directory) => {
    let resumedMs = performance.now();
    const pause = async (): Promise<void> => {
      signal?.throwIfAborted();
      if (pauseFactor > 0)
        await sleep((performance.now() - resumedMs) * pauseFactor, undefined, { signal });
      resumedMs = performance.now();
    };
    /** Returns null if a compaction has replaced the file since the database was opened. */
    const verify = (name: string, reader?: UncachedReader): Promise<FileVerdict | null> =>
      verifyChecksums(path.join(directory, name), pause, reader).catch(
        (error: NodeJS.ErrnoException) => (error.code === 'ENOENT' ? null : Promise.reject(error)),
      );
    // A file that cannot be checked must not hide damage in another.
    let unchecked: string | undefined;
    for (const name of await listDataFiles(database)) {
      const result = await verify(name, uncached).catch((error: NodeJS.ErrnoException) => {
        if (error.code !== 'EIO') throw error;
        // A network file system also fails with EIO, so it is no proof of damage.
        unchecked ??= `cannot read ${name} in ${directory}: input/output error; check the disk, and replace this member if the error persists`;
        return null;
      });
      if (result === 'intact' || result === null) continue;
      const cached = uncached === undefined ? result : await verify(name);
      if (result === 'damaged' || cached === 'intact' || cached === 'damaged') {
        const problem =
          cached === 'intact' ? 'is intact only in the page cache' : 'has a checksum mismatch';
        throw storageError('corrupt', `state ${directory} is corrupt: ${name} ${problem}`);
      }
      unchecked ??= `cannot verify ${name} in ${directory}: this release does not support its format`;
    }
    if (unchecked !== undefined) throw new Error(unchecked);
  };
}

async function listDataFiles(database: RocksDatabase): Promise<string[]> {
  const listing = (await database.getProperty('rocksdb.sstables')) ?? '';
  return [...listing.matchAll(/^( |blob_file_number: )(\d+)/gm)].map(
    ([, prefix, number = '']) => `${number.padStart(6, '0')}.${prefix === ' ' ? 'sst' : 'blob'}`,
  );
}

/** Never rejects. */
export async function verifyState(directory: string, check: StateCheck): Promise<Verdict> {
  const attempt = (): Promise<Verdict> =>
    verifyOnce(directory, check).catch(({ message }: Error) => ({ type: 'unknown', message }));
  const first = await attempt();
  return first.type === 'damaged' ? attempt() : first;
}

async function verifyOnce(directory: string, check: StateCheck): Promise<Verdict> {
  await checkDescriptors(directory);
  const before = await manifestSizes(directory);
  const error = await read(directory, check).then(() => null, unwrap);
  if (error === null) return INTACT;
  const { message } = error;
  const verdict: Verdict = isAmbiguous(error)
    ? { type: 'damaged', part: 'state', message: `state ${directory} is corrupt: ${message}` }
    : verdictOf('state', error);
  if (verdict.type !== 'damaged') return verdict;
  if (NO_DESCRIPTOR.test(message)) return { type: 'unknown', message };
  for (const name of filesIn(message)) {
    const exists = await readThrough(path.join(directory, name));
    // A running member deletes its write-ahead log at any time, and a table after a manifest edit.
    if (name.endsWith('.log') || (!exists && before !== (await manifestSizes(directory))))
      return { type: 'unknown', message: `${name} changed during the check` };
  }
  return verdict;
}

async function read(directory: string, check: StateCheck): Promise<void> {
  await hasCurrentFormat(directory);
  const database = await openRocks(directory, READ_ONLY);
  try {
    await checkBlobFiles(database, directory);
    await check(database, directory);
  } finally {
    await database.close();
  }
}

/**
 * Converts the error of an open database. Its code is `ECORRUPT` if `repeat` confirms damage. A write has no
 * `repeat`, but also fails if a compaction has read a damaged file.
 */
export async function diagnose(
  thrown: unknown,
  doing: string,
  { database, directory }: { readonly database: RocksDatabase; readonly directory: string },
  repeat?: StateCheck,
): Promise<DiskFailure> {
  const error = unwrap(thrown);
  const failure = diskFailure(error, `${doing} in ${directory}`);
  if (!isAmbiguous(error)) return failure;
  if (repeat === undefined && (await concernsNewFile(error, database))) return failure;
  if ((await verifyState(directory, repeat ?? allRows())).type !== 'damaged') return failure;
  const message = `${failure.message}; the data is corrupt and must be replaced`;
  return { code: 'ECORRUPT', message };
}

/** A member whose disk rejects writes must stop at once, without reading its whole state first. */
async function concernsNewFile({ message }: Error, database: RocksDatabase): Promise<boolean> {
  const live = await listDataFiles(database).catch((): string[] => []);
  return filesIn(message).some((name) => !live.includes(name));
}

function unwrap(error: unknown): NodeJS.ErrnoException {
  if (!(error instanceof Error)) return new Error(String(error));
  return !('code' in error) && error.cause instanceof Error ? error.cause : error;
}

/** Whether the error is one with which the binding reports both corruption and failed system calls. */
function isAmbiguous({ code, syscall }: NodeJS.ErrnoException): boolean {
  return syscall === undefined && (code === 'EIO' || code === 'ENOENT');
}

/** If a system call fails, RocksDB includes the path in its message. */
function filesIn(message: string): string[] {
  return [...new Set(message.match(FILE_NAME))];
}

/** Returns false if the file does not exist. Throws if it cannot be read. */
async function readThrough(file: string): Promise<boolean> {
  const handle = await fs.promises.open(file).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error;
  });
  if (handle === undefined) return false;
  try {
    const buffer = Buffer.allocUnsafe(READ_BYTES);
    while ((await handle.read(buffer, 0, READ_BYTES)).bytesRead > 0);
    return true;
  } finally {
    await handle.close();
  }
}

/** RocksDB opens all tables at once. On Linux, throws if that would exhaust the descriptors. */
async function checkDescriptors(directory: string): Promise<void> {
  const { readFile, readdir } = fs.promises;
  const limits = await readFile('/proc/self/limits', 'utf8').catch(() => '');
  const limit = /^Max open files +(\d+)/m.exec(limits)?.[1];
  if (limit === undefined) return;
  const needed = (await readdir(directory)).length + SPARE_DESCRIPTORS;
  const open = await readdir('/proc/self/fd').catch(() => []);
  if (open.length + needed <= Number(limit)) return;
  throw new Error(
    `verifying ${directory} needs ${needed} file descriptors, but ${open.length} of ${limit} are in use; raise the limit on open files`,
  );
}

async function manifestSizes(directory: string): Promise<string> {
  const { readdir, stat } = fs.promises;
  const names = (await readdir(directory)).filter((name) => name.startsWith('MANIFEST'));
  const sizes = names.map(async (name) => [name, (await stat(path.join(directory, name))).size]);
  return (await Promise.all(sizes)).join();
}
