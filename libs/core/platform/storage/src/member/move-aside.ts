/** Preserves a member's data under another name, so that a new member can use the directory. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { cloneFiles } from '../files/clone-files.js';
import { NODE_FS, syncDirectorySync } from '../files/file-system.js';
import {
  LEGACY_LOG_NAMES,
  LOG_NAMES,
  defaultLogDirectory,
  moveLog,
  recordedLogDirectory,
} from '../log/log-directory.js';
import { storageError } from '../storage-error.js';
import { DirectoryLock } from './directory-lock.js';
import { readRemainingFilesSync } from './member-files.js';

/** RocksDB never modifies these. */
const TABLE_FILE = /^\d+\.(sst|blob)$/;
const MOVING = '.moving';
const PREVIOUS = /^member\.(?:saved|corrupt|rolled-back|removed)-(\d\w+)$/;

/**
 * Renames `member` to `member.SUFFIX`, and returns the new path. A log in its own directory moves
 * to a subdirectory of that name. Nothing leaves its file system, because either directory may be a
 * mount point. `walDir` is `--wal-dir`, which finds the log if `member` is lost. Throws `locked` if a
 * process is using the data.
 */
export async function moveMemberAside(
  dataDirectory: string,
  suffix: string,
  walDir: string | null = null,
): Promise<string> {
  const member = path.resolve(dataDirectory, 'member');
  const target = `${member}.${suffix}`;
  await (await DirectoryLock.take(member)).release();
  // The log moves first, because only `member` records where it is.
  const log = separateLogDirectory(member) ?? walDir;
  if (log !== null) moveLog(log, path.join(log, path.basename(target) + MOVING));
  fs.renameSync(member, target);
  syncDirectorySync(NODE_FS, path.dirname(member));
  settleLogMove(dataDirectory, log);
  return target;
}

/**
 * Completes the move of a log if `member` was renamed, and otherwise undoes it, so that a crash never
 * separates a log from its state. No other process may be using the data.
 */
export function settleLogMove(dataDirectory: string, walDir: string | null): void {
  const log = separateLogDirectory(path.resolve(dataDirectory, 'member')) ?? walDir;
  if (log === null) return;
  for (const name of entriesOf(log).filter(
    (one) => one.startsWith('member.') && one.endsWith(MOVING),
  )) {
    const [moving, saved] = [path.join(log, name), name.slice(0, -MOVING.length)];
    if (fs.existsSync(path.join(dataDirectory, saved)))
      fs.renameSync(moving, path.join(log, saved));
    else {
      moveLog(moving, log);
      fs.rmdirSync(moving);
    }
    syncDirectorySync(NODE_FS, log);
  }
}

/** Returns the directory to which a member has last moved or copied its data, if any. */
export function findPreviousData(dataDirectory: string): string | undefined {
  const timeOf = (name: string): string => PREVIOUS.exec(name)?.[1] ?? '';
  const [newest] = entriesOf(dataDirectory)
    .filter(timeOf)
    .sort((a, b) => timeOf(b).localeCompare(timeOf(a)));
  return newest && path.join(dataDirectory, newest);
}

/** Opening the member reports a directory that cannot be read. */
function entriesOf(directory: string): string[] {
  try {
    return fs.readdirSync(directory);
  } catch {
    return [];
  }
}

/**
 * Copies `member` to `member.SUFFIX` unless that exists, and returns its path. The copy includes the log,
 * wherever that is, and appears only when it is complete. The caller holds the lock.
 */
export function copyMemberAside(
  dataDirectory: string,
  suffix: string,
  walDir: string | null = null,
): string {
  const member = path.resolve(dataDirectory, 'member');
  const target = `${member}.${suffix}`;
  if (fs.existsSync(target)) return target;
  const partial = `${member}.partial-copy`;
  fs.rmSync(partial, { recursive: true, force: true });
  try {
    copyTree(member, partial, [
      'lock',
      ...Object.values(LOG_NAMES),
      ...Object.values(LEGACY_LOG_NAMES),
    ]);
    const { logDirectory } = readRemainingFilesSync(dataDirectory, walDir);
    if (fs.existsSync(logDirectory))
      cloneFiles(logDirectory, defaultLogDirectory(partial), TABLE_FILE);
  } catch (error) {
    fs.rmSync(partial, { recursive: true, force: true });
    throw storageError('disk', `${member} cannot be copied; free some disk space`, error);
  }
  fs.renameSync(partial, target);
  syncDirectorySync(NODE_FS, path.dirname(member));
  return target;
}

function copyTree(from: string, to: string, omitted: readonly string[] = []): void {
  const isWanted = (name: string): boolean => !omitted.includes(name);
  cloneFiles(from, to, TABLE_FILE, isWanted);
  for (const entry of fs.readdirSync(from, { withFileTypes: true })) {
    if (entry.isDirectory() && isWanted(entry.name))
      copyTree(path.join(from, entry.name), path.join(to, entry.name));
  }
}

function separateLogDirectory(member: string): string | null {
  try {
    const directory = recordedLogDirectory(member);
    return directory === defaultLogDirectory(member) ? null : directory;
  } catch {
    // A log of unknown origin stays in place, and prevents the new member from starting.
    return null;
  }
}
