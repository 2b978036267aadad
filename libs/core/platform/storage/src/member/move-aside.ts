/** Preserves a member's data under another name, so that a new member can use the directory. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { NODE_FS, syncDirectorySync } from '../files/file-system.js';
import { defaultLogDirectory, moveLog, recordedLogDirectory } from '../log/log-directory.js';
import { DirectoryLock } from './directory-lock.js';

/**
 * Renames `member` to `member.SUFFIX`, and returns the new path. A log in its own directory moves
 * to a subdirectory of that name. Nothing leaves its file system, because either directory may be a
 * mount point. Throws `locked` if a process is using the data.
 */
export async function moveMemberAside(dataDirectory: string, suffix: string): Promise<string> {
  const member = path.resolve(dataDirectory, 'member');
  const target = `${member}.${suffix}`;
  await (await DirectoryLock.take(member)).release();
  // The log moves first, because only `member` records where it is.
  const log = separateLogDirectory(member);
  if (log !== null) moveLog(log, path.join(log, path.basename(target)));
  fs.renameSync(member, target);
  syncDirectorySync(NODE_FS, path.dirname(member));
  return target;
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
