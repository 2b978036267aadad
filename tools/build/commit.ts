/** Finds the commit that the programs report. */
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import * as path from 'node:path';

const COMMIT_CHARS = 8;

/** Without Git, the result is CONCLAVE_COMMIT or else HEAD, and does not show uncommitted changes. */
export function buildCommit(root: string, env: NodeJS.ProcessEnv): string {
  const commit =
    describe(root) ?? (env['CONCLAVE_COMMIT'] || readHead(root))?.slice(0, COMMIT_CHARS);
  return commit ?? 'unknown';
}

/** The image's build context has only the references of the repository. */
function readHead(root: string): string | undefined {
  const read = (file: string): string | undefined => {
    const full = path.join(root, '.git', file);
    return fs.existsSync(full) ? fs.readFileSync(full, 'utf8').trim() : undefined;
  };
  const head = read('HEAD');
  if (!head?.startsWith('ref: ')) return head;
  const ref = head.slice('ref: '.length);
  const packed = read('packed-refs')?.split('\n');
  return read(ref) ?? packed?.find((line) => line.endsWith(` ${ref}`));
}

function describe(root: string): string | undefined {
  // Git would otherwise report the commit of a repository that contains these sources.
  if (!fs.existsSync(path.join(root, '.git'))) return undefined;
  const args = [
    '--git-dir=.git',
    'describe',
    '--always',
    '--dirty',
    '--exclude=*',
    `--abbrev=${COMMIT_CHARS}`,
  ];
  const { status, stdout } = spawnSync('git', args, { cwd: root, encoding: 'utf8' });
  return status === 0 ? stdout.trim() : undefined;
}
