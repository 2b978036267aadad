/**
 * Keeps the Compose service `renewal` and an operator's command from changing the same files at the same
 * time.
 */
import { spawnSync } from 'node:child_process';
import { closeSync, existsSync, openSync } from 'node:fs';

const WAIT_S = '60';

/**
 * Runs `action` without a lock if the system has no `flock`, or if the file system cannot lock a directory.
 */
export async function withDirectoryLock<T>(
  directory: string,
  action: () => Promise<T>,
): Promise<T> {
  if (process.platform !== 'linux' || !existsSync(directory)) return action();
  const fd = openSync(directory, 'r');
  try {
    // The lock belongs to the open file, so it outlasts the child.
    spawnSync('flock', ['-w', WAIT_S, '3'], { stdio: ['ignore', 'ignore', 'ignore', fd] });
    return await action();
  } finally {
    closeSync(fd);
  }
}
