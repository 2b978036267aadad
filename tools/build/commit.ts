/** Finds the commit that the programs report. */
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import * as path from 'node:path';

const COMMIT_CHARS = 8;

/** A build without the Git history, such as that of the image, uses CONCLAVE_COMMIT. */
export function buildCommit(root: string, env: NodeJS.ProcessEnv): string {
  // Git would otherwise report the commit of a repository that contains these sources.
  if (!fs.existsSync(path.join(root, '.git'))) {
    return env['CONCLAVE_COMMIT']?.slice(0, COMMIT_CHARS) || 'unknown';
  }
  const args = ['describe', '--always', '--dirty', '--exclude=*', `--abbrev=${COMMIT_CHARS}`];
  const { status, stdout } = spawnSync('git', args, { cwd: root, encoding: 'utf8' });
  return status === 0 ? stdout.trim() : 'unknown';
}
