/**
 * Locates a member's log. It is in `member/log`, or in the `--wal-dir` directory. The file
 * `member/log-place` records the latter, so that tools find the log without the flag.
 *
 * An operator may move the log while the member is stopped. A missing log is never recreated, and
 * two logs are an error, because the member could otherwise lose its votes and acknowledged
 * entries.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { storageError } from '../storage-error.js';
import { NODE_FS, syncDirectorySync } from '../files/file-system.js';
import {
  canonicalPath,
  isSamePath,
  makeDirectory,
  rejectBrokenLink,
} from '../files/make-directory.js';
import { sealText, unsealText } from '../files/checksummed-text.js';

export const LOG_PLACE = 'log-place';
const FORMAT = 1;
const LOG_FILE = /^(?:[0-9a-f]{16}\.log|mark.*)$/;

export function ownLogPlace(member: string): string {
  return path.join(member, 'log');
}

/**
 * Returns the recorded directory, or `member/log`. Throws `corrupt`, `unknown-format` or `disk`.
 */
export function recordedLogPlace(member: string): string {
  const file = path.join(member, LOG_PLACE);
  let bytes: Uint8Array;
  try {
    bytes = fs.readFileSync(file);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return ownLogPlace(member);
    throw storageError('disk', `${file} cannot be read`, error);
  }
  return decodeURI(String(unsealText(bytes, FORMAT, `file ${file}`)['path']));
}

export function encodeLogPlace(place: string): Uint8Array {
  return sealText(FORMAT, { path: encodeURI(place) });
}

/** Finds an existing member's log. `wanted` is `--wal-dir`. Throws `missing` or `foreign`. */
export function findLog(member: string, wanted: string | null): string {
  const recorded = recordedLogPlace(member);
  rejectBrokenLink(wanted ?? recorded);
  const places = [wanted ?? recorded, recorded, ownLogPlace(member)].filter(holdsLog);
  const [found] = places;
  // Symbolic links can give one directory several paths.
  const other = places.find((place) => found !== undefined && !isSamePath(place, found));
  if (found !== undefined && other !== undefined) {
    throw storageError(
      'foreign',
      `both ${found} and ${other} contain a WAL; move away the one that does not belong to this member`,
    );
  }
  if (
    found === undefined &&
    (!fs.existsSync(recorded) || !isSamePath(wanted ?? recorded, recorded))
  ) {
    throw storageError(
      'missing',
      recorded === ownLogPlace(member)
        ? `${recorded} is missing`
        : `the WAL of this member was not found in ${recorded}; set --wal-dir to its directory`,
    );
  }
  const place = found ?? recorded;
  if (wanted !== null && !isSamePath(place, wanted)) {
    throw storageError(
      'missing',
      `the WAL of this member is in ${place}, not in ${wanted}; move all of its files before ` +
        'starting the member, or restore the previous --wal-dir',
    );
  }
  return place;
}

/** Checks that a new log's directory has no log, except one left by an unfinished bootstrap. */
export function checkNewLogPlace(member: string, place: string): void {
  if (!path.relative(canonicalPath(place), canonicalPath(member)).startsWith('..')) {
    throw storageError(
      'foreign',
      `--wal-dir ${place} contains the data directory; use a dedicated directory`,
    );
  }
  if (!holdsLog(place) || isSamePath(recordedLogPlace(member), place)) return;
  throw storageError(
    'foreign',
    `${place} contains a WAL, but ${path.dirname(member)} has no member data; set --data-dir to the ` +
      'matching directory, or, if it is lost, empty both directories, then remove and re-add this member',
  );
}

/** Creates the log directory, or removes the log files left by an unfinished bootstrap. */
export function clearLogPlace(place: string): void {
  makeDirectory(place);
  for (const name of fs.readdirSync(place)) {
    if (LOG_FILE.test(name)) fs.rmSync(path.join(place, name));
  }
  syncDirectorySync(NODE_FS, place);
  syncDirectorySync(NODE_FS, path.dirname(place));
}

function holdsLog(place: string): boolean {
  try {
    return fs.readdirSync(place).some((name) => LOG_FILE.test(name));
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return false;
    throw storageError('disk', `${place} cannot be read`, error);
  }
}
