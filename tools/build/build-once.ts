/** Lets test files that run at the same time share one build. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { writeAtomically } from '../workspace/files.js';

const POLL_MS = 250;

/**
 * Runs `build`, unless `version` and every file that the last build returned are unchanged. `build`
 * returns its inputs and outputs. Only one process at a time runs a build with the same `stampFile`.
 */
export async function buildOnce(
  stampFile: string,
  version: string,
  build: () => Promise<string[]>,
): Promise<void> {
  const lockFile = `${stampFile}.lock`;
  fs.mkdirSync(path.dirname(stampFile), { recursive: true });
  while (!tryLock(lockFile)) await pause(POLL_MS);
  try {
    const stamp = fs.existsSync(stampFile) ? fs.readFileSync(stampFile, 'utf8') : null;
    if (stamp !== null && stamp === stampOf(version, Object.keys(JSON.parse(stamp).files))) return;
    writeAtomically(stampFile, stampOf(version, await build()));
  } finally {
    fs.rmSync(lockFile, { force: true });
  }
}

function stampOf(version: string, files: readonly string[]): string {
  const times = files.map((file) => [
    file,
    fs.statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? null,
  ]);
  return JSON.stringify({ version, files: Object.fromEntries(times) });
}

/**
 * The lock is a link to the ID of its process, and is removed if that process has exited. A race can
 * then cause two builds, which is harmless because they write their files atomically.
 */
function tryLock(lockFile: string): boolean {
  try {
    fs.symlinkSync(String(process.pid), lockFile);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
  }
  try {
    process.kill(Number(fs.readlinkSync(lockFile)), 0);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ESRCH') fs.rmSync(lockFile, { force: true });
  }
  return false;
}
