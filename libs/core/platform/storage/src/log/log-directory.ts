/**
 * Locates a member's log. It is in `member/raft`, or in the `--wal-dir` directory. The file
 * `member/raft-place` records the latter, so that tools find the log without the flag. Version 1 of the
 * data directory has `log` and `log-place` instead.
 *
 * An operator may move the log while the member is stopped. A missing log is never recreated, and
 * two logs are an error, because the member could otherwise lose its votes and acknowledged
 * entries.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { REPLACE_MEMBER_ADVICE } from '@conclave/base';
import { storageError } from '../storage-error.js';
import { NODE_FS, syncDirectorySync } from '../files/file-system.js';
import {
  canonicalPath,
  isSamePath,
  makeDirectory,
  rejectBrokenLink,
} from '../files/make-directory.js';
import { rejectMissingVolume } from '../files/missing-volume.js';
import { encodeChecksummed, decodeChecksummed } from '../files/checksummed-text.js';
import { hasCurrentNames } from '../member/directory-format.js';

export const LOG_NAMES = { directory: 'raft', pathFile: 'raft-place' } as const;
export const LEGACY_LOG_NAMES = { directory: 'log', pathFile: 'log-place' } as const;
const FORMAT = 1;
const LOG_FILE = /^(?:[0-9a-f]{16}(?:\.log)?|mark.*)$/;

/** If both directories have a log, the one with the old name comes from an older copy. */
export function defaultLogDirectory(member: string): string {
  const current = path.join(member, LOG_NAMES.directory);
  const legacy = path.join(member, LEGACY_LOG_NAMES.directory);
  if (holdsLog(current)) return current;
  return holdsLog(legacy) || !hasCurrentNames(member) ? legacy : current;
}

/** Returns the name of the file that records `--wal-dir`, which may not exist. */
export function logPathFile(member: string): string {
  const isRenamed = fs.existsSync(path.join(member, LOG_NAMES.pathFile));
  return (isRenamed ? LOG_NAMES : LEGACY_LOG_NAMES).pathFile;
}

/** Returns the recorded or the default directory. Throws `corrupt`, `unknown-format` or `disk`. */
export function recordedLogDirectory(member: string): string {
  const file = path.join(member, logPathFile(member));
  let bytes: Uint8Array;
  try {
    bytes = fs.readFileSync(file);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return defaultLogDirectory(member);
    throw storageError('disk', `${file} cannot be read`, error);
  }
  return decodeURI(String(decodeChecksummed(bytes, FORMAT, `file ${file}`)['path']));
}

export function encodeLogDirectory(directory: string): Uint8Array {
  return encodeChecksummed(FORMAT, { path: encodeURI(directory) });
}

/** Finds an existing member's log. `wanted` is `--wal-dir`. Throws `no-wal` or `foreign`. */
export function findLog(member: string, wanted: string | null): string {
  const recorded = recordedLogDirectory(member);
  rejectBrokenLink(wanted ?? recorded);
  const candidates = [wanted ?? recorded, recorded, defaultLogDirectory(member)].filter(holdsLog);
  const [found] = candidates;
  // Symbolic links can give one directory several paths.
  const other = candidates.find(
    (directory) => found !== undefined && !isSamePath(directory, found),
  );
  if (found !== undefined && other !== undefined) {
    throw storageError(
      'foreign',
      `both ${found} and ${other} contain a WAL; move away the one that does not belong to this member`,
    );
  }
  if (found === undefined) {
    throw storageError(
      'no-wal',
      `the WAL of this member was not found in ${recorded}; mount its volume, or set --wal-dir to its directory. ` +
        `If the WAL is lost, and ${REPLACE_MEMBER_ADVICE}`,
    );
  }
  if (wanted !== null && !isSamePath(found, wanted)) {
    throw storageError(
      'no-wal',
      `the WAL of this member is in ${found}, not in ${wanted}; move all of its files before ` +
        'starting the member, or restore the previous --wal-dir',
    );
  }
  return found;
}

/** Checks that a new log's directory has no log, except one left by an unfinished bootstrap. */
export function checkNewLogDirectory(member: string, directory: string): void {
  if (!path.relative(canonicalPath(directory), canonicalPath(member)).startsWith('..')) {
    throw storageError(
      'foreign',
      `--wal-dir ${directory} contains the data directory; use a dedicated directory`,
    );
  }
  if (!holdsLog(directory)) return rejectMissingVolume(directory, 'data');
  if (isSamePath(recordedLogDirectory(member), directory)) return;
  throw storageError(
    'foreign',
    `${directory} contains a WAL, but ${path.dirname(member)} has no member data; set --data-dir to the ` +
      `matching directory. If it is lost, the WAL is this member's only data: ${REPLACE_MEMBER_ADVICE}`,
  );
}

/** Creates the log directory, or removes the log files left by an unfinished bootstrap. */
export function clearLogDirectory(directory: string): void {
  makeDirectory(directory);
  for (const name of fs.readdirSync(directory)) {
    if (LOG_FILE.test(name)) fs.rmSync(path.join(directory, name));
  }
  syncDirectorySync(NODE_FS, directory);
  syncDirectorySync(NODE_FS, path.dirname(directory));
}

/** Moves the log files, if there are any, to a new directory on the same file system. */
export function moveLog(directory: string, target: string): void {
  if (!holdsLog(directory)) return;
  makeDirectory(target);
  for (const name of fs.readdirSync(directory)) {
    if (LOG_FILE.test(name)) fs.renameSync(path.join(directory, name), path.join(target, name));
  }
  syncDirectorySync(NODE_FS, target);
  syncDirectorySync(NODE_FS, directory);
}

export function isLogFile(name: string): boolean {
  return LOG_FILE.test(name);
}

export function holdsLog(directory: string): boolean {
  try {
    return fs.readdirSync(directory).some(isLogFile);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return false;
    throw storageError('disk', `${directory} cannot be read`, error);
  }
}
