/** Creates and validates directories. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { storageError } from '../storage-error.js';

/** Accessible only by the owner. */
export const DIRECTORY_MODE = 0o700;
/**
 * Marks a directory that is shared on purpose, such as the volume of the container image, which any
 * uid must be able to use. The directories that are created in it are still private.
 */
const STICKY_BIT = 0o1000;

/**
 * Creates a directory and its missing parents. Throws the system's error.
 *
 * It avoids Node's `recursive` option, which loops forever if an existing parent rejects new
 * directories with ENOENT, as /proc does.
 */
export function makeDirectory(directory: string): void {
  if (isDirectory(directory)) return;
  const parent = path.dirname(directory);
  if (parent !== directory) makeDirectory(parent);
  try {
    fs.mkdirSync(directory, { mode: DIRECTORY_MODE });
  } catch (error) {
    if (!isDirectory(directory)) throw error;
  }
}

function isDirectory(target: string): boolean {
  return fs.statSync(target, { throwIfNoEntry: false })?.isDirectory() === true;
}

/**
 * Creates a data directory if necessary and checks that it is writable. Returns warnings for the
 * operator. Throws `ConclaveError<StorageCode>`.
 */
export function makeDataDirectory(directory: string): string[] {
  const warnings: string[] = [];
  rejectBrokenLink(directory);
  try {
    makeDirectory(directory);
    const mode = fs.statSync(directory).mode & (STICKY_BIT | 0o777);
    if (process.platform !== 'win32' && (mode & 0o077) !== 0 && (mode & STICKY_BIT) === 0) {
      warnings.push(
        `directory ${directory} is accessible by other users (mode 0${mode.toString(8)}); ` +
          `to restrict access, run: chmod 0700 ${directory}`,
      );
    }
    fs.accessSync(directory, fs.constants.R_OK | fs.constants.W_OK | fs.constants.X_OK);
    return warnings;
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'EROFS' || code === 'EACCES' || code === 'EPERM') {
      throw storageError('read-only', `data directory ${directory} is not writable: ${message}`);
    }
    if (code === 'ENOENT') {
      throw storageError('no-directory', `data directory ${directory} cannot be created`, error);
    }
    if (code === 'ENOTDIR' || code === 'EEXIST') {
      throw storageError('no-directory', `data directory ${directory} is not a directory`, error);
    }
    throw storageError('disk', `data directory ${directory}: ${message}`, error);
  }
}

/**
 * Throws `symlink` if `target` or one of its parents is a symbolic link to a missing path. This usually means that
 * a disk is not mounted, so creating the directory would start an empty member in place of the real one.
 */
export function rejectBrokenLink(target: string): void {
  if (fs.existsSync(target)) return;
  if (isLink(target)) {
    throw storageError(
      'symlink',
      `${target} is a symbolic link to ${fs.readlinkSync(target)}, which does not exist or is not ` +
        'accessible; mount the disk or correct the link',
    );
  }
  if (path.dirname(target) !== target) rejectBrokenLink(path.dirname(target));
}

/** Resolves symbolic links in the part of an absolute path that exists. */
export function canonicalPath(target: string): string {
  if (fs.existsSync(target)) return fs.realpathSync(target);
  const parent = path.dirname(target);
  return parent === target ? target : path.join(canonicalPath(parent), path.basename(target));
}

export function isSamePath(a: string, b: string): boolean {
  return canonicalPath(a) === canonicalPath(b);
}

function isLink(target: string): boolean {
  try {
    return fs.lstatSync(target).isSymbolicLink();
  } catch {
    return false;
  }
}
