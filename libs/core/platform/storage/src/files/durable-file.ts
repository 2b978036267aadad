/**
 * Writes files durably and atomically: a temporary file is written, synced and renamed, and then its
 * directory is synced. After a power loss, a file has its old or its new contents.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { promisify } from 'node:util';
import {
  type FileSystem,
  NODE_FS,
  syncAndClose,
  syncDirectory,
  syncDirectorySync,
  writeAll,
} from './file-system.js';

const PRIVATE_MODE = 0o600;
/** CIFS and vfat reject chmod or the sync of a directory. A directory may also be write-only. */
const UNSUPPORTED_CODES = ['EPERM', 'EACCES', 'ENOTSUP', 'ENOSYS', 'EINVAL'];

export interface FileAccess {
  /** Must include the owner's read and write permissions. The default is 0600. */
  readonly mode?: number;
  /** By default, the current user owns the file. */
  readonly uid?: number;
  readonly gid?: number;
}

interface Staging {
  /** A path on the same file system. The default is `FILE.tmp`. */
  readonly temporary?: string;
}

export function writeFileDurablySync(
  file: string,
  content: string | Uint8Array,
  { temporary = `${file}.tmp`, ...access }: FileAccess & Staging = {},
): void {
  fs.rmSync(temporary, { force: true });
  try {
    createSynced(temporary, content, access);
    renameDurablySync(temporary, file);
  } catch (error) {
    fs.rmSync(temporary, { force: true });
    throw error;
  }
}

/** The asynchronous form, for a process that serves clients. The umask applies to `mode`. */
export async function writeFileDurably(
  file: string,
  content: string | Uint8Array,
  { temporary = `${file}.tmp`, mode = PRIVATE_MODE }: Pick<FileAccess, 'mode'> & Staging = {},
  system: FileSystem = NODE_FS,
): Promise<void> {
  const { O_WRONLY, O_CREAT, O_TRUNC, O_NOFOLLOW } = fs.constants;
  const fd = await promisify(system.open)(
    temporary,
    O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW,
    mode,
  );
  try {
    await promisify(writeAll)(system, fd, [Buffer.from(content)], 0).finally(() =>
      promisify(syncAndClose)(system, fd),
    );
    await renameDurably(temporary, file, system);
  } catch (error) {
    await fs.promises.rm(temporary, { force: true }).catch(() => undefined);
    throw error;
  }
}

/** Publishes a file or a directory whose contents the caller has synced. */
export function renameDurablySync(from: string, to: string): void {
  fs.renameSync(from, to);
  syncParentSync(to);
}

export async function renameDurably(from: string, to: string, system = NODE_FS): Promise<void> {
  await promisify(system.rename)(from, to);
  await promisify(syncDirectory)(system, path.dirname(to)).catch(ignoreUnsupported);
}

/** The file need not exist. */
export function removeDurablySync(file: string): void {
  fs.rmSync(file, { force: true });
  if (fs.existsSync(path.dirname(file))) syncParentSync(file);
}

/** Also creates the missing parents. The umask applies to `mode`. */
export function makeDirectoryDurablySync(directory: string, mode = 0o777): void {
  const isNew = !fs.existsSync(directory);
  const parent = path.dirname(directory);
  if (isNew && parent !== directory && !fs.existsSync(parent))
    makeDirectoryDurablySync(parent, mode);
  fs.mkdirSync(directory, { recursive: true, mode });
  if (isNew) syncParentSync(directory);
}

/** Makes the creation, renaming or removal of `file` durable. */
export function syncParentSync(file: string): void {
  try {
    syncDirectorySync(NODE_FS, path.dirname(file));
  } catch (error) {
    ignoreUnsupported(error);
  }
}

export function ignoreUnsupported(error: unknown): void {
  if (!UNSUPPORTED_CODES.includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
}

function createSynced(
  file: string,
  content: string | Uint8Array,
  { mode = PRIVATE_MODE, uid = -1, gid = -1 }: FileAccess,
): void {
  const fd = fs.openSync(file, 'wx', PRIVATE_MODE);
  try {
    const created = fs.fstatSync(fd);
    const isSame = [-1, created.uid].includes(uid) && [-1, created.gid].includes(gid);
    if (!isSame) fs.fchownSync(fd, uid, gid);
    try {
      if ((created.mode & 0o777) !== mode) fs.fchmodSync(fd, mode);
    } catch (error) {
      // The file is already as private as the file system allows.
      ignoreUnsupported(error);
    }
    fs.writeFileSync(fd, content);
    fs.fsyncSync(fd);
  } finally {
    fs.closeSync(fd);
  }
}
